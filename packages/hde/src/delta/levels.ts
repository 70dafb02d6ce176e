/**
 * - `fast` indexes only a part of the base, takes longer steps where nothing matches, and compresses with zstd level 2. Literals get a
 *   reference only if it is short.
 * - `balanced` compresses with zstd level 3.
 * - `small` indexes the base densely, copies only where this costs less than literals, and compresses with zstd level 19. Literals get the
 *   highest level from 8 to 19 that takes at most 20 ms for each MB of the object, or a tenth of a second for small objects.
 *
 * @public
 */
export type DeltaLevel = 'fast' | 'balanced' | 'small'

export interface Effort {
  readonly match: DeltaLevel
  readonly zstdLevel: number
  /** The longest reference that literals are compressed with. */
  readonly referenceBytes: number
  /** The levels for literals, the highest first. Without them, literals are compressed with `zstdLevel`. */
  readonly literalLevels?: readonly LiteralLevel[]
  /** The binary logarithm of the largest search table of zstd. A small table fits into the cache of a core, which makes it faster. */
  readonly tableLogMax: number
}

interface LiteralLevel {
  readonly level: number
  /** The time for each byte of literals and of their reference. 0 means that the time does not matter. */
  readonly nanosecondsPerByte: number
  /** The longest reference for which this level is used. */
  readonly referenceBytes: number
}

/** The time that compressing literals may take for each byte of the block, and the time that it may always take. */
const NANOSECONDS_PER_BLOCK_BYTE = 20
const ALWAYS_NANOSECONDS = 1e8

// zstd 1.5.4 took 215 to 320 ns a byte at level 19, 190 to 230 at level 16 and 15 to 30 at level 12, for literals of 0.9 to 1.9 MB with
// references of 2.3 to 5.1 MB. It cannot be stopped while it reads a reference. This takes about 150 ms for 1 MiB at levels 19 and 16,
// and about 200 ms for 16 MiB at level 12 or 32 MiB at level 8.
const SMALL_LITERALS: readonly LiteralLevel[] = [
  { level: 19, nanosecondsPerByte: 300, referenceBytes: 1 << 20 },
  { level: 16, nanosecondsPerByte: 200, referenceBytes: 1 << 20 },
  { level: 12, nanosecondsPerByte: 0, referenceBytes: 16 << 20 },
  { level: 8, nanosecondsPerByte: 0, referenceBytes: Number.POSITIVE_INFINITY },
]

// zstd's fast levels index every third position of a reference. With a longer one, a table of 2^16 entries forgets the beginning while it
// reads the rest. For the literals of three releases, level 2 without a reference took 0.98 to 1.02 times the bytes of level 1 with
// references of 2.3 to 10.9 MB, and 0.46 to 0.74 times the time.
const FAST_REFERENCE_BYTES = 256 << 10

export const LEVELS: Readonly<Record<DeltaLevel, Effort>> = {
  fast: { match: 'fast', zstdLevel: 2, referenceBytes: FAST_REFERENCE_BYTES, tableLogMax: 16 },
  balanced: { match: 'balanced', zstdLevel: 3, referenceBytes: Number.POSITIVE_INFINITY, tableLogMax: 18 },
  small: { match: 'small', zstdLevel: 19, referenceBytes: Number.POSITIVE_INFINITY, literalLevels: SMALL_LITERALS, tableLogMax: 22 },
}

/** Chooses the level for literals by lengths alone, so that the same content is encoded in the same way on every machine. */
export function literalLevelOf(
  { zstdLevel, literalLevels = [] }: Effort,
  { literalBytes, referenceBytes, blockBytes }: Readonly<Record<'literalBytes' | 'referenceBytes' | 'blockBytes', number>>,
): number {
  const most = Math.max(ALWAYS_NANOSECONDS, blockBytes * NANOSECONDS_PER_BLOCK_BYTE)
  const fits = (one: LiteralLevel): boolean =>
    referenceBytes <= one.referenceBytes && one.nanosecondsPerByte * (literalBytes + referenceBytes) <= most
  return literalLevels.find(fits)?.level ?? zstdLevel
}

/** The level of a block, and what it was chosen by. @public */
export interface LevelChoice {
  readonly level: DeltaLevel
  /** The expected rate of the link. It is undefined if the rate is not known; then the level is not chosen by it. */
  readonly bytesPerSecond?: number
  /** The predicted time of encoding at this level. */
  readonly encodeMs?: number
  readonly sendMs?: number
}

interface Cost {
  readonly nanosecondsPerByte: number
  /** The bytes on the wire, relative to 'balanced'. */
  readonly wireShare: number
}

/**
 * The costs of each level, from four pairs of releases and one pair of disk images on the machine of benchmarks/results/delta.json.
 * Measurements on this machine correct them.
 */
const COSTS: Readonly<Record<DeltaLevel, Cost>> = {
  fast: { nanosecondsPerByte: 3, wireShare: 1.08 },
  balanced: { nanosecondsPerByte: 4, wireShare: 1 },
  small: { nanosecondsPerByte: 25, wireShare: 0.8 },
}
const LEVEL_NAMES = ['fast', 'balanced', 'small'] as const
/** The expected bytes on the wire for each byte of the object, before anything is measured. New versions of files took this much. */
const WIRE_BYTES_PER_BYTE = 0.05
/** How much the measurement of one block counts for the next prediction, from 0 to 1. */
const WEIGHT = 0.5

/**
 * Chooses the level at which a block is sent soonest. One block is encoded while the one before is sent, so the slower of the two counts.
 * Predictions follow the measured times of the last blocks, which include waiting for a busy processor.
 */
export class LiveLevel {
  #timeFactor = 1
  #wireBytesPerByte = WIRE_BYTES_PER_BYTE

  choose(blockBytes: number, bytesPerSecond: number): LevelChoice {
    const choices = LEVEL_NAMES.map((level): Required<LevelChoice> => {
      const { nanosecondsPerByte, wireShare } = COSTS[level]
      return {
        level,
        bytesPerSecond,
        encodeMs: (blockBytes * nanosecondsPerByte * this.#timeFactor) / 1e6,
        sendMs: (blockBytes * this.#wireBytesPerByte * wireShare * 1000) / bytesPerSecond,
      }
    })
    const endMs = ({ encodeMs, sendMs }: Required<LevelChoice>): number => Math.max(encodeMs, sendMs)
    return choices.reduce((best, next) => (endMs(next) < endMs(best) ? next : best))
  }

  learn(level: DeltaLevel, blockBytes: number, wireBytes: number, encodeMs: number): void {
    const { nanosecondsPerByte, wireShare } = COSTS[level]
    const factor = (encodeMs * 1e6) / (blockBytes * nanosecondsPerByte)
    this.#timeFactor *= (factor / this.#timeFactor) ** WEIGHT
    const share = Math.max(wireBytes, 1) / blockBytes / wireShare
    this.#wireBytesPerByte *= (share / this.#wireBytesPerByte) ** WEIGHT
  }
}
