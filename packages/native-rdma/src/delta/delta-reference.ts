import { corruptDelta, deltaReader } from './delta-reader.js'
import type { DeltaStreams } from './delta-streams.js'

// These are the parameters of native/delta/delta_copies.h and native/delta/delta_reference.cc, which explain them.
const PIECE_BYTES = 64
const LONG_BYTES = 1 << 20
const BYTES_PER_LITERAL = 16
const SPARE_BYTES = 64 << 10

type Operations = Pick<DeltaStreams, 'literalLengths' | 'copyLengths' | 'shifts'>

/** The JavaScript counterpart of native/delta/delta_reference.cc. It runs on the calling thread. */
export function deltaReferenceJs(
  operations: Operations,
  base: Uint8Array,
  position: number,
  lengthBytes: number,
  literalBytes: number,
): Uint8Array {
  const stretches = uncopiedStretches(copiedPieces(operations, base.length, position, lengthBytes), base)
  const most = literalBytes * BYTES_PER_LITERAL + SPARE_BYTES
  if (lengthOf(stretches) <= most) return Buffer.concat(stretches)
  const ends = stretches.flatMap((stretch) =>
    stretch.length <= LONG_BYTES ? [stretch] : [stretch.subarray(0, LONG_BYTES / 2), stretch.subarray(-LONG_BYTES / 2)],
  )
  return lengthOf(ends) <= most ? Buffer.concat(ends) : new Uint8Array()
}

const lengthOf = (stretches: readonly Uint8Array[]): number => stretches.reduce((sum, { length }) => sum + length, 0)

/** The parts of the base that no copy covers. Neighbouring pieces form one part. */
function uncopiedStretches(copied: Uint8Array, base: Uint8Array): readonly Uint8Array[] {
  const stretches: Uint8Array[] = []
  for (let end = 0, start = copied.indexOf(0); start >= 0; start = copied.indexOf(0, end)) {
    const next = copied.indexOf(1, start)
    end = next < 0 ? copied.length : next
    stretches.push(base.subarray(start * PIECE_BYTES, end * PIECE_BYTES))
  }
  return stretches
}

/** One byte for each piece of the base: 1 if a single copy covers the whole piece, else 0. */
function copiedPieces(operations: Operations, baseBytes: number, position: number, lengthBytes: number): Uint8Array {
  const copied = new Uint8Array(Math.ceil(baseBytes / PIECE_BYTES))
  const literals = deltaReader(operations.literalLengths)
  const copies = deltaReader(operations.copyLengths)
  const changes = deltaReader(operations.shifts)
  let at = 0
  let shift = 0
  while (!copies.isAtEnd) {
    at += literals.varint()
    const length = copies.varint()
    // All copies together are no longer than the target, which also bounds the work here.
    if (length === 0 || at + length > lengthBytes) throw corruptDelta('a copy past the end')
    shift += changes.zigzag()
    const source = position + at + shift
    if (!Number.isSafeInteger(shift) || source < 0 || source + length > baseBytes) throw corruptDelta('a copy from outside the base')
    const first = Math.ceil(source / PIECE_BYTES)
    const end = Math.floor((source + length) / PIECE_BYTES)
    if (first < end) copied.fill(1, first, end)
    at += length
  }
  return copied
}
