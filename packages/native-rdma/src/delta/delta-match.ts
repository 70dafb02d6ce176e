import { ByteWriter } from '@dwcp/base'
import { createSeedFinder, isSeed, SEED_BYTES, wordsOf } from './delta-index.js'
import type { DeltaStreams } from './delta-streams.js'
import { bytesOf, equalAfter, equalBefore, type Pair, type Stretch, similarAfter, similarBefore } from './extend-match.js'

// The parameters are those of native/delta/delta_match.cc. This implementation makes a single pass with a single index.
const MIN_MOVED_BYTES = 32
const SKIP_SHIFT = 8
const PATCH_BYTES = 4

/** The JavaScript counterpart of native/delta/delta_match.cc. It runs on the calling thread. */
export function matchStreamsJs(target: Uint8Array, base: Uint8Array, position: number): DeltaStreams {
  const pair = { target: bytesOf(target), base: bytesOf(base) }
  const script = new DeltaWriter(pair)
  const find = createSeedFinder(pair)
  const targetWords = wordsOf(target)
  const baseWords = wordsOf(base)
  let done = 0
  let shift = 0
  let misses = 0
  for (let at = 0; at + SEED_BYTES <= target.length;) {
    const expectedSource = position + at + shift
    const continuesCopy =
      expectedSource >= 0 && expectedSource + SEED_BYTES <= base.length && isSeed(targetWords, at, baseWords, expectedSource)
    const source = continuesCopy ? expectedSource : find(at)
    const found = source === undefined ? undefined : extendMatch(pair, done, at, source)
    if (source === undefined || found === undefined || (found.exactBytes < MIN_MOVED_BYTES && source !== expectedSource)) {
      at += 1 + (misses++ >> SKIP_SHIFT)
      continue
    }
    const begin = at - found.before
    script.copy(begin, source - found.before, found.before + found.after, source - at - position, found.similar)
    shift = source - at - position
    done = at + found.after
    at = done
    misses = 0
  }
  return script.end()
}

interface ExtendedMatch {
  readonly before: number
  readonly after: number
  /** How many equal bytes stand around the seed without a gap. */
  readonly exactBytes: number
  readonly similar: readonly Stretch[]
}

function extendMatch(pair: Pair, done: number, at: number, source: number): ExtendedMatch {
  const { target, base } = pair
  const room = (bytes: number): number => Math.min(target.length - at, base.length - source) - bytes
  let before = equalBefore(pair, at, source, Math.min(at - done, source))
  let after = equalAfter(pair, at, source, room(0))
  const exactBytes = before + after
  const similar: Stretch[] = []
  const more = similarBefore(pair, at - before, source - before, Math.min(at - done, source) - before)
  before += more
  if (more > 0) similar.push({ at: at - before, length: more })
  // The loop ends because each turn consumes at least one byte of the target.
  for (let length = similarAfter(pair, at + after, source + after, room(after)); length > 0;) {
    similar.push({ at: at + after, length })
    after += length
    after += equalAfter(pair, at + after, source + after, room(after))
    length = similarAfter(pair, at + after, source + after, room(after))
  }
  return { before, after, exactBytes, similar }
}

class DeltaWriter {
  readonly #pair: Pair
  readonly #literalLengths: ByteWriter = new ByteWriter()
  readonly #copyLengths: ByteWriter = new ByteWriter()
  readonly #shifts: ByteWriter = new ByteWriter()
  readonly #literals: ByteWriter = new ByteWriter()
  readonly #patchGaps: ByteWriter = new ByteWriter()
  readonly #patchValues: ByteWriter = new ByteWriter()
  #done = 0
  #shift = 0
  #patched = 0

  constructor(pair: Pair) {
    this.#pair = pair
  }

  copy(at: number, source: number, length: number, shift: number, similar: readonly Stretch[]): void {
    this.#literal(at)
    this.#copyLengths.varint(length)
    this.#shifts.zigzag(shift - this.#shift)
    this.#shift = shift
    this.#done = at + length
    for (const stretch of similar) this.#patches(stretch, source - at, at + length)
  }

  end(): DeltaStreams {
    if (this.#done < this.#pair.target.length) this.#literal(this.#pair.target.length)
    return {
      literalLengths: this.#literalLengths.view(),
      copyLengths: this.#copyLengths.view(),
      shifts: this.#shifts.view(),
      literals: this.#literals.view(),
      patchGaps: this.#patchGaps.view(),
      patchValues: this.#patchValues.view(),
    }
  }

  #literal(end: number): void {
    this.#literalLengths.varint(end - this.#done)
    this.#literals.raw(this.#pair.target.subarray(this.#done, end))
  }

  /**
   * Writes patches as differences of little-endian numbers. When code moves, its addresses all change by the same amount, and so the
   * differences repeat even where a carry crosses a byte.
   */
  #patches(stretch: Stretch, toSource: number, copyEnd: number): void {
    const { target, base } = this.#pair
    const end = stretch.at + stretch.length
    for (let at = Math.max(stretch.at, this.#patched); at < end;) {
      const now = target[at] ?? 0
      const old = base[at + toSource] ?? 0
      if (now === old) {
        at += 1
        continue
      }
      this.#patchGaps.varint(at - this.#patched)
      const isFullPatch = at + PATCH_BYTES <= copyEnd
      if (isFullPatch) this.#patchValues.zigzag((target.readInt32LE(at) - base.readInt32LE(at + toSource)) | 0)
      else this.#patchValues.u8(now - old)
      at += isFullPatch ? PATCH_BYTES : 1
      this.#patched = at
    }
  }
}
