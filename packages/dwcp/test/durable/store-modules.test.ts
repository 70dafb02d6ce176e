import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { CopyCheck } from '@dwcp/interface'
import type { DurableStore, DurableWorkload } from '@dwcp/wasm/durable'
import { expect, test } from 'vitest'
import { FILE_FAULTS } from './file-faults.ts'
import { Counter, largeKv, newDirectory, openStore, started } from './store-lab.ts'

const FIRST = largeKv(1)
const SECOND = largeKv(2)
const pathsIn = (directory: string): string[] =>
  readdirSync(directory).flatMap((name) => (name.endsWith('.module') ? [join(directory, name)] : []))
const filesIn = (directory: string): number => new Set(pathsIn(directory).map((path) => statSync(path).ino)).size
const create = (store: DurableStore, id: string, module = FIRST): Promise<DurableWorkload> =>
  started(store.create({ id, module, epoch: 1 }))
const verify = (store: DurableStore, id: string, depth: CopyCheck['depth']) =>
  store.verify?.(id, {
    depth,
    isOrdered: true,
    round: {},
    pace: async () => undefined,
    signal: new AbortController().signal,
  })

test('owners and replicas store a module once, also after a restart, and it goes with its last user', async () => {
  const directory = newDirectory()
  await using before = await openStore(directory)
  const [one, other] = await Promise.all([create(before, 'a'), create(before, 'b')])
  expect([filesIn(directory), one.module === other.module]).toEqual([1, true])
  await before.close()

  await using store = await openStore(directory)
  await using owner = await openStore()
  await (await create(owner, 'c')).addDisk('replica', store.disk('c'), { content: undefined })
  expect([pathsIn(directory).length, filesIn(directory)]).toEqual([3, 1])
  await (await started(store.recover('a', 1))).upgrade(SECOND)
  await store.remove('b')
  await new Counter().raise(await started(store.recover('c', 2)))
  expect(filesIn(directory)).toBe(2)
  await store.remove('c')
  const found = await Promise.all(
    [FIRST, SECOND].map(async (module) => store.findModule?.(createHash('sha256').update(module).digest('hex'))),
  )
  expect([filesIn(directory), found[0], found[1]?.at(-1)]).toEqual([1, undefined, 2])
  await store.remove('a')
  expect(pathsIn(directory)).toEqual([])
})

test('a replica is sent a module only if it lacks it, or its file is damaged', async () => {
  const directory = newDirectory()
  await using replica = await openStore(directory)
  await using owner = await openStore()
  const isSent = async (id: string): Promise<boolean> => {
    const disk = replica.disk(id)
    const frames: Uint8Array[] = []
    async function* noted(bytes: AsyncIterable<Uint8Array>) {
      for await (const piece of bytes) yield (frames.push(piece), piece)
    }
    const remote = { ...disk, findsModules: true, checkpoint: (bytes: AsyncIterable<Uint8Array>) => disk.checkpoint(noted(bytes)) }
    await (await create(owner, id)).addDisk('replica', remote, { content: undefined })
    return Buffer.concat(frames).includes(Buffer.from(FIRST))
  }
  expect([await isSent('a'), await isSent('b')]).toEqual([true, false])
  await FILE_FAULTS.changed(pathsIn(directory)[0] ?? '', 100_000)
  expect([await isSent('c'), await isSent('d')]).toEqual([true, false])
  await new Counter().raise(await started(replica.recover('b', 2)))
})

test('the deleted module of a sleeper comes back when the same one is stored again', async () => {
  const directory = newDirectory()
  await using store = await openStore(directory)
  await (await create(store, 'a')).close()
  rmSync(pathsIn(directory)[0] ?? '')
  expect(await verify(store, 'a', 'files')).toEqual({ fault: expect.any(String) })
  await (await create(store, 'b')).close()
  expect(await verify(store, 'a', 'files')).toMatchObject({ isRepaired: true })
  expect([pathsIn(directory).length, filesIn(directory)]).toEqual([2, 1])
  await new Counter().raise(await started(store.recover('a', 1)))
})

test.each([
  ['changed', 'bytes'],
  ['cut', 'files'],
] as const)('a shared module that was %s is noticed, and mended for all by whoever has it', async (fault, depth) => {
  const directory = newDirectory()
  await using store = await openStore(directory)
  for (const id of ['a', 'b']) await (await create(store, id)).close()
  const [path = ''] = pathsIn(directory)
  await FILE_FAULTS[fault](path, 100_000)
  expect(await verify(store, 'a', depth)).toEqual({ fault: expect.stringMatching(/has changed|is cut/) })
  // The process still has the module in memory, and must not take the file for it.
  await expect(store.recover('b', 1)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DAMAGED' })

  await create(store, 'c')
  expect([filesIn(directory), readFileSync(path).equals(FIRST)]).toEqual([1, true])
  await FILE_FAULTS[fault](path, 100_000)
  expect(await verify(store, 'a', depth)).toMatchObject({ isRepaired: true })
  await new Counter().raise(await started(store.recover('a', 1)))
})
