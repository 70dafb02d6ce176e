import type { PageCopy } from '@dwcp/interface'
import type { PageBatch, PageImage, TakenPages } from '@dwcp/native-rdma/internal/codec'
import type { LiveChoice } from '../choice/live-choice.js'
import type { Kernels } from '../kernels.js'
import { CODECS, PAGE_DELTA } from '../packing.js'
import { copiedPages } from './copied-pages.js'
import type { EncoderCounters } from './encoder-counters.js'
import { beginFrame, FRAME_KINDS, HASH_BYTES, sealInPlace } from './frame.js'
import { BATCH_BYTES, IMAGE_BATCH_BYTES, LISTED_BYTES, LISTED_PAGES } from './limits.js'
import { OUTCOMES, type PagesHead, writePagesHead } from './pages-frame.js'
import { type ChangedPages, PayloadChoice } from './payload-choice.js'
import type { Profile } from './profiles.js'

const NO_PAGES = new Uint32Array(0)

/** Changed pages of one region, in the workload's own memory. */
export interface PageList {
  readonly region: number
  readonly pageBytes: number
  readonly pages: Uint32Array
  /** The content of the pages, one after the other. */
  readonly bytes: Uint8Array
  /** Whether the other side must keep the pages out of its image, as this one does. */
  readonly isPassing?: boolean
}

export interface PagesEncoderParts {
  readonly kernels: Kernels
  readonly profile: () => Profile
  /** The pages that the other side holds, if both sides keep track of them. */
  readonly image: PageImage | undefined
  /** Whether the image has begun with content, of a baseline or of siblings. */
  readonly hasBaseline: boolean
  readonly counters: EncoderCounters
  readonly costChoice: LiveChoice | undefined
}

/** Turns lists of pages into frames, in jobs off this thread. The constants of limits.ts bound the pages of a frame. */
export class PagesEncoder {
  readonly #parts: PagesEncoderParts
  readonly #batch: PageBatch
  readonly #choice: PayloadChoice

  constructor(parts: PagesEncoderParts) {
    this.#parts = parts
    this.#batch = parts.kernels.images.batch(parts.image)
    this.#choice = new PayloadChoice(parts.costChoice)
  }

  /** Encodes the first of these pages as one frame. @returns the frame, and how many pages are in it. */
  async encode(list: PageList, sequence: number): Promise<{ readonly frame: Uint8Array; readonly count: number }> {
    const { region, pageBytes } = list
    const { costChoice, image } = this.#parts
    const profile = this.#parts.profile()
    const startedMs = costChoice?.clock.monotonicMs() ?? 0
    const listed = Math.max(1, Math.min(LISTED_PAGES, LISTED_BYTES / pageBytes))
    const pages = list.pages.slice(0, listed)
    const { zeros, duplicates, delta } = profile
    const changedPages = Math.max(1, (image || list.isPassing ? IMAGE_BATCH_BYTES : BATCH_BYTES) / pageBytes)
    const bytes = list.bytes.subarray(0, pages.length * pageBytes)
    const taken = await this.#batch.take({ region, pageBytes, pages, bytes }, { zeros, duplicates, delta, changedPages })
    const sharedMs = (costChoice?.clock.monotonicMs() ?? 0) - startedMs
    const frame = await this.#pack(profile, this.#batch, list, pages.subarray(0, taken.taken), { ...taken, sharedMs }, sequence)
    return { frame, count: taken.taken }
  }

  /** Encodes all of these pages as one frame. If they are sent raw, the frame is a part of the copy's buffer. */
  async encodeCopy(region: number, pages: Uint32Array, copy: PageCopy, sequence: number): Promise<Uint8Array> {
    const { pageBytes, hashes, held, lengthBytes } = copy
    const outcomes = held.map((isHeld) => (isHeld === 0 ? OUTCOMES.zero : OUTCOMES.full))
    const taken = { outcomes, hashes, references: NO_PAGES, sources: 0, changed: lengthBytes / pageBytes, sharedMs: 0 }
    return this.#pack(this.#parts.profile(), copiedPages(copy), { region, pageBytes }, pages, taken, sequence)
  }

  close(): void {
    this.#batch.close()
  }

  async #pack(
    profile: Profile,
    batch: ChangedPages['batch'],
    { isPassing, region, pageBytes }: Omit<PageList, 'bytes' | 'pages'>,
    pages: Uint32Array,
    taken: Omit<TakenPages, 'taken'> & { readonly sharedMs: number },
    sequence: number,
  ): Promise<Uint8Array> {
    const { counters, kernels } = this.#parts
    const { outcomes, references, hashes, changed, sharedMs } = taken
    const hasDeltas = outcomes.includes(OUTCOMES.delta)
    const hasImage = hasDeltas || taken.sources > 0
    const hasFormer = hasDeltas || (taken.sources > 0 && this.#parts.hasBaseline)
    const kind = isPassing ? FRAME_KINDS.passingPages : FRAME_KINDS.pages
    const headOf = (method: number): PagesHead => ({ region, pages, outcomes, references, method, sources: NO_PAGES })
    // The final head may differ from this one, and still fits: `pack` leaves more room for sources, and a head for raw pages is no longer.
    const spareBytes = (method: number): number => headBytes(headOf(method), kind, sequence).length + HASH_BYTES
    const packed = await this.#choice.pack(
      profile,
      { batch, pageBytes, count: changed, hasImage, hasFormer, isPassing, sharedMs },
      spareBytes,
    )
    const { method, sources, bytes, payloadOffset, payloadBytes } = packed
    const final = method === PAGE_DELTA ? { ...headOf(method), sources } : withoutDeltas(headOf(method))
    const written = headBytes(final, kind, sequence)
    counters.outcomes(final.outcomes)
    counters.payload(changed === 0 ? CODECS.raw : method, payloadBytes)
    const frame = bytes.subarray(payloadOffset - written.length, payloadOffset + payloadBytes + HASH_BYTES)
    frame.set(written)
    return sealInPlace(frame, written.length, hashes, kernels.hash)
  }
}

/** Lists pages that were to be sent as deltas as full ones, for a payload that was packed without their old content. */
function withoutDeltas(head: PagesHead): PagesHead {
  return { ...head, outcomes: head.outcomes.map((outcome) => (outcome === OUTCOMES.delta ? OUTCOMES.full : outcome)) }
}

function headBytes(head: PagesHead, kind: number, sequence: number): Uint8Array {
  const writer = beginFrame(kind, sequence)
  writePagesHead(writer, head)
  return writer.finish()
}
