import { existsSync } from 'node:fs'
import { readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { describe, expect, test } from 'vitest'
import { acquainted } from '../fleet/nodes.ts'
import { byteOf, DISK, expectOff, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

const PATIENT = { timeout: 120_000, skip: host.problem !== undefined }
const refusal = (pattern: RegExp) => ({ code: 'ERR_CORE_DISKS', message: expect.stringMatching(pattern) })
const expectProblems = (site: Site, ...patterns: readonly RegExp[]) =>
  eventually(async () =>
    expect(await site.node.operations.call('fleet')).toMatchObject({
      problems: patterns.map((one) => ({ kind: 'workload', workload: 'vm', message: expect.stringMatching(one) })),
    }),
  )

describe.each([false, true])('with a group: %s', (isGroup) => {
  test('a machine that is off is listed, started, moved and drained where its newest disks are', PATIENT, async () => {
    const [a, b] = await twoSites({ isGroup })
    await runAndWrite(a, 1)
    expect(await stop(b)).toEqual({ node: 'a', outcome: 'plug pulled' })
    expect(await stop(b)).toEqual({ node: 'a', outcome: 'was off' })
    expect(b.node.fleet.off()).toEqual([
      { id: 'vm', uid: expect.any(String), node: 'a', status: 'stopped', kind: 'qemu', isStopped: true, sizeBytes: expect.any(Number) },
    ])
    await expect(start(a, { on: 'b' })).rejects.toMatchObject(refusal(/newest disks of vm are on a/))
    for (const options of [{}, { on: 'auto' }]) {
      expect(await start(b, options)).toMatchObject({ owner: 'a' })
      await b.node.fleet.end('vm')
    }
    await b.expectNothing()

    expect(await b.node.fleet.migrate('vm', 'b')).toMatchObject({ from: 'a', to: 'b', isOff: true })
    expect(await readFile(b.disk)).toEqual(await readFile(a.disk))
    await expectOff([a, b], 'b')
    expect([await a.pid(), await b.pid()].filter((pid) => pid > 0 && existsSync(`/proc/${pid}`))).toEqual([])
    await runAndWrite(b, 2)
    await b.node.migrate('vm', 'a', { exceedDowntime: true })
    await stop(b)
    expect(await a.node.drain()).toMatchObject({ moved: [{ workload: 'vm', to: 'b', isOff: true }], stayed: [] })
    expect(await start(a)).toMatchObject({ owner: 'b' })
    expect(byteOf(b)).toBe(2)
  })
})

test('the fleet remembers the disks through a restart of all nodes, and refuses a start while their node is silent', PATIENT, async () => {
  const [a, b] = await twoSites()
  const c = await openSite('c', { definition: { disks: [DISK] }, node: { join: [a.node.address] } })
  await runAndWrite(a, 1)
  await stop(a)
  await a.node.migrate('vm', 'b')
  await runAndWrite(b, 2)
  // The machine was off on b before, and news of that time must not be taken for news of this stop.
  await expectOff([a, b, c])
  await stop(b)
  await expectOff([a, b, c], 'b')
  await Promise.all([a, b, c].map(({ node }) => node.close()))
  await c.restart()
  await expect(start(c)).rejects.toMatchObject(refusal(/newest disks of vm are on b, which does not answer/))
  await c.expectNothing()
  await a.restart()
  await expect(start(a)).rejects.toMatchObject(refusal(/on b, which does not answer/))
  await expect(a.node.operations.call('delete-disks', { workload: 'vm' })).rejects.toMatchObject(refusal(/does not answer/))
  await expect(start(a, { useDisks: 'blank' })).rejects.toMatchObject(refusal(/a has disks of vm/))

  // The disks that were given up are kept, and never boot again by themselves.
  await start(a, { useDisks: 'force' })
  expect(byteOf(a)).toBe(1)
  await stop(a)
  await b.restart()
  await acquainted(a.node, b.node)
  expect(await start(b)).toMatchObject({ owner: 'a' })
  await expect(a.node.migrate('vm', 'b')).rejects.toThrow(/^the target b refuses vm: .*has disks of its own.*delete-disks vm --on/)
  expect(byteOf(b)).toBe(2)
  expect(await a.node.operations.call('fleet')).toMatchObject({ unrelatedDisks: [{ id: 'vm', node: 'b' }] })
  expect(await a.node.operations.call('delete-disks', { workload: 'vm', on: 'b', dryRun: true })).toMatchObject({
    effects: [expect.stringMatching(/^unrelated disks of vm on b .*may hold data/)],
  })
})

test.for([
  ['its only disk', { disks: [DISK] }, 'disk-0.qcow2', 0],
  ['one of two disks', { disks: [DISK, DISK] }, 'disk-1.qcow2', 1],
  ['the seed of cloud-init', { cloudInit: {} }, 'cloud-init.qcow2', 1],
] as const)('a machine that has lost %s gets a blank one only on order', PATIENT, async ([, definition, name, firstByte]) => {
  const [a, b] = await twoSites({ definition })
  const file = join(b.directory, name)
  const kept = join(b.definitions, 'kept')
  await runAndWrite(a, 1)
  await stop(a)
  await a.node.migrate('vm', 'b')
  await rename(file, kept)
  await expectProblems(a, new RegExp(`vm on b has lost .*${name}`))
  const lost = new RegExp(`${name}.*--blank-disks`)
  for (const site of [a, b]) await expect(start(site)).rejects.toThrow(lost)
  await expect(b.node.migrate('vm', 'a')).rejects.toThrow(lost)
  expect(existsSync(file)).toBe(false)
  await rename(kept, file)
  await expectProblems(a)

  await rm(file)
  expect(await start(a, { useDisks: 'blank' })).toMatchObject({ owner: 'b' })
  expect([existsSync(file), byteOf(b)]).toEqual([true, firstByte])
  await expectProblems(a)
  await expect(b.node.migrate('vm', 'a')).rejects.toThrow('may be the last')
  expect(byteOf(a)).toBe(1)
})

test(
  'a start makes the disks that were added and grows those that were raised, also after a failed start and a move',
  PATIENT,
  async () => {
    const [a, b] = await twoSites()
    await runAndWrite(a, 1)
    await stop(a)
    await a.define({ disks: [DISK, { ...DISK, from: 'missing' }] })
    await expect(start(a)).rejects.toThrow('which is missing')
    for (const site of [a, b]) await site.define({ disks: [{ size: '16MiB' }, DISK] })
    await a.node.migrate('vm', 'b')
    await start(b)
    expect([existsSync(join(b.directory, 'disk-1.qcow2')), byteOf(b)]).toEqual([true, 1])
    expect(await qemuImg('info', '-U', b.disk)).toContain('virtual size: 16 MiB')
  },
)

test('a machine that is off against its will is a problem until it is started or stopped', PATIENT, async () => {
  const [a, b] = await twoSites({ definition: { disks: [{ ...DISK, base: 'base' }] } })
  const fillBase = (byte: number) => writeFile(join(a.definitions, 'base'), Buffer.alloc(65536, byte))
  await fillBase(1)
  await start(a)
  process.kill(await a.pid(), 'SIGKILL')
  await expectProblems(b, /vm on a is off, although nobody has shut it down/)
  await fillBase(2)
  await expect(start(a)).rejects.toThrow('has changed')
  await expectProblems(b, /has failed to start: the base image/)
  await fillBase(1)
  await start(a)
  await expectProblems(b)
  await a.node.end('vm')
  expect(await a.node.operations.call('status')).toMatchObject({ problems: [] })
  await truncate(a.disk, 100)
  await expect(start(a)).rejects.toThrow('disk-0.qcow2')
  await a.restart()
  await expectProblems(a, /has failed to start: .*disk-0.qcow2/)
  await stop(a)
  await expectProblems(a)
})

test('blank disks under a known name need a flag, also where only a copy is left', PATIENT, async () => {
  const [a, b] = await twoSites()
  await runAndWrite(a, 1)
  await stop(a)
  await a.node.migrate('vm', 'b')
  await rm(b.directory, { recursive: true })
  for (const site of [a, b]) await expect(start(site)).rejects.toMatchObject(refusal(/no node has the newest disks.*--blank-disks/))
  await start(b, { useDisks: 'blank' })
  expect([byteOf(a), byteOf(b)]).toEqual([1, 0])
})

test('without a group, a machine whose folder is missing gets blank disks only by an order', PATIENT, async () => {
  const a = await openSite('a', { definition: { disks: [DISK] } })
  await runAndWrite(a, 1)
  await stop(a)
  await a.node.close()
  await rename(a.directory, join(a.definitions, 'unmounted'))
  await a.restart()
  await expect(start(a)).rejects.toMatchObject(refusal(/put its folder back and restart its node.*--blank-disks/))
  await a.node.close()
  await rename(join(a.definitions, 'unmounted'), a.directory)
  await a.restart()
  await start(a)
  expect(byteOf(a)).toBe(1)
  await stop(a)
  await rm(a.directory, { recursive: true })
  await start(a, { useDisks: 'blank' })
  await stop(a)
  await a.node.operations.call('delete-disks', { workload: 'vm' })
  await start(a)
  expect(byteOf(a)).toBe(0)
})

test.for(['stop', 'crash'])(
  'a disk that was cut short after a %s is not moved or archived, and boots only by force',
  PATIENT,
  async (end) => {
    const [a] = await twoSites()
    await runAndWrite(a, 1)
    if (end === 'stop') await stop(a)
    else {
      await a.onDisk('flush')
      process.kill(await a.pid(), 'SIGKILL')
      await expectProblems(a, /nobody has shut it down/)
    }
    const disk = join(a.directory, 'disk-0.qcow2')
    await truncate(disk, 1_000_000)
    await expect(a.node.migrate('vm', 'b')).rejects.toThrow(/is (cut short|corrupt)/)
    await expect(a.node.operations.call('snapshot.take', { workload: 'vm' })).rejects.toThrow(/is (cut short|corrupt)/)
    await expect(start(a)).rejects.toThrow(/is (cut short|corrupt).*--force-disks/)
    await expectProblems(a, /is (cut short|corrupt)/)
    expect(await start(a, { useDisks: 'force' })).toMatchObject({ owner: 'a' })
  },
)

test('a directory that comes back from a backup does not count as the newest', PATIENT, async () => {
  const [a] = await twoSites()
  await runAndWrite(a, 1)
  await stop(a)
  await a.node.migrate('vm', 'b')
  await rm(join(a.directory, 'mark.json'))
  expect(await start(a)).toMatchObject({ owner: 'b' })
})

test.each(['its record', 'no record'])('a directory of 3.0.0 with %s is recognised', PATIENT, async (what) => {
  const [a, b] = await twoSites()
  await runAndWrite(a, 1)
  await a.node.end('vm')
  await a.node.close()
  await rm(join(a.directory, 'lineage.json'))
  if (what === 'no record') await writeFile(join(a.directory, 'machine.json'), '')
  await a.restart()
  await acquainted(a.node, b.node)
  if (what === 'its record') await expectOff([a, b], 'a')
  await b.node.fleet.migrate('vm', 'b')
  expect(await start(a)).toMatchObject({ owner: 'b' })
  expect(byteOf(b)).toBe(1)
})

test('disks are deleted only by their own order, which spares a running machine and the files of its user', PATIENT, async () => {
  const [a, b] = await twoSites()
  const remove = (options = {}) => a.node.operations.call('delete-disks', { workload: 'vm', ...options })
  await runAndWrite(a, 1)
  await a.node.migrate('vm', 'b', { exceedDowntime: true })
  await expect(remove()).rejects.toMatchObject(refusal(/stop it first/))
  await stop(a)
  await qemuImg('convert', b.disk, join(b.directory, 'backup.img'))
  const both = {
    deleted: [
      { node: 'a', isNewest: false },
      { node: 'b', isNewest: true },
    ],
    kept: [],
  }
  const effects = [/^an old copy of vm on a .* deleted$/, /^the newest disks of vm on b .* deleted$/].map((one) =>
    expect.stringMatching(one),
  )
  expect(await remove({ dryRun: true })).toEqual({ isDryRun: true, effects })
  expect([byteOf(a), byteOf(b)]).toEqual([1, 1])
  expect(await remove()).toMatchObject(both)
  expect([existsSync(a.directory), await readdir(b.directory)]).toEqual([false, ['backup.img']])
  await expectOff([a, b])
  await start(a)
  expect(byteOf(a)).toBe(0)
})

test('a stop waits for the guest, and one that is cancelled pulls no plug', PATIENT, async () => {
  const [a, b] = await twoSites()
  await start(a)
  const cancel = new AbortController()
  const cancelled = b.node.operations.call('stop', { workload: 'vm' }, { signal: cancel.signal })
  const isStopping = async () => (await readFile(join(a.directory, 'lineage.json'), 'utf8')).includes('isStopped\\":true')
  await eventually(async () => expect(await isStopping()).toBe(true))
  cancel.abort()
  await expect(cancelled).rejects.toThrow('aborted')
  await eventually(async () => expect(await isStopping()).toBe(false))
  await a.expectRunning()
  // The cancelled stop is over a moment after it has written the file.
  const stopAtOnce = () => b.node.operations.call('stop', { workload: 'vm', timeoutMs: 50 })
  await eventually(async () => expect(await stopAtOnce()).toMatchObject({ outcome: 'plug pulled' }))
  await expect(b.node.operations.call('stop', { workload: 'vm' }, { role: 'viewer' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
})
