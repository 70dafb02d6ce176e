// Seeded histories of snapshots, against a model that keeps each as plain pages.

import { mkdtemp, open, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededIntegers } from '@dwcp/base'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { machineDirectory } from '../machine-files.ts'
import { type ArchiveHead, ArchiveReader, type Batch, type Piece, writeArchive } from './archive-format.ts'
import { MachineSnapshots } from './machine-snapshots.ts'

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
  const take = (name: string, parent: string | undefined, passes: readonly Pages[], { isChanges = false, isCut = false } = {}) =>
    store.take('db', {
      name,
      parent,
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
  await expect(take('one', undefined, [filled(1)])).rejects.toThrow('has a snapshot one already')
})

test('a new snapshot does not build on one that has rotted since it was written', async () => {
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
