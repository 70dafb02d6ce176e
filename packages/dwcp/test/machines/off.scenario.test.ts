import { existsSync } from 'node:fs'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { acquainted, eventually } from '../fleet/nodes.ts'
import { byteOf, DISK, expectOff, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, openSite, qemuImg } from './tiny-machines.ts'

const PATIENT = { timeout: 120_000, skip: host.problem !== undefined }
const refusal = (pattern: RegExp) => ({ code: 'ERR_CORE_DISKS', message: expect.stringMatching(pattern) })

describe.each([false, true])('with a group: %s', (isGroup) => {
  test('a machine that is off is listed, started, moved and drained where its newest disks are', PATIENT, async () => {
    const [a, b] = await twoSites({ isGroup })
    await runAndWrite(a, 1)
    expect(await stop(b)).toEqual({ node: 'a', outcome: 'plug pulled' })
    expect(await stop(b)).toEqual({ node: 'a', outcome: 'was off' })
    expect(b.node.fleet.off()).toEqual([{ id: 'vm', node: 'a', kind: 'qemu', isStopped: true, sizeBytes: expect.any(Number) }])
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
  await expect(a.node.migrate('vm', 'b')).rejects.toThrow('has disks of its own')
  expect(byteOf(b)).toBe(2)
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
  expect(await b.node.operations.call('stop', { workload: 'vm', timeoutMs: 50 })).toMatchObject({ outcome: 'plug pulled' })
  await expect(b.node.operations.call('stop', { workload: 'vm' }, { role: 'viewer' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
})
