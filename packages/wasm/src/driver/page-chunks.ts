import { BATCH_PAGES, BufferPool, PAGE_BYTES, pipeAll } from '@dwcp/base/moves'
import type { LentMemory, PagePipe, StateChunk } from '@dwcp/interface'
import { memorySource } from '@dwcp/native-rdma/internal/pipe'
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

/** Lets a pipe read the pages while the program runs. */
export function chunksByPipe(pipe: PagePipe, memory: LentMemory, tree: PageTree): PageChunks {
  const source = memorySource(memory)
  return async function* (pages) {
    for await (const chunk of pipeAll(pipe, 0, source, pages)) {
      tree.set(0, chunk.pages, chunk.placed)
      yield chunk
    }
  }
}

/** Copies pages in batches, and begins some of them before the reader asks for them. */
async function* copyAhead(
  pages: Uint32Array,
  copy: (batch: Uint32Array) => Promise<Uint8Array>,
): AsyncGenerator<{ readonly batch: Uint32Array; readonly copied: Uint8Array }, void, undefined> {
  const begun: { readonly batch: Uint32Array; readonly copying: Promise<Uint8Array> }[] = []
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
