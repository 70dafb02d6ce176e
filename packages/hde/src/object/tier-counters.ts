import type { DeltaStats } from '../delta/encoder.js'

/**
 * The ways to encode an object:
 * - `delta`: as the difference to a base.
 * - `chunks`: as the chunks that the decoder lacks.
 * - `dictionary`: compressed with a trained dictionary.
 * - `pages`: as pages, each compared with the same page of a base.
 * - `documents`: as documents, split into columns.
 *
 * @public
 */
export type ObjectTier = 'delta' | 'chunks' | 'dictionary' | 'pages' | 'documents'

/** The statistics of one tier. @public */
export interface TierStats {
  readonly objects: number
  /** The length of the objects. Documents count with their JSON text. */
  readonly rawBytes: number
  readonly wireBytes: number
  /** The number of raw bytes for each byte on the wire. It is 0 before the first. */
  readonly ratio: number
  /** Raw bytes per second of the encoder's working time; 0 before the first. */
  readonly bytesPerSecond: number
}

/** The statistics of an encoder, over all objects so far. @public */
export interface ObjectEncoderStats extends Omit<TierStats, 'objects'> {
  readonly tiers: Readonly<Record<ObjectTier, TierStats>>
  /** Details of the tier `delta`, such as the levels of its blocks. */
  readonly delta: DeltaStats
  /** The same details of the tier `pages`. They cover the bytes of the pages and not their numbers. */
  readonly pages: DeltaStats
}

interface TierCount {
  objects: number
  rawBytes: number
  wireBytes: number
  workMs: number
}

/** Counts the objects, bytes and working time of each tier. */
export class TierCounters {
  readonly #tiers = { delta: emptyCount(), chunks: emptyCount(), dictionary: emptyCount(), pages: emptyCount(), documents: emptyCount() }

  /** Adds raw bytes whose number is known only while they are encoded. */
  add(tier: ObjectTier, rawBytes: number): void {
    this.#tiers[tier].rawBytes += rawBytes
  }

  /** Counts an object and its frames, and passes these on. The time in which the receiver of a frame works is left out. */
  async *count(
    name: ObjectTier,
    frames: AsyncGenerator<Uint8Array, void, undefined>,
    onFrame: () => void,
    rawBytes: number,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const tier = this.#tiers[name]
    tier.objects += 1
    tier.rawBytes += rawBytes
    let sinceMs = performance.now()
    for await (const frame of frames) {
      tier.workMs += performance.now() - sinceMs
      tier.wireBytes += frame.length
      yield frame
      onFrame()
      sinceMs = performance.now()
    }
    tier.workMs += performance.now() - sinceMs
  }

  /** The statistics over all objects. The encoders of `delta` and `pages` count their raw bytes themselves. */
  stats(delta: DeltaStats, pages: DeltaStats): ObjectEncoderStats {
    const counts = this.#tiers
    counts.delta.rawBytes = delta.rawBytes
    counts.pages.rawBytes = pages.rawBytes
    const tiers = {
      delta: tierStats(counts.delta),
      chunks: tierStats(counts.chunks),
      dictionary: tierStats(counts.dictionary),
      pages: tierStats(counts.pages),
      documents: tierStats(counts.documents),
    }
    const sum = (name: keyof TierCount): number => Object.values(counts).reduce((total, count) => total + count[name], 0)
    return { ...ratesOf(sum('rawBytes'), sum('wireBytes'), sum('workMs')), tiers, delta, pages }
  }
}

function emptyCount(): TierCount {
  return { objects: 0, rawBytes: 0, wireBytes: 0, workMs: 0 }
}

function tierStats({ objects, rawBytes, wireBytes, workMs }: TierCount): TierStats {
  return { objects, ...ratesOf(rawBytes, wireBytes, workMs) }
}

function ratesOf(rawBytes: number, wireBytes: number, workMs: number): Omit<TierStats, 'objects'> {
  const ratio = wireBytes === 0 ? 0 : rawBytes / wireBytes
  return { rawBytes, wireBytes, ratio, bytesPerSecond: workMs === 0 ? 0 : (rawBytes * 1000) / workMs }
}
