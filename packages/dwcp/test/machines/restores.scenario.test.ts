// What a restore checks and saves before it gives up the disks of a machine.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { byteOf, DISK, runAndWrite, start, stop } from './off-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

const OPTIONS = { timeout: 120_000, skip: host.problem !== undefined }
const snapshot = (site: Site, verb: string): Promise<unknown> => site.node.operations.call(`snapshot.${verb}`, { workload: 'vm', name: 'one' })

test('a disk that the snapshot lacks is saved and named, and so is one with a snapshot of QEMU', OPTIONS, async () => {
  const both = [DISK, { ...DISK, name: 'archive' }]
  const a = await openSite('a', { definition: { disks: both } })
  await runAndWrite(a, 1)
  await a.onDisk('write -P 7 0 1M', 1)
  await a.onDisk('flush', 1)
  await stop(a)
  await a.define({ disks: [DISK] })
  await start(a)
  await snapshot(a, 'take')
  await stop(a)
  await qemuImg('snapshot', '-c', 'mine', a.disk)
  await a.define({ disks: both })
  await runAndWrite(a, 2)
  const notes = ['disk-archive', 'disk-0'].map((name) => expect.stringMatching(`saved as .*${name}.qcow2`))
  expect(await snapshot(a, 'restore')).toMatchObject({ isRunning: true, notes })
  const saved = (await readdir(`${a.directory}.saved`)).sort().map((name) => ({ disk: join(`${a.directory}.saved`, name) }))
  expect([saved.map(byteOf).sort(), byteOf(a)]).toEqual([[2, 7], 1])
})
