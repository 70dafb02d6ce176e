// Seeded histories of snapshots, against a model that keeps each as plain pages.

import { cpSync } from 'node:fs'
import type * as promises from 'node:fs/promises'
import { mkdtemp, open, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { seededIntegers } from '@dwcp/base'
import type { SnapshotFile } from '@dwcp/interface'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { machineDirectory } from '../qemu/machine-files.ts'
import { type ArchiveHead, ArchiveReader, type Batch, type Piece, writeArchive } from './archive-format.ts'
import { MachineSnapshots } from './machine-snapshots.ts'

const watch = vi.hoisted(() => ({ onStep: (): void => undefined, hidesTimes: false }))
// The calls are the real ones. A test only learns of each moment at which a crash would leave other names behind.
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof promises>()
  return {
    ...real,
    rename: (...call: Parameters<typeof real.rename>) => real.rename(...call).then(watch.onStep),
    // A medium that rots changes no time of a file, as the write of a test does.
    stat: async (...call: Parameters<typeof real.stat>) =>
      Object.assign((await real.stat(...call)) as object, watch.hidesTimes && { ctimeNs: 0n, mtimeNs: 0n, ctimeMs: 0, mtimeMs: 0 }),
    rm: (...call: Parameters<typeof real.rm>) => real.rm(...call).then(watch.onStep),
  }
})

/** For each page its byte, which is 0 for zeros and undefined where the base shows. */
type Pages = readonly (number | undefined)[]

const PAGE = 4096
/** The pages lie around the end of the first MiB. */
const FIRST = 244
const COUNT = 24
const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const { signal } = new AbortController()

function piecesOf(pages: Pages): readonly Piece[] {
  return pages.flatMap((byte, index) =>
    byte === undefined
      ? []
      : { offsetBytes: (FIRST + index) * PAGE, lengthBytes: PAGE, ...(byte > 0 && { bytes: Buffer.alloc(PAGE, byte) }) },
  )
}

/** Joins neighbours with bytes, so that later pieces cut earlier ones. */
function joined(pieces: readonly Piece[]): readonly Piece[] {
  const all: Piece[] = []
  for (const piece of pieces) {
    const last = all.at(-1)
    if (!last?.bytes || !piece.bytes || last.offsetBytes + last.lengthBytes !== piece.offsetBytes) all.push(piece)
    else all.splice(-1, 1, { ...last, lengthBytes: last.lengthBytes + PAGE, bytes: Buffer.concat([last.bytes, piece.bytes]) })
  }
  return all
}

async function openStore(hasBase = true) {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-snapshots-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const store = new MachineSnapshots(directory)
  const folder = machineDirectory(join(directory, '.snapshots'), 'db')
  const take = (name: string, parent: string | undefined, passes: readonly Pages[], { isChanges = false, isCut = false, most = 64 } = {}) =>
    store.take('db', {
      name,
      parent,
      most,
      identity: 'one',
      signal,
      read(since, keep) {
        const base = hasBase ? { path: 'base', digest: '' } : undefined
        const disks = [{ name: 'disk-0.qcow2', sizeBytes: (FIRST + COUNT) * PAGE, base }]
        const head: ArchiveHead = {
          machine: 'db',
          cpu: '',
          isOff: false,
          files: [],
          disks,
          leftOut: [],
          since: isChanges ? since : undefined,
        }
        async function* batches(): AsyncGenerator<Batch> {
          for (const pages of passes) yield { disk: 0, pieces: joined(piecesOf(pages)) }
          if (isCut) throw new Error('the link is cut')
        }
        return keep(writeArchive(head, async function* () {}, batches()))
      },
    })
  const read = async (name: string): Promise<Pages> => {
    const pages: (number | undefined)[] = Array.from({ length: COUNT }, () => (hasBase ? undefined : 0))
    const sink = async (bytes: AsyncIterable<Uint8Array>): Promise<void> => {
      await using archive = await ArchiveReader.open(bytes)
      for await (const { piece } of archive.diskPieces())
        for (let at = 0; at < piece.lengthBytes; at += PAGE) pages[(piece.offsetBytes + at) / PAGE - FIRST] = piece.bytes?.[at] ?? 0
      await archive.finish()
    }
    await store.read('db', name, sink, { isRestore: false, signal })
    return pages
  }
  return { store, take, read, directory, folder }
}

const filled = (byte: number): Pages => Array.from({ length: COUNT }, () => byte)

test.for(Array.from({ length: IS_WHOLE ? 100 : 2 }, (_, index) => SEED * 100 + index))(
  'each snapshot keeps its content, whichever others are taken and deleted (seed %i)',
  async (seed) => {
    const below = seededIntegers(seed)
    const hasBase = seed % 2 === 0
    const { folder, read, store, take } = await openStore(hasBase)
    const model = new Map<string, Pages>()
    const some = (): Pages => Array.from({ length: COUNT }, () => (below(2) === 0 ? below(4) : undefined))
    const over = (lower: Pages, upper: Pages): Pages => upper.map((byte, index) => byte ?? lower[index] ?? (hasBase ? undefined : 0))
    for (let step = 0; step < 16; step++) {
      const chosen = [...model.keys()][below(model.size)]
      if (chosen !== undefined && below(5) < 2) {
        expect(await store.delete('db', chosen, signal)).toBeUndefined()
        model.delete(chosen)
      } else {
        const isChanges = chosen !== undefined && below(2) === 0
        const passes = [some(), some()]
        await take(`s${step}`, chosen, passes, { isChanges })
        model.set(`s${step}`, passes.reduce(over, (isChanges && model.get(chosen)) || []))
      }
      for (const [name, pages] of model) expect(await read(name), `${name} after step ${step}`).toEqual(pages)
    }
    expect((await store.list()).map(({ name }) => name).sort()).toEqual([...model.keys()].sort())
    for (const name of model.keys()) await store.delete('db', name, signal)
    await expect(readdir(folder)).rejects.toMatchObject({ code: 'ENOENT' })
  },
)

test('of a whole archive, a second snapshot stores one page for one change, and a deletion frees what it has replaced', async () => {
  const { store, take } = await openStore()
  const sizes = async (): Promise<readonly number[]> => (await store.list('db')).map(({ storedBytes }) => Math.floor(storedBytes / PAGE))
  await take('one', undefined, [filled(1)])
  await take('two', 'one', [filled(1).with(7, 2)])
  expect(await sizes()).toEqual([COUNT, 1])
  await store.delete('db', 'one', signal)
  expect(await sizes()).toEqual([COUNT])
})

test('a snapshot that is cut off leaves nothing, and its name is free', async () => {
  const { directory, store, take } = await openStore()
  await expect(take('one', undefined, [filled(1)], { isCut: true })).rejects.toThrow('the link is cut')
  expect([await store.list(), await readdir(directory)]).toEqual([[], []])
  await take('one', undefined, [filled(1)])
  await expect(take('one', undefined, [filled(1)])).rejects.toMatchObject({
    message: expect.stringContaining('has a snapshot one already'),
    details: { reason: 'name-taken' },
  })
})

test('snapshots that are ordered together do not pass their limit', async () => {
  const { take } = await openStore()
  const takes = await Promise.allSettled(['one', 'two', 'three'].map((name) => take(name, undefined, [filled(1)], { most: 2 })))
  expect(takes).toMatchObject([{ value: [] }, { value: [] }, { reason: { details: { reason: 'too-many' } } }])
})

test('a new snapshot does not build on one that has rotted since it was written', async () => {
  watch.hidesTimes = true
  onTestFinished(() => void (watch.hidesTimes = false))
  const { folder, read, take } = await openStore()
  await take('one', undefined, [filled(1)])
  await using file = await open(join(folder, String((await readdir(folder))[0])), 'r+')
  await file.write(Buffer.of(9), 0, 1, 2 * PAGE)
  expect(await take('two', 'one', [filled(2)], { isChanges: true })).toEqual([expect.stringMatching(/So two does not build on it/)])
  expect(await read('two')).toEqual(filled(2))
})

test('a damaged snapshot is neither restored nor built on, and can be deleted', async () => {
  const { folder, read, store, take } = await openStore()
  await take('one', undefined, [filled(1)])
  await using file = await open(join(folder, String((await readdir(folder))[0])), 'r+')
  await file.write(Buffer.of(9), 0, 1, 2 * PAGE)
  await expect(read('one')).rejects.toMatchObject({ code: 'ERR_MACHINE_SNAPSHOT' })
  expect((await store.list('db'))[0]?.problem).toContain('one.snapshot')
  expect(await take('two', 'one', [filled(1)])).toEqual([expect.stringMatching(/one is damaged.*So two does not build on it/)])
  await file.truncate(3)
  expect((await store.list('db')).find(({ name }) => name === 'one')?.problem).toMatch('cannot be read')
  await store.delete('db', 'one', signal)
  expect([await read('two'), (await readdir(folder)).length]).toEqual([filled(1), 1])
})

test('a snapshot whose file was deleted by hand is missed until it is deleted, also one of an older version', async () => {
  const { directory, folder, store, take } = await openStore()
  await take('old', undefined, [filled(1)])
  await rm(join(directory, '.snapshot-notes'), { recursive: true })
  await store.verify('db', async () => undefined, signal)
  await rm(dirname(folder), { recursive: true })
  await take('new', undefined, [filled(2)])
  await rm(folder, { recursive: true })
  const later = new MachineSnapshots(directory)
  const missed = await later.list()
  expect(missed).toMatchObject(['old', 'new'].map((name) => ({ name, problem: expect.stringContaining(`${name}.snapshot is missing`) })))
  await later.delete('db', 'old', signal, missed[0]?.takenMs)
  await later.delete('db', 'new', signal)
  expect(await later.list()).toEqual([])
})

type Store = Awaited<ReturnType<typeof openStore>>
type Hook = (files: readonly SnapshotFile[]) => unknown

const namesOn = async ({ store }: Store): Promise<readonly string[]> => (await store.list('db')).map(({ name }) => name).sort()

async function carry(from: Store, to: Store, { onPiece, onKept }: { onPiece?: Hook; onKept?: Hook } = {}): Promise<void> {
  const give = async (files: readonly SnapshotFile[]): Promise<readonly string[]> => {
    async function* watched(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const piece of bytes) {
        yield piece.subarray(0, 100)
        await onPiece?.(files)
        yield piece.subarray(100)
      }
    }
    const kept = await to.store.accept(
      'db',
      files,
      (state, keep) => from.store.send('db', state, (bytes) => keep(watched(bytes)), signal),
      signal,
    )
    await onKept?.(files)
    return kept
  }
  await from.store.handOver('db', await namesOn(from), give, signal)
}

const TREE = { left: filled(1).with(1, 2), leaf: filled(1).with(1, 2).with(2, 3), right: filled(1).with(3, 4) }

/** Its root is deleted, and stays since two build on it. */
async function openTree(): Promise<Store> {
  const tree = await openStore()
  await tree.take('root', undefined, [filled(1)])
  await tree.take('left', 'root', [TREE.left])
  await tree.take('leaf', 'left', [TREE.leaf])
  await tree.take('right', 'root', [TREE.right])
  await tree.store.delete('db', 'root', signal)
  return tree
}

async function expectTree(site: Store, names: readonly string[] = Object.keys(TREE)): Promise<void> {
  const found = await Promise.all((await namesOn(site)).map(async (name) => [name, await site.read(name)]))
  expect(found).toEqual(
    Object.entries(TREE)
      .filter(([name]) => names.includes(name))
      .sort(([one], [other]) => one.localeCompare(other)),
  )
}

async function rot({ folder }: Store, name: string): Promise<void> {
  await using file = await open(join(folder, String((await readdir(folder)).find((one) => one.includes(name)))), 'r+')
  await file.write(Buffer.of(9), 0, 1, (await file.stat()).size - 100)
}

test('a crash at any step of a transfer loses no snapshot, and the next transfer leaves each once', { timeout: 60_000 }, async () => {
  const a = await openTree()
  const b = await openStore()
  const crashes = await openStore()
  const before = await a.store.list('db')
  let steps = 0
  const crash = (): void => {
    for (const [side, { directory }] of [a, b].entries())
      cpSync(directory, join(crashes.directory, `${steps}-${side}`), { recursive: true, preserveTimestamps: true })
    steps++
  }
  watch.onStep = crash
  await carry(a, b, { onPiece: crash, onKept: crash }).finally(() => (watch.onStep = () => undefined))
  expect(await b.store.list('db')).toEqual(before)
  // Each of four files is written, named, renamed and removed.
  expect(steps).toBeGreaterThanOrEqual(16)
  for (let step = 0; step < steps; step++) {
    const sites = [await openStore(), await openStore()] as const
    for (const [side, { directory }] of sites.entries()) cpSync(join(crashes.directory, `${step}-${side}`), directory, { recursive: true })
    const names = await Promise.all(sites.map(namesOn))
    expect(new Set(names.flat()), `after step ${step}`).toEqual(new Set(Object.keys(TREE)))
    for (const [side, site] of sites.entries()) await expectTree(site, names[side])
    await carry(...sites)
    await expectTree(sites[1])
    expect([await readdir(sites[1].folder), await readdir(dirname(sites[0].folder))]).toMatchObject([{ length: 4 }, []])
  }
})

test('a copy that has rotted since an earlier transfer is replaced before the other is deleted', async () => {
  const a = await openTree()
  const b = await openStore()
  await expect(carry(a, b, { onKept: () => Promise.reject(new Error('no answer')) })).rejects.toThrow('no answer')
  await rot(b, 'deleted')
  // This merges the files of one node, so that they differ from the other's.
  await a.store.delete('db', 'left', signal)
  await carry(a, b)
  await expectTree(b)
  await expectTree(a, [])
})

test('damage is found without a restore, shows in all that builds on it, and is not handed over', async () => {
  const a = await openTree()
  const b = await openStore()
  const damaged = async (): Promise<readonly string[]> => (await a.store.list()).flatMap(({ name, problem }) => (problem ? [name] : []))
  await rot(a, 'left')
  expect(await damaged()).toEqual([])
  await a.store.verify('db', async () => undefined, signal)
  expect(await damaged()).toEqual(['left', 'leaf'])
  await expect(carry(a, b)).rejects.toThrow('gone or damaged')
  expect([await namesOn(a), (await namesOn(b)).filter((name) => name !== 'right')]).toEqual([['leaf', 'left', 'right'], []])
})

test('a snapshot whose name is taken stays, and those that build on it go', async () => {
  const a = await openTree()
  const b = await openStore()
  await b.take('left', undefined, [filled(7)])
  await carry(a, b)
  await expectTree(a, ['left'])
  expect([await b.read('left'), await b.read('leaf')]).toEqual([filled(7), TREE.leaf])
  await b.store.delete('db', 'left', signal)
  await carry(a, b)
  await expectTree(b)
})

test('two nodes that hand the same snapshots to each other do not both delete them', async () => {
  const a = await openTree()
  const b = await openStore()
  await expect(carry(a, b, { onKept: () => carry(b, a) })).rejects.toThrow('have changed meanwhile')
  await expectTree(a)
  await expectTree(b, [])
})

test('a snapshot that is deleted while it is on its way does not arrive', async () => {
  const a = await openTree()
  const b = await openStore()
  const takenMs = (await a.store.list('db')).find(({ name }) => name === 'right')?.takenMs
  let pieces = 0
  const onPiece = async (files: readonly SnapshotFile[]): Promise<void> => {
    if (files[pieces++]?.name === 'right') for (const { store } of [a, b]) await store.delete('db', 'right', signal, takenMs)
  }
  await expect(carry(a, b, { onPiece })).rejects.toThrow('have changed meanwhile')
  await carry(a, b)
  await expectTree(b, ['leaf', 'left'])
})

test('nothing is fetched without room for all, or under a name that leads out of the folder', async () => {
  const { store } = await openStore()
  const offer = (file: Partial<SnapshotFile>): Promise<unknown> =>
    store.accept('db', [{ state: '0'.repeat(36), name: 'one', sizeBytes: 1, usedMs: 0, ...file }], () => expect.unreachable(), signal)
  await expect(offer({ sizeBytes: 2 ** 52 })).rejects.toMatchObject({ code: 'ERR_MACHINE_NO_ROOM' })
  for (const file of [{ name: '../one' }, { state: '../one' }]) await expect(offer(file)).rejects.toThrow(RangeError)
})
