import { allocate } from '../addon/allocate.js'
import { corruptDelta, deltaReader } from './delta-reader.js'
import type { DeltaStreams } from './delta-streams.js'

const PATCH_BYTES = 4

/** The JavaScript counterpart of native/delta/delta_apply.cc. It runs on the calling thread. */
export function applyStreamsJs(streams: DeltaStreams, base: Uint8Array, position: number, lengthBytes: number): Uint8Array {
  const target = allocate('a delta', lengthBytes)
  const words = new DataView(target.buffer)
  const literalLengths = deltaReader(streams.literalLengths)
  const copyLengths = deltaReader(streams.copyLengths)
  const shifts = deltaReader(streams.shifts)
  const literals = deltaReader(streams.literals)
  const gaps = deltaReader(streams.patchGaps)
  const values = deltaReader(streams.patchValues)
  let patch = gaps.isAtEnd ? Number.POSITIVE_INFINITY : gaps.varint()
  let shift = 0
  for (let at = 0; at < lengthBytes;) {
    const literal = literalLengths.varint()
    if (literal > lengthBytes - at) throw corruptDelta('literals past their end')
    target.set(literals.take(literal), at)
    at += literal
    if (at === lengthBytes) break
    const length = copyLengths.varint()
    shift += shifts.zigzag()
    if (length === 0 || length > lengthBytes - at) throw corruptDelta('a copy past the end')
    const source = position + at + shift
    if (!Number.isSafeInteger(shift) || source < 0 || source + length > base.length) throw corruptDelta('a copy from outside the base')
    target.set(base.subarray(source, source + length), at)
    const end = at + length
    while (patch < end) {
      if (patch < at) throw corruptDelta('a patch to what is not a copy')
      const isFullPatch = patch + PATCH_BYTES <= end
      if (isFullPatch) words.setUint32(patch, (words.getUint32(patch, true) + values.zigzag()) % 2 ** 32, true)
      else target[patch] = (target[patch] ?? 0) + (values.take(1)[0] ?? 0)
      patch = gaps.isAtEnd ? Number.POSITIVE_INFINITY : patch + (isFullPatch ? PATCH_BYTES : 1) + gaps.varint()
    }
    at = end
  }
  const usedUp = [literalLengths, copyLengths, shifts, literals, values].every(({ isAtEnd }) => isAtEnd)
  if (!usedUp || Number.isFinite(patch)) throw corruptDelta('more than its length needs')
  return target
}
