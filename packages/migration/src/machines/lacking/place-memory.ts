// The target's side of naming memory. It writes the pages that it seems to have into its QEMU, and tells the source what it has written.
// So nothing that happens to its files afterwards matters.

import { open } from 'node:fs/promises'
import type { PageSink } from '@dwcp/interface'
import { copyRuns, namingSource } from '@dwcp/native-rdma/pipe'
import { HINT_BYTES } from './hints.js'
import { LookingBudget } from './looking-budget.js'
import { bytesOf } from './notes.js'
import { rowsOf, type Shelf } from './shelves.js'
import type { WantedPages } from './wanted-pages.js'

export interface PlacingParts {
  readonly wanted: WantedPages
  readonly shelves: readonly Shelf[]
  readonly sink: PageSink
  readonly key: Uint8Array
  /** The rate at which the link would bring pages instead. */
  readonly bytesPerSecond: number
  readonly signal: AbortSignal
}

/** In the order of their numbers in a reply. */
export const SHELF_KINDS: readonly Shelf['kind'][] = ['disk', 'baseline']
const REPLY_PAGES = 1 << 14

/** Yields a reply for each run of pages that it has placed, for as long as that is quicker than the link. */
export async function* placeMemory(parts: PlacingParts): AsyncGenerator<Uint8Array> {
  const { bytesPerSecond, key, shelves, signal, sink, wanted } = parts
  const budget = new LookingBudget(bytesPerSecond)
  budget.risk(wanted.count)
  let leftPages = wanted.count
  const pays = (): boolean => leftPages > 0 && budget.isLeft
  for (const shelf of shelves) {
    await using file = pays() ? await open(shelf.path).catch(() => undefined) : undefined
    if (file === undefined) continue
    for await (const { hints, offsetOf } of untilFailure(rowsOf(file, shelf, signal))) {
      const found: { readonly pages: number[]; readonly offsets: number[] } = { pages: [], offsets: [] }
      wanted.match(hints, offsetOf, (page, offsetBytes) => {
        found.pages.push(page)
        found.offsets.push(offsetBytes)
      })
      for (let first = 0; first < found.pages.length; first += REPLY_PAGES) {
        const source = namingSource(file.fd, Float64Array.from(found.offsets.slice(first, first + REPLY_PAGES)), key)
        const pages = Uint32Array.from(found.pages.slice(first, first + REPLY_PAGES))
        for await (const run of copyRuns(source, sink, { pages, isUrgent: true, signal })) {
          leftPages -= run.pages.length
          budget.read(run.pages.length)
          budget.save(run.pages.length)
          yield Buffer.concat([Uint8Array.of(SHELF_KINDS.indexOf(shelf.kind)), bytesOf(run.pages), run.hashes])
          if (!pays()) return
        }
      }
      budget.read(hints.length / HINT_BYTES)
      if (!pays()) return
    }
  }
}

/** The source sends the pages of a file that cannot be read. */
async function* untilFailure<Item>(items: AsyncIterable<Item>): AsyncGenerator<Item> {
  try {
    yield* items
  } catch {
    return
  }
}
