import { randomBytes } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createQemuDriver } from '@dwcp/machines'
import { expect, test } from 'vitest'
import { start, stop, twoSites } from './off-sites.ts'
import { host, limitRoom, moveChecked, openSite } from './tiny-machines.ts'

const PATIENT = { timeout: 120_000, skip: host.problem !== undefined }
const RESERVED = /there is no room for .*of which 2\d MiB are reserved for other disks/

test.for(['off', 'running'])('a machine that arrives %s keeps its room from all other writers', PATIENT, async (how, { skip }) => {
  const [a, b] = await twoSites({ definition: { disks: [{ size: '1GiB', from: 'image.raw' }] } })
  if (!limitRoom(b, 36)) skip('this process may not mount')
  const image = randomBytes(20 << 20)
  for (const { definitions } of [a, b]) await writeFile(join(definitions, 'image.raw'), image)
  await a.node.run({ kind: 'qemu', machine: 'vm' }, { id: 'other' })
  await a.node.fleet.end('other')
  await start(a)
  if (how === 'off') await stop(a)
  const { signal } = new AbortController()
  const [source, target] = [a, b].map(({ definitions, directory }) => createQemuDriver({ definitions, directory: dirname(directory) }))
  const filePath = join(a.definitions, 'archive')
  await source?.archives?.take('other', (bytes) => pipeline(bytes, createWriteStream(filePath)), { signal })
  const restore = (isFile: boolean) => {
    const bytes = { [Symbol.asyncIterator]: () => createReadStream(filePath)[Symbol.asyncIterator](), ...(isFile && { filePath }) }
    return target?.archives?.restore('restored', [bytes], { replaces: [], signal })
  }

  const prepared = Promise.withResolvers<void>()
  const goOn = Promise.withResolvers<void>()
  b.hooks.wrap = (first) => ({
    async prepare(...values) {
      b.hooks.wrap = () => ({})
      await first.prepare(...values)
      prepared.resolve()
      await goOn.promise
    },
  })
  const moved = a.node.migrate('vm', 'b', { exceedDowntime: true })
  await prepared.promise
  await expect(a.node.migrate('other', 'b')).rejects.toThrow(RESERVED)
  await expect(b.node.run({ kind: 'qemu', machine: 'vm' }, { id: 'clone' })).rejects.toThrow(RESERVED)
  for (const isFile of [true, false]) await expect(restore(isFile)).rejects.toThrow(RESERVED)
  goOn.resolve()
  await moved
  expect((await readdir(dirname(b.directory))).filter((name) => name !== '.stock')).toHaveLength(1)

  await stop(b)
  await b.node.operations.call('delete-disks', { workload: 'vm' })
  await restore(false)
})

test('the zeros of an image need no room, although its file has no holes', PATIENT, async ({ skip }) => {
  const a = await openSite('a', { definition: { disks: [{ size: '64MiB', from: 'image.raw' }] } })
  if (!limitRoom(a, 16)) skip('this process may not mount')
  await writeFile(join(a.definitions, 'image.raw'), Buffer.concat([randomBytes(4 << 20)], 64 << 20))
  await a.run()
  await a.expectRunning()
})

test('the way back needs no room for what the guest has written and trimmed, and reports the old copy', PATIENT, async ({ skip }) => {
  const [a, b] = await twoSites({ definition: { disks: [{ size: '1GiB' }] } })
  if (!limitRoom(a, 48)) skip('this process may not mount')
  await start(a)
  await a.onDisk('write -P 1 0 32M')
  await moveChecked(a, b)
  await b.onDisk('write -P 2 4M 1M')
  expect((await moveChecked(b, a)).reusedBytes?.disksFromOldCopy).toBeGreaterThanOrEqual(31 << 20)
  await moveChecked(a, b)
  await b.onDisk('write -P 3 100M 41M')
  await b.onDisk('discard 100M 40M')
  await moveChecked(b, a)
  await a.expectRunning()
})

test('a target whose disk is full says so, also for a machine that needs no room', PATIENT, async ({ skip }) => {
  const [a, b] = await twoSites({ definition: { disks: [] } })
  if (!limitRoom(b, 1)) skip('this process may not mount')
  await writeFile(join(dirname(b.directory), 'filler'), Buffer.alloc(1 << 20))
  await start(a)
  await expect(a.node.migrate('vm', 'b')).rejects.toThrow('the disk of b is full: make room')
})

test('a restore, a start and a stop on a full disk name the machine and the folder', PATIENT, async ({ skip }) => {
  const a = await openSite('a', { definition: { disks: [{ size: '1MiB' }] } })
  if (!limitRoom(a, 80)) skip('this process may not mount')
  await start(a)
  await stop(a)
  await a.node.operations.call('snapshot.take', { workload: 'vm', name: 'one' })
  await expect(writeFile(join(dirname(a.directory), 'filler'), Buffer.alloc(80 << 20))).rejects.toThrow('ENOSPC')
  const full = `there is no room for vm, since the disk of ${dirname(a.directory)} is full`
  await expect(a.node.operations.call('snapshot.restore', { workload: 'vm', name: 'one' })).rejects.toThrow(full)
  for (const order of [start, stop]) await expect(order(a)).rejects.toThrow(full)
})

test('a source whose disk is full says so, and its guest runs on', PATIENT, async ({ skip }) => {
  const [a, b] = await twoSites({ definition: { disks: [] } })
  if (!limitRoom(a, 1)) skip('this process may not mount')
  await start(a)
  // The node notes the start a moment later, which frees a page.
  await expect.poll(() => readFile(join(a.directory, 'lineage.json'), 'utf8')).not.toContain('isToStart')
  await expect(writeFile(join(dirname(a.directory), 'filler'), Buffer.alloc(1 << 20))).rejects.toThrow('ENOSPC')
  await expect(a.node.migrate('vm', b.node.id, { downtimeMs: 10_000 })).rejects.toThrow(/vm cannot move, since the disk of .* is full/)
  expect(await a.status()).toBe('running')
})

test('machines without a file fill the memory that their node offers, to the last byte', PATIENT, async () => {
  const { node } = await openSite('a', { node: { capacity: { memoryBytes: 32 << 20 } } })
  const run = (machine: string) => node.run({ machine, diskImage: Buffer.alloc(512, 1), memory: '16MiB', disk: '1MiB' })
  await run('one')
  await run('two')
  await node.operations.call('snapshot.take', { workload: 'two', name: 'then' })
  expect(await node.operations.call('snapshot.restore', { workload: 'two', name: 'then' })).toMatchObject({ isRunning: true })
  await expect(run('three')).rejects.toMatchObject({ code: 'ERR_CORE_NO_ROOM' })
})

test('what a guest writes while its disks are read leaves 64 MiB free', PATIENT, async ({ skip }) => {
  const a = await openSite('a', { definition: { disks: [{ size: '1GiB' }] } })
  if (!limitRoom(a, 120)) skip('this process may not mount')
  await start(a)
  await a.onDisk('write -P 1 0 40M')
  let hasWritten = false
  const onEvent = async ({ data }: { data?: string }): Promise<void> => {
    if (data === '' || hasWritten) return
    hasWritten = true
    await a.onDisk('write -P 2 0 40M')
  }
  await expect(a.node.operations.call('export-disks', { workload: 'vm' }, { onEvent })).rejects.toThrow('keeps 64 MiB for the guests')
  await a.expectRunning()
})
