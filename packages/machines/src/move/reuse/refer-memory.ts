// In the first round of a move to a replica, the pipe refers to the pages that lie on the disks. The target reads them from its own copy,
// and says after that round which of them it has missed.

import { randomBytes } from 'node:crypto'
import { protocolError } from '@dwcp/base/moves'
import type { ExportTarget, PagePipe, PageSource, StateChunk } from '@dwcp/interface'
import { copyRuns, type DiskIndex, openDiskIndex, openReferredPages, type ReferredPages } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import { addRows, type DiskPlaces } from './disk-places.js'
import { encodeMessage, type MessageOf, REFER_KEY_BYTES } from './messages.js'
import type { MainMemory } from './name-memory.js'
import { invalid } from './protocol.js'
import { encodeMissedCounts, encodeMissedPages, parseMissedCounts, parseMissedPages } from './replies.js'
import { pageRateOf } from './search-budget.js'

interface ReferringParts extends MainMemory {
  readonly target: ExportTarget
  readonly pipe: PagePipe
}

/** One reply lists at most so many missed pages. */
const REPLIED_PAGES = 1 << 16
/** References to a slower disk are given up on any link. The lanes hold many references, and working them off would seem to be a stall. */
const SLOWEST_DISK_BYTES_PER_SECOND = 40e6
/** How far the disks may fall behind the link, so that one slow read does not end the references. */
const LONGEST_WAIT_MS = 1_000

/** The source's side of references: it makes the pipe send the place of each page that lies on the disks. */
export class ReferringMemory implements Disposable {
  /** How many references the target has found. It is known after `settle`. */
  foundPages = 0
  readonly #parts: ReferringParts
  /** The index of the disks' pages, which is present until the references end. */
  #index: DiskIndex | undefined

  private constructor(parts: ReferringParts) {
    this.#parts = parts
  }

  /** Returns undefined if the system forbids reading another process, since a page that is missed could then not be sent. */
  static async open(parts: ReferringParts, signal: AbortSignal): Promise<ReferringMemory | undefined> {
    try {
      for await (const _ of copyRuns(parts.memory, undefined, { pages: Uint32Array.of(parts.block.firstPage), threads: 1, signal }));
      return new ReferringMemory(parts)
    } catch {
      signal.throwIfAborted()
      return undefined
    }
  }

  /** The pipe through which QEMU's stream is to be sent. */
  get pipe(): PagePipe {
    const { pipe } = this.#parts
    return {
      threads: pipe.threads,
      send: (region, source, options) => pipe.send(region, this.#index?.referring(source) ?? source, options),
    }
  }

  /** Yields the message that makes the target take references. */
  async *begin({ hints, rows }: DiskPlaces): AsyncGenerator<StateChunk> {
    const { block, pipe, target } = this.#parts
    const key = randomBytes(REFER_KEY_BYTES)
    yield encodeMessage({ type: 'refer', key, bytesPerSecond: pageRateOf(target), threads: pipe.threads, rows })
    this.#index = await openDiskIndex(hints, { key, firstPage: block.firstPage, endPage: block.firstPage + block.pages })
  }

  /**
   * Ends the references, and yields the pages that the target has missed. QEMU's stream must not be read meanwhile. It has last given each
   * of them with content, and gives it again if it has changed since, so they can be read while the guest runs.
   */
  async *settle(send: (memory: PageSource, pages: Uint32Array) => Promise<PagesChunk>): AsyncGenerator<StateChunk> {
    if (this.#index === undefined) return
    this[Symbol.dispose]()
    const { block, memory, target } = this.#parts
    yield encodeMessage({ type: 'missed' })
    const { foundPages, missedPages } = parseMissedCounts(await target.reply())
    this.foundPages = foundPages
    for (let left = missedPages, next = block.firstPage; left > 0;) {
      let pages = parseMissedPages(await target.reply())
      const end = (pages.at(-1) ?? Number.POSITIVE_INFINITY) + 1
      if (end > block.firstPage + block.pages || pages.some((page, at, all) => page <= (all[at - 1] ?? next - 1)))
        throw protocolError('the pages that the target has missed are out of order, or lie outside of the memory')
      next = end
      left -= pages.length
      while (pages.length > 0) {
        const chunk = await send(memory, pages)
        pages = pages.subarray(chunk.pages.length)
        yield chunk
      }
    }
  }

  [Symbol.dispose](): void {
    this.#index?.[Symbol.dispose]()
    this.#index = undefined
  }
}

/** The target's side of references: it acts on the message `refer`. @param disks - The files of the machine's disks. */
export async function takeReferences(message: MessageOf<'refer'>, disks: readonly string[], memoryBytes: number): Promise<ReferredPages> {
  const { bytesPerSecond, key, rows, threads } = message
  if (!(bytesPerSecond > 0) || rows.some(({ disk }) => disk >= disks.length)) throw invalid('its references do not fit its disks')
  const pageWaitMs = (threads * PAGE_BYTES * 1000) / Math.max(bytesPerSecond, SLOWEST_DISK_BYTES_PER_SECOND)
  const referred = openReferredPages(Math.ceil(memoryBytes / PAGE_BYTES), { key, pageWaitMs, longestWaitMs: threads * LONGEST_WAIT_MS })
  try {
    await addRows(referred, disks, rows)
    return referred
  } catch (error) {
    referred[Symbol.dispose]()
    throw error
  }
}

/** Acts on the message `missed`, and yields its replies. */
export function* tellMissed(referred: ReferredPages): Generator<Uint8Array> {
  const pages = referred.end()
  yield encodeMissedCounts({ foundPages: referred.foundPages, missedPages: pages.length })
  for (let first = 0; first < pages.length; first += REPLIED_PAGES) yield encodeMissedPages(pages.subarray(first, first + REPLIED_PAGES))
}
