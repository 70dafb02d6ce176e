import type { LentMemory, StateChunk } from '@dwcp/interface'
import { copyPages } from '@dwcp/native-rdma/memory'
import { BufferPool } from '../buffer-pool.js'
import { BATCH_PAGES, PAGE_BYTES } from '../page-lists.js'
import type { PageTree } from '../page-tree.js'
import type { WorkerThread } from './worker-thread.js'

type PagesChunk = Extract<StateChunk, { kind: 'pages' }>

/**
 * Copies these pages of a program, which may be running, and gives them in chunks. The page tree is updated with each page as it was
 * copied.
 */
export type PageChunks = (pages: Uint32Array) => AsyncIterable<PagesChunk>

/**
 * How many batches are copied ahead of the one that the reader has: enough to keep the copying side busy, and too few to delay the
 * program.
 */
const COPIES_AHEAD = 2
/** How many buffers are kept for further copies: as many as are on their way at the same time on a fast link. */
const SPARE_COPIES = 16
/** The longest head of a frame: that of a batch in which every run has one page. */
const HEAD_BYTES = 64 + 8 * BATCH_PAGES
const CHECK_BYTES = 16
const NOTHING = new Uint8Array(0)

/** Lets the worker copy pages between two slices. Their bytes are lent until the next chunk is asked for. */
export function chunksByWorker(thread: WorkerThread, tree: PageTree, signal: AbortSignal): PageChunks {
  // One buffer more than there are copies in progress: the reader returns its own only when it asks for more.
  const buffers = new BufferPool(BATCH_PAGES * PAGE_BYTES, COPIES_AHEAD + 2)
  const copy = (pages: Uint32Array): Promise<Uint8Array> => {
    const into = buffers.take()
    return thread.call('copy', { pages, into }, { signal, transfer: [into] })
  }
  return async function* (pages) {
    for await (const { batch, copied: bytes } of copyAhead(pages, copy)) {
      tree.update(0, batch, bytes)
      yield { kind: 'pages', region: 0, pages: batch, bytes }
      buffers.giveBack(bytes.buffer)
    }
  }
}

/** Lets native jobs copy pages while the program runs. The buffers come back when their frames have arrived. */
export function chunksByJobs(memory: LentMemory, tree: PageTree, signal: AbortSignal): PageChunks {
  const buffers = new BufferPool(HEAD_BYTES + BATCH_PAGES * PAGE_BYTES + CHECK_BYTES, SPARE_COPIES)
  const copy = async (pages: Uint32Array): Promise<NonNullable<PagesChunk['copy']>> => {
    const buffer = new Uint8Array(buffers.take())
    const options = { pageBytes: PAGE_BYTES, offsetBytes: HEAD_BYTES, signal }
    const { count, ...told } = await copyPages(memory, pages, buffer, options)
    const release = (): void => buffers.giveBack(buffer.buffer)
    return { ...told, pageBytes: PAGE_BYTES, buffer, offsetBytes: HEAD_BYTES, lengthBytes: count * PAGE_BYTES, release }
  }
  return async function* (pages) {
    for await (const { batch, copied } of copyAhead(pages, copy)) {
      tree.set(0, batch, copied.hashes)
      yield { kind: 'pages', region: 0, pages: batch, bytes: NOTHING, copy: copied }
    }
  }
}

/** Copies pages in batches, and begins some of them before the reader asks for them. */
async function* copyAhead<Copy>(
  pages: Uint32Array,
  copy: (batch: Uint32Array) => Promise<Copy>,
): AsyncGenerator<{ readonly batch: Uint32Array; readonly copied: Copy }, void, undefined> {
  const begun: { readonly batch: Uint32Array; readonly copying: Promise<Copy> }[] = []
  let next = 0
  const begin = (): void => {
    if (next >= pages.length) return
    const batch = pages.slice(next, next + BATCH_PAGES)
    next += batch.length
    const copying = copy(batch)
    // It is awaited in its turn. If the reader stops earlier, nobody needs to know of a failure.
    copying.catch(() => undefined)
    begun.push({ batch, copying })
  }
  for (let i = 0; i <= COPIES_AHEAD; i++) begin()
  for (let first = begun.shift(); first !== undefined; first = begun.shift()) {
    yield { batch: first.batch, copied: await first.copying }
    begin()
  }
}
