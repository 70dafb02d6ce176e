// What a restore checks and saves before it gives up the disks of a machine, and what the fleet shows after a boot that nobody has typed.
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { StoredBytes } from '@dwcp/interface'
import { createQemuDriver } from '@dwcp/machines'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { byteOf, DISK, runAndWrite, start, stop } from './off-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

const OPTIONS = { timeout: 120_000, skip: host.problem !== undefined }
const memoryOn = ({ node }: Site): number | undefined => node.fleet.workloads()[0]?.demand.memoryBytes
const snapshot = (site: Site, verb: string): Promise<unknown> =>
  site.node.operations.call(`snapshot.${verb}`, { workload: 'vm', name: 'one' })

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
  const saved = (await readdir(`${a.directory}.saved`)).map((name) => ({ disk: join(`${a.directory}.saved`, name) }))
  expect([new Set(saved.map(byteOf)), byteOf(a)]).toEqual([new Set([2, 7]), 1])
})

test('a restore after which the machine could not boot is refused while it runs', OPTIONS, async () => {
  const a = await openSite('a', { definition: { disks: [DISK], memory: '32776KiB' }, node: { capacity: { memoryBytes: 64 << 20 } } })
  await runAndWrite(a, 1)
  await snapshot(a, 'take')
  await a.onDisk('write -P 2 0 1M')
  await a.onDisk('flush')
  const pid = await a.pid()
  const port = await reservePort()
  const rival = createServer()
  await once(rival.listen(port, '127.0.0.1'), 'listening')
  await a.define({ disks: [DISK], ports: [`${port}:22`] })
  await expect(snapshot(a, 'restore').finally(() => rival.close())).rejects.toThrow(`the port ${port} cannot be used`)
  await a.define({ disks: [DISK], memory: '131080KiB' })
  await expect(snapshot(a, 'restore')).rejects.toThrow('64 of the 128 MiB')
  await a.define({ disks: [DISK], args: ['-device', 'none-such'] })
  await expect(snapshot(a, 'restore')).rejects.toThrow('have changed since its start')
  await a.define({ disks: [DISK], cpu: 'none-such' })
  await expect(snapshot(a, 'restore')).rejects.toThrow('none-such')
  await a.define({ disks: [DISK, { ...DISK, from: 'gone.raw' }] })
  await expect(snapshot(a, 'restore')).rejects.toThrow('gone.raw, which is missing')
  expect([await a.pid(), byteOf(a)]).toEqual([pid, 2])

  await a.define({ disks: [DISK], memory: '16392KiB', ports: [`${port}:22`] })
  expect(await snapshot(a, 'restore')).toMatchObject({ isRunning: true })
  await expect.poll(() => memoryOn(a), SOON).toBe(16392 << 10)
})

test('a restore that outlasts its node is not disturbed by the next node in its process', OPTIONS, async () => {
  const a = await openSite('a', { definition: { disks: [DISK] } })
  await runAndWrite(a, 1)
  await snapshot(a, 'take')
  await a.onDisk('write -P 2 0 1M')
  await stop(a)
  await a.node.close()
  const open = () => createQemuDriver({ definitions: a.definitions, directory: dirname(a.directory) })
  const { archives } = open()
  const { signal } = new AbortController()
  let recovered: Promise<unknown> | undefined
  const takeOver = async (): Promise<void> => {
    recovered = open().recover?.()
    await Promise.race([recovered, sleep(500)])
  }
  const restore = async (archive: StoredBytes): Promise<void> =>
    void (await archives?.restore('vm', [archive], { replaces: [], signal, inPlace: { noteFor: String, takeOver } }))
  await archives?.snapshots?.read('vm', 'one', restore, { isRestore: true, signal })
  expect([await recovered, byteOf(a)]).toEqual([[], 1])
})

test.for([16392, 49160])('after a failover with %i KiB in place of 32776, the fleet shows that', OPTIONS, async (size) => {
  const { named, sites } = await openTrio({ memory: '32776KiB' })
  const [a] = sites
  await a.node.run({ machine: 'vm' }, { durable: { replicas: 1, failoverAfterMs: 1000 } })
  const replica = named((await whole(a))[0])
  for (const site of sites) await site.define({ disks: [{ size: '64MiB' }], ports: [], memory: `${size}KiB` })
  await killHost(a)
  await expect.poll(() => replica.node.fleet.workloads().find(({ node }) => node !== 'a')?.demand.memoryBytes, SOON).toBe(size << 10)
})
