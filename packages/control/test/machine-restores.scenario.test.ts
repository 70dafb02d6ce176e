// Whatever happens to a machine between two backups, the later one restores its disks as they were, or says what it lacks.
import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, onTestFinished, test, vi } from 'vitest'
import { call, type Host, MIB, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const HAS_RESTIC = spawnSync('restic', ['version']).status === 0
const HAS_OVMF = existsSync('/usr/share/OVMF/OVMF_CODE_4M.fd')
const DISK = 'disk-0.qcow2'
const stop = ({ node }: Host, workload: string): Promise<unknown> => node.operations.call('stop', { workload, timeoutMs: 0 })

/** Restores the last backup of a machine under another name, and gives what the guest would read from a disk of that copy. */
async function restored(host: Host, from: string, workload: string, disk = DISK): Promise<Buffer> {
  expect((await call(host, 'restore', { from, workload, as: `${workload}-copy` })).note).toBeUndefined()
  await stop(host, `${workload}-copy`)
  const bytes = host.read(`${workload}-copy`, disk)
  await host.node.operations.call('delete-disks', { workload: `${workload}-copy` })
  return bytes
}

test('backups follow a machine through a restart of its node and a move, and keep spares the one that they build on', OPTIONS, async () => {
  const members = new Members('a', 'b')
  const a = await startHost(members, 'a')
  const former = await startHost(members, 'b')
  const expected = Buffer.concat([randomBytes(2 * MIB)], 4 * MIB)
  writeFileSync(join(former.folder, 'data.raw'), expected)
  for (const host of [a, former]) host.define({ disks: [{ size: '4MiB', from: 'data.raw' }] })
  await eventually(() => former.node.run({ machine: 'db' }))
  const { onDisk } = await openMonitor(former)
  const to = join(members.home, 'backups')
  const first = await eventually(() => call(a, 'run', { to, keep: 1 }))

  // The guest writes while its node is down, which has ended in the middle of a backup.
  await former.control.close()
  const reading = a.node.backups.machines.copy('db', { node: 'b', signal: new AbortController().signal }, async (bytes) => {
    for await (const _ of bytes) await former.node.close()
  })
  await reading.catch(() => undefined)
  await onDisk(0, 'write -P 1 8k 4k')
  expected.fill(1, 8192, 12_288)
  const b = await startHost(members, 'b')
  const second = await eventually(() => call(a, 'run', { to, keep: 1 }))
  expect(second.storedBytes).toBeLessThan(MIB / 8)
  expect(readdirSync(to)).toEqual([first.id, second.id])
  expect((await restored(a, to, 'db')).equals(expected)).toBe(true)

  await onDisk(0, 'write -z 1M 64k')
  await b.node.migrate('db', 'a')
  await (await openMonitor(a)).onDisk(0, 'write -P 2 3M 4k')
  expected.fill(0, MIB, MIB + 65_536).fill(2, 3 * MIB, 3 * MIB + 4096)
  const third = await call(a, 'run', { to, keep: 1 })
  expect(third.storedBytes).toBeLessThan(MIB / 4)
  expect(readdirSync(to)).toContain(first.id)
  expect((await restored(b, to, 'db')).equals(expected)).toBe(true)
})

test("a backup has the disks as they are after their user's changes, or refuses", OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const to = join(members.home, 'backups')
  const old = join(a.folder, 'old.raw')
  const next = join(a.folder, 'next.raw')
  const expected = randomBytes(MIB)
  writeFileSync(old, expected)
  a.define({ disks: [{ size: '1MiB', base: old }] })
  await eventually(() => a.node.run({ machine: 'db' }))
  const { ask } = await openMonitor(a)

  // A drive that a monitor has added is named, and an external snapshot leaves the disk out of date.
  const extra = join(a.folder, 'extra.raw')
  const overlay = join(a.folder, 'overlay.qcow2')
  writeFileSync(extra, Buffer.alloc(MIB))
  await ask('human-monitor-command', { 'command-line': `drive_add 0 if=none,format=raw,file=${extra}` })
  expect((await eventually(() => call(a, 'run', { to }))).leftOut).toContainEqual(expect.stringContaining(extra))
  await ask('blockdev-snapshot-sync', { 'node-name': 'disk0', 'snapshot-file': overlay, 'snapshot-node-name': 'overlay' })
  const copying = a.node.backups.machines.copy('db', { node: 'a', signal: new AbortController().signal }, async () => undefined)
  await expect(copying).rejects.toThrow(/overlay.qcow2.* in the place of a disk/)
  await stop(a, 'db')

  // The disk gets another base while the machine is off, so the record of its last run is out of date.
  writeFileSync(next, Buffer.from(expected).fill(7, 0, 4096))
  execFileSync('qemu-img', ['rebase', '-b', next, '-F', 'raw', a.fileOf('db', DISK)])
  a.define({ disks: [{ size: '1MiB', base: next }] })
  await call(a, 'run', { to })
  for (const path of [old, next]) rmSync(path)
  expect((await restored(a, to, 'db')).equals(expected)).toBe(true)
})

test('a machine without disks comes back under another name, and a tenant has only its own machines', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const to = join(members.home, 'backups')
  const ofTenant = join(members.home, 'shop')
  a.define({ args: ['-nodefaults', '-bios', 'rom'] })
  await eventually(() => a.control.apply([{ kind: 'tenant', name: 'shop' }]))
  for (const id of ['own', 'shop/web']) await a.node.run({ machine: 'db' }, { id })
  expect((await call(a, 'run', { to })).machines?.toSorted()).toEqual(['own', 'shop/web'])
  expect((await call(a, 'run', { to: ofTenant, tenant: 'shop' })).machines).toEqual(['shop/web'])
  expect((await call(a, 'restore', { from: ofTenant, workload: 'shop/web', as: 'shop/again' })).note).toBeUndefined()
  expect(a.node.fleet.workloads().map(({ id }) => id)).toContain('shop/again')
})

test('the UEFI variables come back from restic', { ...OPTIONS, skip: OPTIONS.skip || !HAS_RESTIC || !HAS_OVMF }, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const to = `restic:${join(members.home, 'repository')}`
  vi.stubEnv('RESTIC_PASSWORD', 'made up')
  onTestFinished(() => void vi.unstubAllEnvs())
  a.define({ firmware: 'uefi', args: ['-nodefaults'] })
  await eventually(() => a.node.run({ machine: 'db' }))
  await call(a, 'run', { to })
  await stop(a, 'db')
  execFileSync('qemu-io', ['-c', 'write -P 5 8k 512', a.fileOf('db', 'firmware.qcow2')])
  expect(await call(a, 'run', { to })).toMatchObject({ machines: ['db'], isDelta: true })
  expect((await restored(a, to, 'db', 'firmware.qcow2')).equals(a.read('db', 'firmware.qcow2'))).toBe(true)
})

test('a durable machine comes back on a new site, and gets a keeper when another member has its definition', OPTIONS, async () => {
  const old = new Members('a', 'b')
  const a = await startHost(old, 'a')
  const b = await startHost(old, 'b')
  const from = join(old.home, 'backups')
  const definition = { disks: [{ size: '1MiB', base: 'base.raw' }] }
  const expected = randomBytes(MIB)
  writeFileSync(join(a.folder, 'base.raw'), expected)
  for (const host of [a, b]) host.define(definition)
  await eventually(() => a.node.run({ machine: 'db' }, { durable: { replicas: 1, whenFewer: 'wait' } }))
  await call(a, 'run', { to: from })

  const fresh = new Members('x', 'y')
  const x = await startHost(fresh, 'x')
  const y = await startHost(fresh, 'y')
  await y.node.kv
  expect((await call(x, 'restore', { from })).note).toBeUndefined()
  expect(x.read('db', DISK).equals(expected)).toBe(true)
  y.define(definition)
  await eventually(() => expect(x.node.fleet.workloads()[0]?.durable).toMatchObject({ condition: 'running', keepers: ['x', 'y'] }))
})
