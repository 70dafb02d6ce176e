// The target's side of finding memory in its files. It writes the pages that it seems to have into its QEMU, and tells the source what it
// has written. So nothing that happens to its files afterwards matters.

import { type FileHandle, open } from 'node:fs/promises'
import type { PageSink } from '@dwcp/interface'
import { copyRuns, namingSource } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import { HINT_BYTES } from './hints.js'
import { type PageSourceFile, rowsOf } from './page-source-file.js'
import { releaseRun } from './protocol.js'
import type { PageRun, PlaceReply } from './replies.js'
import { SEARCH_THREADS, SearchBudget } from './search-budget.js'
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

/** How many of the wanted pages are placed at a time. Those of each file are read in the order in which they lie there. */
const WINDOW_PAGES = 1 << 13
const MAX_SOURCE_FILES = 255
/** How many wanted pages one `lacking` reply covers. */
const LISTED_PAGES = 1 << 18

/** Yields the replies with the pages that it lacks, and then those for the pages that it places, for as long as that is quicker than the link. */
export async function* placeMemory(parts: PlacingParts): AsyncGenerator<PlaceReply> {
  const { key, signal, sink } = parts
  const { pages } = parts.wanted
  const sourceFiles: OpenSourceFile[] = []
  await using _files = { [Symbol.asyncDispose]: async () => void (await Promise.all(sourceFiles.map(({ file }) => file.close()))) }
  for (const sourceFile of parts.sourceFiles.slice(0, MAX_SOURCE_FILES)) {
    const file = await open(sourceFile.path).catch(() => undefined)
    if (file !== undefined) sourceFiles.push({ ...sourceFile, file })
  }
  const finds = await find(parts, sourceFiles)
  for (let first = 0; first < pages.length; first += LISTED_PAGES) yield { type: 'lacking', runs: lackingRuns(pages, finds, first) }
  yield { type: 'begun' }
  const budget = new SearchBudget(parts.bytesPerSecond)
  for (let first = 0; first < pages.length && budget.isLeft; first += WINDOW_PAGES) {
    const end = Math.min(first + WINDOW_PAGES, pages.length)
    for (const [index, { file, kind }] of sourceFiles.entries()) {
      const found = foundOn(index + 1, finds, pages, { first, end })
      for await (const run of copyRuns(namingSource(file.fd, found.offsets, key), sink, { pages: found.pages, runsBehind: true, signal })) {
        budget.spend(run.pages.length, (run.stageMs.hash + (run.waitedMs ?? 0)) / SEARCH_THREADS)
        budget.save(run.pages.length)
        yield { type: 'found', origin: kind, pages: run.pages, names: run.hashes }
        releaseRun(run)
      }
    }
  }
}

function* lackingRuns(wanted: Uint32Array, { sourceFiles }: Finds, first: number): Generator<PageRun> {
  const end = Math.min(first + LISTED_PAGES, wanted.length)
  for (let index = first; index < end; index++) {
    if (sourceFiles[index] !== 0) continue
    const firstPage = wanted[index] ?? 0
    while (index + 1 < end && sourceFiles[index + 1] === 0 && wanted[index + 1] === (wanted[index] ?? 0) + 1) index++
    yield { firstPage, count: (wanted[index] ?? 0) + 1 - firstPage }
  }
}

async function find({ bytesPerSecond, signal, wanted }: PlacingParts, sourceFiles: readonly OpenSourceFile[]): Promise<Finds> {
  let leftPages = wanted.pages.length
  const finds = { sourceFiles: new Uint8Array(leftPages), places: new Uint32Array(leftPages) }
  const budget = new SearchBudget(bytesPerSecond)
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
