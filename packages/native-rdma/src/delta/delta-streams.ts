/**
 * A target encoded as operations on a base, with one stream for each kind of value. Numbers are LEB128 varints; signed ones are zigzag
 * encoded. Each operation is a number of literals followed by a copy from the base. The last one may end after its literals. @public
 */
export interface DeltaStreams {
  readonly literalLengths: Uint8Array
  readonly copyLengths: Uint8Array
  /**
   * For each copy, the change of its shift since the previous copy. The shift is the distance from where the bytes would lie if nothing had
   * moved. Signed.
   */
  readonly shifts: Uint8Array
  readonly literals: Uint8Array
  /** The distance in the target from the end of each patch to the next one, with literals included. */
  readonly patchGaps: Uint8Array
  /**
   * The signed difference that is added to 4 copied bytes as one little-endian number. In the last 3 bytes of a copy it is one plain byte
   * for one byte.
   */
  readonly patchValues: Uint8Array
}

const NOTHING = new Uint8Array()
export const NO_STREAMS: DeltaStreams = {
  literalLengths: NOTHING,
  copyLengths: NOTHING,
  shifts: NOTHING,
  patchGaps: NOTHING,
  patchValues: NOTHING,
  literals: NOTHING,
}

/** The order in which native/delta/delta_script.h stores the streams after their lengths. */
export const STREAM_NAMES = ['literalLengths', 'copyLengths', 'shifts', 'patchGaps', 'patchValues', 'literals'] as const
const HEADER_BYTES = STREAM_NAMES.length * 8

export function splitStreams(script: Uint8Array): DeltaStreams {
  const view = new DataView(script.buffer, script.byteOffset, script.length)
  let at = HEADER_BYTES
  const next = (index: number): Uint8Array => {
    const start = at
    at += Number(view.getBigUint64(8 * index, true))
    return script.subarray(start, at)
  }
  return {
    literalLengths: next(0),
    copyLengths: next(1),
    shifts: next(2),
    patchGaps: next(3),
    patchValues: next(4),
    literals: next(5),
  }
}

export function joinStreams(streams: DeltaStreams): Uint8Array {
  const parts = STREAM_NAMES.map((name) => streams[name])
  const script = new Uint8Array(parts.reduce((sum, part) => sum + part.length, HEADER_BYTES))
  const view = new DataView(script.buffer)
  let at = HEADER_BYTES
  for (const [index, part] of parts.entries()) {
    view.setBigUint64(8 * index, BigInt(part.length), true)
    script.set(part, at)
    at += part.length
  }
  return script
}
