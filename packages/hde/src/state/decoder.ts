import { type DecodeLimits, type Decoder, type Digest, DwcpError, type StateChunk } from '@dwcp/interface'
import type { PageImage, PageRegion } from '@dwcp/native-rdma/internal/codec'
import { corrupt, type HdeErrorCode } from '../errors.js'
import type { Kernels } from '../kernels.js'
import { NOTHING } from '../packing.js'
import { readDigest } from '../reader-of.js'
import { CallGuard } from './call-guard.js'
import { FRAME_KINDS, type OpenFrame, openFrame } from './frame.js'
import { beginImage, fitsPageNumbers, fitsRegions, type MemoryOf } from './layout.js'
import { OpaqueJoiner } from './opaque-frame.js'
import { type Destination, PagesDecoder } from './pages-decoder.js'
import { readStart } from './start-frame.js'

export interface DecoderParts {
  readonly kernels: () => Promise<Kernels>
  /** Is called for each frame, so that background writes can wait while a state is being received. */
  readonly active: () => void
  readonly workload: string
  readonly layout: readonly PageRegion[]
  readonly limits: DecodeLimits
  readonly findBaseline: (digest: Digest) => PageImage | undefined
  /** Returns a copy of a baseline, from memory or from the store. The decoder closes it. */
  readonly fetchBaseline: (digest: Digest) => Promise<PageImage | undefined>
  readonly baselines: () => readonly Digest[]
  /** Takes the image over on close, and keeps it as a baseline if `whole` says that every frame was decoded. */
  readonly keep: (digest: Digest, image: PageImage | undefined, whole: boolean) => void
}

/** The content of a frame: a chunk of state, or the numbers of the pages that were written to a memory. @public */
export type AppliedChunk =
  Exclude<StateChunk, { kind: 'pages' }> | { readonly kind: 'applied'; readonly region: number; readonly pages: Uint32Array }

/** The decoder of this package: a {@link Decoder} that can also write pages straight into the workload's memory. @public */
export interface PageDecoder extends Decoder {
  /**
   * Decodes a frame like `decode`, but writes its pages to the memory of their region, each at its page number times the page length.
   * It writes after all of them are verified, and off the calling thread. With the addon this takes half as long as `decode` and a copy.
   *
   * @param memoryOf - Returns the memory of a region, at least `lengthBytes` long. It is called for each frame of pages, so the memory may
   * grow or move between two frames. The memory is borrowed until the promise settles and must not be read before. Its buffer must not be
   * resizable.
   * @throws the errors of `decode`, and then no memory was written to; `RangeError` for a memory that is too short; errors of `memoryOf`.
   */
  apply(frame: Uint8Array, memoryOf: (region: number, lengthBytes: number) => Uint8Array): Promise<readonly AppliedChunk[]>
}

export class StateDecoder implements PageDecoder {
  readonly #parts: DecoderParts
  readonly #guard = new CallGuard('decoder')
  readonly #opaque: OpaqueJoiner
  #image: PageImage | undefined
  #pagesDecoder: PagesDecoder | undefined
  #sequence = 0
  /** Whether pages have come past the image, which is then no baseline. */
  #hasGaps = false

  constructor(parts: DecoderParts) {
    this.#parts = parts
    this.#opaque = new OpaqueJoiner(parts.limits.chunkBytes)
  }

  decode(frame: Uint8Array): Promise<readonly StateChunk[]> {
    return this.#take(frame, undefined)
  }

  view(frame: Uint8Array): Promise<readonly StateChunk[]> {
    return this.#take(frame, 'frame')
  }

  async apply(frame: Uint8Array, memoryOf: MemoryOf): Promise<readonly AppliedChunk[]> {
    const chunks = await this.#take(frame, memoryOf)
    return chunks.map((chunk) => (chunk.kind === 'pages' ? { kind: 'applied', region: chunk.region, pages: chunk.pages } : chunk))
  }

  place(frame: Uint8Array, memoryOf: MemoryOf): Promise<readonly StateChunk[]> {
    return this.#take(frame, memoryOf)
  }

  #take(frame: Uint8Array, memoryOf: Destination): Promise<readonly StateChunk[]> {
    this.#parts.active()
    return this.#guard.run(async () => {
      const kernels = await this.#parts.kernels()
      this.#guard.throwIfClosed()
      const open = openFrame(frame, this.#sequence, this.#parts.limits, kernels.hash)
      if ((open.kind === FRAME_KINDS.start) !== (this.#sequence === 0))
        throw corrupt(`frame ${this.#sequence} has kind ${open.kind}: only the first frame may be a start frame, and it must be one`)
      if (this.#opaque.open && open.kind !== FRAME_KINDS.opaque) throw corrupt('opaque state that ends before its last part')
      const chunks = await this.#decode(open, kernels, memoryOf)
      this.#sequence += 1
      return chunks
    })
  }

  close(keepAs?: Digest): void {
    const whole = this.#guard.close() && !this.#opaque.open
    const image = this.#image
    this.#image = undefined
    this.#pagesDecoder?.close()
    this.#pagesDecoder = undefined
    if (keepAs !== undefined && !this.#hasGaps) this.#parts.keep(keepAs, image, whole)
    else image?.close()
  }

  async #decode(frame: OpenFrame, kernels: Kernels, memoryOf: Destination): Promise<readonly StateChunk[]> {
    switch (frame.kind) {
      case FRAME_KINDS.start:
        await this.#start(frame, kernels)
        return []
      case FRAME_KINDS.pages:
      case FRAME_KINDS.passingPages:
        this.#hasGaps ||= frame.kind === FRAME_KINDS.passingPages
        return this.#pagesDecoder === undefined
          ? []
          : [
              {
                kind: 'pages',
                ...(await this.#pagesDecoder.decode(frame, memoryOf)),
                ...(frame.kind === FRAME_KINDS.passingPages && { isPassing: true }),
              },
            ]
      case FRAME_KINDS.opaque: {
        const bytes = await this.#opaque.add(frame, kernels)
        return bytes === undefined ? [] : [{ kind: 'opaque', bytes }]
      }
      case FRAME_KINDS.round: {
        const remainingBytes = frame.reader.float64()
        const dirtyBytesPerSecond = frame.reader.float64()
        verifyWhole(frame)
        if (!(remainingBytes >= 0 && dirtyBytesPerSecond >= 0)) throw corrupt('a round with a negative or invalid number')
        return [{ kind: 'round', remainingBytes, dirtyBytesPerSecond }]
      }
      case FRAME_KINDS.stopped:
        verifyWhole(frame)
        return [{ kind: 'stopped' }]
      case FRAME_KINDS.final: {
        const digest = readDigest(frame.reader)
        verifyWhole(frame)
        if (digest === undefined) throw corrupt('a final frame without digest')
        return [{ kind: 'final', digest }]
      }
      default:
        throw corrupt(`a frame of the unknown kind ${frame.kind}`)
    }
  }

  async #start(frame: OpenFrame, kernels: Kernels): Promise<void> {
    const { layout, limits } = this.#parts
    const { image, baseline, siblings } = readStart(frame.reader, layout)
    verifyWhole(frame)
    const baseImage = baseline === undefined ? undefined : await this.#parts.fetchBaseline(baseline)
    try {
      this.#guard.throwIfClosed()
      const others = siblings.map((digest) => this.#parts.findBaseline(digest) ?? this.#throwMissing(digest, 'is not here'))
      if (!fitsPageNumbers(layout, others)) throw corrupt('more pages than page numbers can name')
      if (baseline !== undefined && !(baseImage && fitsRegions(baseImage, layout)))
        this.#throwMissing(baseline, baseImage ? 'does not fit the regions' : 'is not here')
      if (image) this.#image = beginImage(kernels.images, layout, baseImage, others)
    } finally {
      baseImage?.close()
    }
    this.#pagesDecoder = new PagesDecoder(kernels, layout, this.#image, limits.chunkBytes)
  }

  #throwMissing(digest: Digest, why: string): never {
    const { workload, baselines } = this.#parts
    const text = `the frames need baseline ${digest} of ${workload}, which ${why}: encode again without \`have\``
    throw new DwcpError<HdeErrorCode>('ERR_HDE_BASELINE_MISSING', text, { details: { digest, workload, held: baselines() } })
  }
}

/** Verifies a frame that has a head and no payload. */
function verifyWhole(frame: OpenFrame): void {
  frame.reader.end()
  frame.verify(frame.reader.offset, NOTHING)
}
