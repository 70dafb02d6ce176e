import { hash, randomBytes } from 'node:crypto'
import { createReadStream, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import type { BackupReport } from '../src/internal.ts'
import { call, type Host, MIB, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members, stateOf } from './members.ts'

test('with a passphrase, the disks of a machine and their changes are encrypted, and come back', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const to = join(members.home, 'backups')
  const passphraseFile = join(members.home, 'passphrase')
  writeFileSync(passphraseFile, 'correct horse battery')
  a.define({ disks: [{ size: '4MiB' }] })
  await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db' }]))
  await eventually(async () => expect(await stateOf(a, 'db')).toMatch(/^running/))
  const { onDisk } = await openMonitor(a)
  await onDisk(0, 'write -P 65 0 1M')
  const first = await eventually(() => call(a, 'run', { to, passphraseFile }))
  for (const command of ['write -P 65 2M 4k', 'flush']) await onDisk(0, command)
  const second = await call(a, 'run', { to, passphraseFile })
  expect(second.storedBytes).toBeLessThan(MIB / 10)
  for (const { id } of [first, second])
    for (const name of readdirSync(join(to, id))) expect(readFileSync(join(to, id, name)).includes('A'.repeat(64))).toBe(false)
  await call(a, 'drill', { passphraseFile })

  // The changes alone would be useless on a damaged base.
  const base = join(to, first.id, readdirSync(join(to, first.id)).find((name) => name.startsWith('workload')) ?? '')
  writeFileSync(base, readFileSync(base).fill(0, 100, 200))
  await call(a, 'run', { to, passphraseFile })
  await call(a, 'restore', { from: to, workload: 'db', as: 'copy', passphraseFile })
  expect(hash('sha256', a.read('copy', 'disk-0.qcow2'))).toBe(hash('sha256', a.read('db', 'disk-0.qcow2')))
})

test('a machine is backed up on and off, later by its changes, and comes back whole on an empty host', OPTIONS, async () => {
  const old = new Members('a', 'b')
  const a = await startHost(old, 'a')
  const b = await startHost(old, 'b')
  const to = join(old.home, 'backups')
  const base = randomBytes(2 * MIB)
  const data = randomBytes(8 * MIB)
  writeFileSync(join(b.folder, 'base.raw'), base)
  writeFileSync(join(b.folder, 'data.raw'), data)
  const disks = [
    { size: '4MiB', base: 'base.raw' },
    { size: '16MiB', from: 'data.raw' },
  ]
  b.define({ disks, cloudInit: {} })
  await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db' }]))
  await eventually(async () => expect(await stateOf(a, 'db')).toMatch(/^running/))
  const { onDisk } = await openMonitor(b)
  await onDisk(0, 'write -z 0 64k')
  await onDisk(0, 'write -P 1 1M 4k')
  const FILES = ['disk-0.qcow2', 'disk-1.qcow2', 'cloud-init.qcow2']
  const contentOn = (host: Host, machine: string): readonly string[] => FILES.map((name) => hash('sha256', host.read(machine, name)))

  const first = await eventually(() => call(a, 'run', { to }))
  expect(first).toMatchObject({ machines: ['db'], isDelta: false, leftOut: [expect.stringContaining('signature')] })
  await onDisk(1, 'write -P 2 20k 4k')
  await onDisk(1, 'write -z 1M 4k')
  await onDisk(0, 'write -P 3 68k 4k')
  for (const disk of [0, 1]) await onDisk(disk, 'flush')
  const expected = contentOn(b, 'db')
  const second = await call(a, 'run', { to })
  const partOf = ({ id }: BackupReport) =>
    JSON.parse(readFileSync(join(to, id, 'manifest.json'), 'utf8')).backup.parts.find(({ kind }: { kind?: string }) => kind === 'qemu')
  expect(partOf(second)).toMatchObject({ base: first.id, baseDigest: partOf(first).digest })
  expect(partOf(second).storedBytes).toBeLessThan(10_000)
  expect((await call(a, 'drill', { from: to })).note).toBeUndefined()

  // No bitmap outlasts QEMU, so the next one is a delta of the whole archive.
  await onDisk(1, 'write -P 4 12M 4k')
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  const third = await call(a, 'run', { to })
  expect(partOf(third)).toMatchObject({ base: first.id, isOff: true })
  expect(partOf(third).storedBytes).toBeLessThan(MIB / 4)
  await expect(call(a, 'restore', { from: to, workload: 'db' })).rejects.toThrow('b has disks of db')
  await call(a, 'restore', { from: to, workload: 'db', as: 'copy' })
  // It is a clone, so its seed has another identity.
  const cloned = contentOn(a, 'copy')
  expect(contentOn(b, 'db').map((digest, index) => digest === cloned[index])).toEqual([true, true, false])
  expect(a.node.fleet.off()).toContainEqual(expect.objectContaining({ id: 'copy', node: 'a' }))
  // The copy takes a definition of its own, and keeps its disks.
  writeFileSync(join(a.folder, 'copy.json'), readFileSync(join(a.folder, 'db.json')))
  await a.node.run({ machine: 'copy' })
  await a.node.operations.call('stop', { workload: 'copy', timeoutMs: 0 })
  expect(contentOn(a, 'copy')).toEqual(cloned)

  // Another base under the same name is neither used nor overwritten.
  const fresh = new Members('c')
  const c = await startHost(fresh, 'c')
  const restore = (): Promise<BackupReport> => call(c, 'restore', { from: to, at: second.time })
  writeFileSync(join(c.folder, 'base.raw'), 'other')
  await expect(restore()).rejects.toThrow(/gives it other bytes.*that of the backup is in .*restored/)
  expect(readFileSync(join(c.folder, 'base.raw'), 'utf8')).toBe('other')
  rmSync(join(c.folder, 'base.raw'))
  expect((await restore()).note).toBeUndefined()
  await eventually(async () => expect(await stateOf(c, 'db')).toMatch(/^running/))
  expect(contentOn(c, 'db')).toEqual(expected)

  // One wrong byte in the changes or in the archive below them is found.
  for (const { id } of [first, second]) {
    const path = join(to, id, readdirSync(join(to, id)).find((name) => name.startsWith('workload-')) ?? '')
    const sound = readFileSync(path)
    writeFileSync(
      path,
      sound.map((byte, at) => (at === sound.length - 100 ? byte ^ 1 : byte)),
    )
    await expect(call(a, 'drill', { from: to, at: second.time })).rejects.toMatchObject({ code: 'ERR_CONTROL_BACKUP_DAMAGED' })
    writeFileSync(path, sound)
  }
})

test('an archive has all disks as they were at one moment, and gives way to a move', OPTIONS, async () => {
  const members = new Members('a', 'b')
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b')
  for (const host of [a, b]) host.define({ disks: [{ size: '8MiB' }, { size: '8MiB' }] })
  await eventually(() => a.node.run({ machine: 'db' }))
  const { ask, onDisk } = await openMonitor(a)
  for (const disk of [0, 1]) await onDisk(disk, 'write -P 1 0 8M')
  const { machines } = a.node.backups
  const { signal } = new AbortController()

  // While it is read, both disks are written before and behind the reader: once little, and once more than a stop may take.
  for (const [pattern, length] of [
    [2, '4k'],
    [3, '3M'],
  ] as const) {
    const pieces: Uint8Array[] = []
    await machines.copy('db', { node: 'a', signal }, async (bytes) => {
      for await (const piece of bytes)
        if (pieces.push(piece) === 8)
          for (const disk of [0, 1]) for (const at of [0, '5M']) await onDisk(disk, `write -P ${pattern} ${at} ${length}`)
    })
    expect(await ask('query-status')).toMatchObject({ status: 'running' })
    for (const disk of [0, 1]) await onDisk(disk, 'flush')
    const streamOf = async function* (all: readonly Uint8Array[]) {
      yield* all
    }
    await expect(machines.restore('cut', [streamOf(pieces.slice(0, -1))], signal)).rejects.toThrow('cut short')
    expect(existsSync(a.fileOf('cut', ''))).toBe(false)
    await machines.restore(`copy${pattern}`, [streamOf(pieces)], signal)
    for (const name of ['disk-0.qcow2', 'disk-1.qcow2']) expect(a.read(`copy${pattern}`, name).equals(a.read('db', name))).toBe(true)
  }

  // With the addon, native threads carry each pass. The writes come when they have read the first disk.
  const file = join(members.home, 'archive')
  writeFileSync(file, '')
  let isWritten = false
  await machines.copy('db', { node: 'a', signal }, async ({ writeTo }) => {
    for await (const bytes of writeTo?.(file) ?? []) {
      if (bytes < 8 * MIB || isWritten) continue
      isWritten = true
      for (const command of ['write -P 4 64k 2M', 'write -z 3M 1M', 'write -P 5 7M 512']) await onDisk(0, command)
    }
  })
  if (isWritten) {
    await onDisk(0, 'flush')
    await machines.restore('piped', [createReadStream(file)], signal)
    for (const name of ['disk-0.qcow2', 'disk-1.qcow2']) expect(a.read('piped', name).equals(a.read('db', name))).toBe(true)
  }
  expect(isWritten).toBe(process.env['DWCP_NATIVE'] !== 'off')

  let moving: Promise<unknown> | undefined
  const copying = b.node.backups.machines.copy('db', { node: 'a', signal }, async (bytes) => {
    for await (const _ of bytes) await (moving ??= a.node.migrate('db', 'b'))
  })
  // Its bytes may all have been under way already.
  await copying.catch(() => undefined)
  await moving
  const to = join(members.home, 'backups')
  expect((await call(a, 'run', { to })).machines?.toSorted()).toEqual(['copy2', 'copy3', 'db', ...(isWritten ? ['piped'] : [])])
})

test('a declared durable machine has a keeper, is backed up across a take-over, and is durable after a restore', OPTIONS, async () => {
  const members = new Members('a', 'b', 'c')
  const hosts = [await startHost(members, 'a'), await startHost(members, 'b'), await startHost(members, 'c')] as const
  const [a] = hosts
  const base = randomBytes(MIB)
  for (const host of hosts) {
    writeFileSync(join(host.folder, 'base.raw'), base)
    host.define({ disks: [{ size: '4MiB', base: 'base.raw' }] })
  }
  const keptOn = (id: string, asked = a): Promise<Host> =>
    eventually(() => {
      const found = asked.node.fleet.workloads().find((one) => one.id === id)
      expect(found?.durable).toMatchObject({ condition: 'running', keepers: [expect.any(String), expect.any(String)] })
      return hosts.find(({ node }) => node.id === found?.node) as Host
    })
  await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db', durable: true }]))
  const first = await keptOn('db')
  await (await openMonitor(first)).onDisk(0, 'write -P 1 2M 4k')

  // The loop moves it off a node that drains.
  await a.control.apply([{ kind: 'node', name: first.node.id, drain: true }])
  await eventually(async () => expect(await stateOf(a, first.node.id)).toMatch(/^drained/))
  await a.control.apply([{ kind: 'node', name: first.node.id }])
  const owner = await keptOn('db')
  expect(owner).not.toBe(first)
  await eventually(async () => expect(await stateOf(a, 'db')).toMatch(/^running/))

  const to = join(members.home, 'backups')
  await call(a, 'run', { to })
  await (await openMonitor(owner)).onDisk(0, 'write -P 2 3M 4k')
  expect(await call(a, 'run', { to })).toMatchObject({ machines: ['db'], isDelta: true })

  // The keeper that takes over has no record of the writes, so its backup is a delta of the whole archive.
  const [left, other] = hosts.filter((host) => host !== owner) as [Host, Host]
  const pid = Number(readFileSync(owner.fileOf('db', 'pid'), 'utf8'))
  // A keeper is sure to have a write only once an answer could go out.
  await (owner.node.workload('db', 'qemu') as unknown as { replica: { gate(): Promise<void> | undefined } }).replica.gate()
  await owner.control.close()
  await owner.node.close()
  process.kill(pid, 'SIGKILL')
  await eventually(() => expect(left.node.fleet.workloads()[0]).toMatchObject({ node: expect.not.stringMatching(owner.node.id) }))
  const heir = await keptOn('db', left)
  await (await openMonitor(heir)).onDisk(0, 'write -P 3 1M 4k')
  expect(await call(left, 'run', { to })).toMatchObject({ machines: ['db'], isDelta: true })
  await other.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await eventually(async () => expect(await stateOf(left, 'db')).toMatch(/^stopped/))
  expect((await call(left, 'restore', { from: to, workload: 'db', as: 'copy' })).note).toBeUndefined()
  const expected = Buffer.concat([base], 4 * MIB)
    .fill(3, MIB, MIB + 4096)
    .fill(1, 2 * MIB, 2 * MIB + 4096)
    .fill(2, 3 * MIB, 3 * MIB + 4096)
  expect((await keptOn('copy', left)).read('copy', 'disk-0.qcow2').equals(expected)).toBe(true)
})
