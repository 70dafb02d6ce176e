import type { Digest, Encoder, StateChunk } from '@dwcp/interface'
import type { PageImage } from '@dwcp/native-rdma/internal/codec'
import { releaseBody } from '@dwcp/native-rdma/internal/delta'
import type { LiveChoice } from '../choice/live-choice.js'
import { limitExceeded } from '../errors.js'
import type { Kernels } from '../kernels.js'
import { NOTHING } from '../packing.js'
import { type Candidates, chooseBaseImage } from './baseline-choice.js'
import { CallGuard } from './call-guard.js'
import { EncoderCounters, type PageEncoderStats } from './encoder-counters.js'
import { beginFrame, FRAME_KINDS, sealFrame } from './frame.js'
import { beginImage, checkPageNumbers, type LaidOutRegion } from './layout.js'
import { DEFAULT_DECODE_LIMITS } from './limits.js'
import { encodeOpaque } from './opaque-frame.js'
import { PagesEncoder } from './pages-encoder.js'
import { type Profile, withImage } from './profiles.js'
import { writeStart } from './start-frame.js'

export interface EncoderParts {
  readonly kernels: () => Promise<Kernels>
  /** Is called for each chunk, so that background writes can wait while a state is being sent. */
  readonly active: () => void
  readonly profile: () => Profile
  /** Chooses methods by their measured costs. Without it the profile alone decides. */
  readonly costChoice: LiveChoice | undefined
  readonly layout: readonly LaidOutRegion[]
  readonly onFastLink: boolean
  /** Whether the encoder keeps an image of the pages that the other side holds. */
  readonly hasImage: boolean
  /** Finds the baselines that the image may start from. The encoder closes them. */
  readonly candidates: () => Promise<Candidates>
  /** Takes the image over on close, and keeps it as a baseline if `whole` says that every call succeeded. */
  readonly keep: (digest: Digest, image: PageImage | undefined, whole: boolean) => void
}

/**
 * The encoder of this package: an {@link Encoder} with more statistics. The bytes of a chunk are borrowed until the promise
 * settles. If they change meanwhile, either version of a page may be sent, and both sides still agree on which.
 *
 * @public
 */
export interface PageEncoder extends Encoder {
  stats(): PageEncoderStats
}

/** A smaller frame may share its buffer, and is left to the garbage collector. */
const RELEASED_BYTES = 64 * 1024

export class StateEncoder implements PageEncoder {
  readonly #parts: EncoderParts
  readonly #guard = new CallGuard('encoder')
  readonly #counters = new EncoderCounters()
  #baseline: Digest | undefined
  #siblings: readonly Digest[] = []
  #image: PageImage | undefined
  #kernels: Kernels | undefined
  /** The encoders of pages, by the image that they use. */
  readonly #pagesEncoders = new Map<PageImage | undefined, PagesEncoder>()
  /** The buffers that hold one frame and nothing else. */
  readonly #ownBuffers = new WeakSet<ArrayBufferLike>()
  #sequence = 0
  /** Whether pages have gone past the image, which is then no baseline. */
  #hasGaps = false

  constructor(parts: EncoderParts) {
    this.#parts = parts
  }

  /** Copies are of use only without an image, because the image must be compared with the original pages. */
  get takesCopies(): boolean {
    return !this.#parts.hasImage
  }

  get onFastLink(): boolean {
    return this.#parts.onFastLink
  }

  async encode(chunk: StateChunk): Promise<readonly Uint8Array[]> {
    checkChunk(chunk, this.#parts.layout)
    this.#parts.active()
    return this.#guard.run(async () => {
      const kernels = this.#kernels ?? (await this.#parts.kernels())
      this.#kernels = kernels
      this.#guard.throwIfClosed()
      const frames = this.#sequence === 0 ? [await this.#start(kernels, chunk)] : []
      frames.push(...(chunk.kind === 'pages' ? await this.#pages(kernels, chunk) : await this.#other(kernels, chunk)))
      for (const frame of frames) {
        this.#counters.wireBytes += frame.length
        const isOwn = chunk.kind === 'pages' && frame.buffer !== chunk.copy?.buffer.buffer
        if (isOwn && frame.length >= RELEASED_BYTES) this.#ownBuffers.add(frame.buffer)
      }
      return frames
    })
  }

  release(frame: Uint8Array): void {
    if (this.#ownBuffers.delete(frame.buffer)) releaseBody(new Uint8Array(frame.buffer))
  }

  stats(): PageEncoderStats {
    const choice = this.#parts.costChoice?.stats()
    return {
      ...this.#counters.stats(),
      profile: this.#parts.profile().name,
      ...(this.#baseline && { baseline: this.#baseline }),
      ...(this.#siblings.length > 0 && { siblings: this.#siblings }),
      ...(choice && { choice }),
      ...(this.#kernels && { backends: this.#kernels.backends }),
    }
  }

  close(keepAs?: Digest): void {
    const whole = this.#guard.close()
    const image = this.#image
    this.#image = undefined
    for (const encoder of this.#pagesEncoders.values()) encoder.close()
    this.#pagesEncoders.clear()
    if (keepAs !== undefined && !this.#hasGaps) this.#parts.keep(keepAs, image, whole)
    else image?.close()
  }

  async #start(kernels: Kernels, chunk: StateChunk): Promise<Uint8Array> {
    const { hasImage, layout } = this.#parts
    if (hasImage) {
      const { own, all } = await this.#parts.candidates()
      try {
        const baseImage = own ?? (await chooseBaseImage(all, chunk, layout))
        this.#guard.throwIfClosed()
        // The base image is also listed among the others. A page of the image may be overwritten before the
        // page arrives that its old content has moved to; the baseline still has that content.
        const others = own === undefined ? all : []
        this.#baseline = baseImage?.digest
        this.#siblings = others.map(({ digest }) => digest)
        const images = others.map(({ image }) => image)
        this.#image = beginImage(kernels.images, layout, baseImage?.image, images)
      } finally {
        for (const { image } of all) image.close()
      }
    }
    const head = beginFrame(FRAME_KINDS.start, this.#sequence++)
    writeStart(head, { image: hasImage, baseline: this.#baseline, siblings: this.#siblings }, layout)
    return sealFrame(head.finish(), NOTHING, NOTHING, kernels.hash)
  }

  async #pages(kernels: Kernels, chunk: Extract<StateChunk, { kind: 'pages' }>): Promise<readonly Uint8Array[]> {
    const { layout, costChoice } = this.#parts
    const pageBytes = layout[chunk.region]?.pageBytes ?? 1
    const usable = layout[chunk.region]?.image === false ? undefined : this.#image
    const isPassing = chunk.isPassing === true && usable !== undefined
    const image = isPassing ? undefined : usable
    this.#hasGaps ||= isPassing
    const profile = (): Profile => withImage(this.#parts.profile(), image !== undefined)
    const hasBaseline = this.#baseline !== undefined || this.#siblings.length > 0
    const encoder =
      this.#pagesEncoders.get(image) ?? new PagesEncoder({ kernels, profile, image, hasBaseline, counters: this.#counters, costChoice })
    this.#pagesEncoders.set(image, encoder)
    this.#counters.rawBytes += chunk.pages.length * pageBytes
    if (chunk.copy !== undefined) return [await encoder.encodeCopy(chunk.region, chunk.pages, chunk.copy, this.#sequence++)]
    const frames: Uint8Array[] = []
    for (let first = 0; first < chunk.pages.length;) {
      const pages = chunk.pages.subarray(first)
      const list = { region: chunk.region, pageBytes, pages, bytes: chunk.bytes.subarray(first * pageBytes), isPassing }
      const { frame, count } = await encoder.encode(list, this.#sequence++)
      frames.push(frame)
      // The loop ends because each frame takes at least one page.
      first += count
    }
    return frames
  }

  async #other(kernels: Kernels, chunk: Exclude<StateChunk, { kind: 'pages' }>): Promise<readonly Uint8Array[]> {
    if (chunk.kind === 'opaque') {
      this.#counters.rawBytes += chunk.bytes.length
      const frames = await encodeOpaque(kernels, chunk.bytes, this.#parts.profile().levelFull, this.#sequence, ({ method, bytes }) =>
        this.#counters.payload(method, bytes.length),
      )
      this.#sequence += frames.length
      return frames
    }
    if (chunk.kind === 'stopped') this.#parts.costChoice?.lastRound()
    const head = beginFrame(FRAME_KINDS[chunk.kind], this.#sequence++)
    if (chunk.kind === 'round') head.float64(chunk.remainingBytes).float64(chunk.dirtyBytesPerSecond)
    if (chunk.kind === 'final') head.text(chunk.digest)
    return [sealFrame(head.finish(), NOTHING, NOTHING, kernels.hash)]
  }
}

/** Reports a driver that breaks the contract of `StateChunk` on its own machine, instead of by the decoder on another one. */
function checkChunk(chunk: StateChunk, layout: readonly LaidOutRegion[]): void {
  if (chunk.kind === 'opaque' && chunk.bytes.length > DEFAULT_DECODE_LIMITS.chunkBytes) {
    throw limitExceeded('the length of opaque state', chunk.bytes.length, DEFAULT_DECODE_LIMITS.chunkBytes, 'emit it in several chunks')
  }
  if (chunk.kind === 'round' && !(chunk.remainingBytes >= 0 && chunk.dirtyBytesPerSecond >= 0)) {
    throw new RangeError(`a round with ${chunk.remainingBytes} bytes remaining, ${chunk.dirtyBytesPerSecond} dirtied a second`)
  }
  if (chunk.kind !== 'pages') return
  const shape = layout[chunk.region]
  if (shape === undefined) throw new RangeError(`pages of region ${chunk.region}, and there are ${layout.length} regions`)
  const { copy } = chunk
  if (copy === undefined && chunk.bytes.length !== chunk.pages.length * shape.pageBytes) {
    throw new RangeError(`${chunk.bytes.length} bytes for ${chunk.pages.length} pages of ${shape.pageBytes}`)
  }
  if (copy !== undefined && (copy.pageBytes !== shape.pageBytes || copy.held.length !== chunk.pages.length)) {
    throw new RangeError(`a copy of ${copy.held.length} pages of ${copy.pageBytes} bytes for ${chunk.pages.length} of ${shape.pageBytes}`)
  }
  checkPageNumbers(chunk.pages, shape.maxPages)
}
