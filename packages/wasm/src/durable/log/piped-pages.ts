// The pages of a checkpoint that native threads carry, so that JavaScript sees only their numbers and hashes.

import { fileRefusal, PAGE_BYTES, PIPED_PAGES } from '@dwcp/base/moves'
import type { CarriedRun, PageSink, PageSource, ReceiveRun } from '@dwcp/interface'
import { copyRuns, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'

/** Stands for `pages` parts. It is valid until the next part is asked for. */
export interface PipedPart {
  readonly kind: 'piped'
  /** No page lies beyond this length of the memory. */
  readonly lengthBytes: number
  /** Where the pages are, if that is on this host. */
  readonly local?: { readonly source: PageSource; readonly pages: Uint32Array }
  /** Writes the pages to the sink, or only hashes them if there is none. Call it once. */
  readonly carry: (sink: PageSink | undefined) => AsyncIterable<CarriedRun>
}

/** Says how many pages a reader takes in one piped part, or 0 if it can use no pipe. It is asked when the module has been taken. */
export type PipedPages = () => number

/**
 * The pages of a part that fills a memory, which make 256 MiB. The system is asked for huge pages only well into a part, and small ones
 * cost several times as much.
 */
export const FILLING_PAGES: number = 1 << 16

/** Whether a pipe carries so many bytes on this host. Fewer than those of one part are not worth its threads. */
export const isWorthPiping = (lengthBytes: number): boolean => lengthBytes >= PIPED_PAGES * PAGE_BYTES && pipeBackend().kind === 'native'

export function* pipedParts(source: PageSource, all: Uint32Array, partPages: number = PIPED_PAGES): Generator<PipedPart> {
  for (let first = 0; first < all.length; first += partPages) {
    const pages = all.subarray(first, first + partPages)
    const lengthBytes = ((pages.at(-1) ?? 0) + 1) * PAGE_BYTES
    yield { kind: 'piped', lengthBytes, local: { source, pages }, carry: (sink) => copyRuns(source, sink, { pages }) }
  }
}

/** The part for a run that another node has announced. */
export function receivedPart(lengthBytes: number, receive: ReceiveRun): PipedPart {
  async function* carry(sink: PageSink | undefined): AsyncGenerator<CarriedRun> {
    if (sink === undefined) throw new TypeError('the pages of another node need a sink')
    yield await receive(() => sink)
  }
  return { kind: 'piped', lengthBytes, carry }
}

/** A file that cannot be read is damaged. Only a failed write says that this node's disk is full or broken. */
export const checkpointRefusal = (reason: string): Error => (reason.includes('not be read') ? invalidState(reason) : fileRefusal(reason))
