// The target's side of naming memory. It writes the pages that it seems to have into its QEMU, and tells the source what it has written.
// So nothing that happens to its files afterwards matters.

import { type FileHandle, open } from 'node:fs/promises'
import { ByteWriter } from '@dwcp/base'
import type { PageSink } from '@dwcp/interface'
import { copyRuns, namingSource } from '@dwcp/native-rdma/pipe'
import { PAGE_BYTES } from '../../stream/stream-format.js'
import { HINT_BYTES } from './hints.js'
import { LOOKING_THREADS, LookingBudget } from './looking-budget.js'
import { bytesOf, releaseRun } from './notes.js'
import { type PageSourceFile, rowsOf } from './page-source-file.js'
import type { WantedPages } from './wanted-pages.js'

export interface PlacingParts {
  readonly wanted: WantedPages
  readonly sourceFiles: readonly PageSourceFile[]
  readonly sink: PageSink
  readonly key: Uint8Array
  /** The rate at which the link would bring pages instead. */
  readonly bytesPerSecond: number
  readonly signal: AbortSignal
}

type OpenSourceFile = PageSourceFile & { readonly file: FileHandle }

/** Where the wanted pages seem to lie: for each, the index of its file counted from 1, and its page in that file. */
interface Finds {
  readonly sourceFiles: Uint8Array
  readonly places: Uint32Array
}

/** The first byte of a reply. Those with names have the kind of their file. */
export const REPLY = { disk: 0, baseline: 1, lacking: 0xfd, begun: 0xfe, end: 0xff } as const
/** So many of the wanted pages are placed at a time, each file's in the order of its file. */
const WINDOW_PAGES = 1 << 13
const MAX_SOURCE_FILES = 255
/** One reply says of so many wanted pages whether they are lacking. */
const TOLD_PAGES = 1 << 18

/** Yields the replies with the pages that it lacks, and then those for the pages that it places, for as long as that is quicker than the link. */
export async function* placeMemory(parts: PlacingParts): AsyncGenerator<Uint8Array> {
  const { key, signal, sink } = parts
  const { pages } = parts.wanted
  const sourceFiles: OpenSourceFile[] = []
  await using _files = { [Symbol.asyncDispose]: async () => void (await Promise.all(sourceFiles.map(({ file }) => file.close()))) }
  for (const sourceFile of parts.sourceFiles.slice(0, MAX_SOURCE_FILES)) {
    const file = await open(sourceFile.path).catch(() => undefined)
    if (file !== undefined) sourceFiles.push({ ...sourceFile, file })
  }
  const finds = await find(parts, sourceFiles)
  for (let first = 0; first < pages.length; first += TOLD_PAGES) yield lackingOf(pages, finds, first)
  yield Uint8Array.of(REPLY.begun)
  const budget = new LookingBudget(parts.bytesPerSecond)
  for (let first = 0; first < pages.length && budget.isLeft; first += WINDOW_PAGES) {
    const end = Math.min(first + WINDOW_PAGES, pages.length)
    for (const [index, { file, kind }] of sourceFiles.entries()) {
      const found = foundOn(index + 1, finds, pages, { first, end })
      for await (const run of copyRuns(namingSource(file.fd, found.offsets, key), sink, { pages: found.pages, runsBehind: true, signal })) {
        budget.spend(run.pages.length, (run.stageMs.hash + (run.waitedMs ?? 0)) / LOOKING_THREADS)
        budget.save(run.pages.length)
        yield Buffer.concat([Uint8Array.of(REPLY[kind]), bytesOf(run.pages), run.hashes])
        releaseRun(run)
      }
    }
  }
}

function lackingOf(wanted: Uint32Array, { sourceFiles }: Finds, first: number): Uint8Array {
  const to = new ByteWriter().u8(REPLY.lacking)
  const end = Math.min(first + TOLD_PAGES, wanted.length)
  for (let index = first, after = 0; index < end; index++) {
    if (sourceFiles[index] !== 0) continue
    const page = wanted[index] ?? 0
    while (index + 1 < end && sourceFiles[index + 1] === 0 && wanted[index + 1] === (wanted[index] ?? 0) + 1) index++
    to.varint(page - after)
    after = (wanted[index] ?? 0) + 1
    to.varint(after - page)
  }
  return to.finish()
}

async function find({ bytesPerSecond, signal, wanted }: PlacingParts, sourceFiles: readonly OpenSourceFile[]): Promise<Finds> {
  let leftPages = wanted.pages.length
  const finds = { sourceFiles: new Uint8Array(leftPages), places: new Uint32Array(leftPages) }
  const budget = new LookingBudget(bytesPerSecond)
  budget.risk(leftPages)
  for (const [index, sourceFile] of sourceFiles.entries()) {
    let beganMs = performance.now()
    for await (const { hints, offsetOf } of untilFailure(rowsOf(sourceFile.file, sourceFile, signal))) {
      wanted.match(hints, offsetOf, (page, offsetBytes) => {
        finds.sourceFiles[page] = index + 1
        finds.places[page] = offsetBytes / PAGE_BYTES
        leftPages--
        budget.risk(1)
      })
      budget.spend(hints.length / HINT_BYTES, performance.now() - beganMs)
      beganMs = performance.now()
      if (leftPages === 0 || !budget.isLeft) return finds
    }
  }
  return finds
}

/** The pages of a window that lie on one file, in the order of its file. */
function foundOn(
  sourceFile: number,
  { places, sourceFiles }: Finds,
  wanted: Uint32Array,
  { end, first }: { readonly first: number; readonly end: number },
): { readonly pages: Uint32Array; readonly offsets: Float64Array } {
  // Each key has the place above the index, since a sort with a callback is much slower.
  const keys = new Float64Array(end - first)
  let count = 0
  for (let index = first; index < end; index++)
    if (sourceFiles[index] === sourceFile) keys[count++] = (places[index] ?? 0) * WINDOW_PAGES + index - first
  keys.subarray(0, count).sort()
  const found = { pages: new Uint32Array(count), offsets: new Float64Array(count) }
  for (let at = 0; at < count; at++) {
    const index = first + ((keys[at] ?? 0) & (WINDOW_PAGES - 1))
    found.pages[at] = wanted[index] ?? 0
    found.offsets[at] = (places[index] ?? 0) * PAGE_BYTES
  }
  return found
}

/** The source sends the pages of a file that cannot be read. */
async function* untilFailure<Item>(items: AsyncIterable<Item>): AsyncGenerator<Item> {
  try {
    yield* items
  } catch {
    return
  }
}
