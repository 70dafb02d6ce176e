import type { Digest } from './identity.js'
import type { BaselineImage } from './page-pipe.js'
import type { LinkId } from './rate.js'
import type { LentMemory, Region, StateChunk } from './workload.js'

/** The most memory that a decoder allocates, whatever a frame claims. */
export interface DecodeLimits {
  /** The longest frame, in bytes. */
  readonly frameBytes: number
  /** The most bytes that the chunks of one frame may have together. */
  readonly chunkBytes: number
}

/** How much state was encoded, and how. */
export interface EncoderStats {
  /** The bytes of state that were given to the encoder. */
  readonly rawBytes: number
  /** The bytes of all encoded frames. */
  readonly wireBytes: number
  /** The number of pages, by how each was encoded. */
  readonly pages: Readonly<Record<'zero' | 'unchanged' | 'duplicate' | 'delta' | 'full', number>>
  /** The encoded payload bytes by codec. `delta` stands for page deltas. */
  readonly payloadBytes: Readonly<Record<'raw' | 'lz4' | 'zstd' | 'delta', number>>
}

/** Encodes state into frames, which have to be decoded in the same order. Wait for each call before the next. */
export interface Encoder {
  /** Whether it accepts chunks whose pages come as a copy (`StateChunk`). A frame may then lie in the copy's buffer. @defaultValue false */
  readonly takesCopies?: boolean
  /** Whether its link is so fast that a workload which comes back should be sent as changes of its former memory. @defaultValue false */
  readonly onFastLink?: boolean
  /** @returns the frames. None is longer than `DecodeLimits.frameBytes` of the default limits. */
  encode(chunk: StateChunk): Promise<readonly Uint8Array[]>
  /** Frees a frame that nobody reads any more, sooner than the garbage collector would. It must not lie in the buffer of a copy. */
  release?(frame: Uint8Array): void
  stats(): EncoderStats
  /** Frees the encoder's memory. With `keepAs`, the state that it has encoded is kept as a baseline under that digest. */
  close(keepAs?: Digest): void
}

/** Decodes frames into state, in the order in which they were encoded. Wait for each call before the next. */
export interface Decoder {
  /** Throws `ERR_HDE_*`, after which the decoder cannot be used any more. After `ERR_HDE_BASELINE_MISSING`, start again without `have`. */
  decode(frame: Uint8Array): Promise<readonly StateChunk[]>
  /** Does the same as `decode`, but leaves pages that were sent raw where they are: their bytes are a part of the frame. */
  view?(frame: Uint8Array): Promise<readonly StateChunk[]>
  /**
   * Does the same as `decode`, but writes verified pages to the memory of their region. Their chunk then comes with `placed`.
   *
   * @param memoryOf - Returns at least `lengthBytes` of the memory of a region, or undefined if the chunk should hold the pages.
   */
  place?(
    frame: Uint8Array,
    memoryOf: (region: number, lengthBytes: number) => Promise<LentMemory | undefined>,
  ): Promise<readonly StateChunk[]>
  /** Does the same as {@link Encoder.close}. */
  close(keepAs?: Digest): void
}

/** Encodes the state of workloads. `@dwcp/hde` implements it, and migrations use it. The frames are opaque to its users. */
export interface StateCodec {
  /** The baselines that this node has for `workload`, newest first. A target names them to the source. */
  baselines(workload: string): readonly Digest[]
  /** Creates an encoder. `have` lists the baselines that the receiver has named. */
  encoder(options: {
    readonly workload: string
    readonly regions: readonly Region[]
    readonly link?: LinkId
    readonly have?: readonly Digest[]
    /** Whether both sides keep an image on any link, since the state is to become a baseline. @defaultValue false */
    readonly keepsImage?: boolean
  }): Encoder
  decoder(options: { readonly workload: string; readonly regions: readonly Region[]; readonly limits?: DecodeLimits }): Decoder
  /** Hands the newest baseline of this workload that fits the regions to a pipe. The caller closes it. Only a store still has it then. */
  takeBaseline?(options: { readonly workload: string; readonly regions: readonly Region[] }): Promise<BaselineImage | undefined>
  /**
   * Lets `fill` write to an empty image, and keeps that as a baseline which only this node has. It does nothing if `lengthBytes` of content
   * are more than can be kept, or than is worth keeping for this link. `link` is undefined within one host.
   */
  makeBaseline?(
    options: {
      readonly workload: string
      readonly regions: readonly Region[]
      readonly link: LinkId | undefined
      readonly lengthBytes: number
    },
    fill: (image: BaselineImage) => Promise<void>,
  ): Promise<void>
}
