import { viewOf } from '../reader-of.js'
import { BASELINE_ID_LIMIT_BYTES, baselineIdBytes } from './baseline-id.js'
import type { LoopYield } from './loop-yield.js'
import { baselineMissing, objectTooLong } from './refusal.js'

/** v1 compares an object with its baseline in blocks of this length. */
const BLOCK_BYTES = 4096
/** A range of the object is either copied from the baseline or given in the delta. `add` and `modify` mean the same to a reader. */
const OPERATIONS = { copy: 0, add: 1, modify: 2 } as const
/** The length of an operation: its kind, offset and length. */
const OPERATION_BYTES = 17
/** The length of the number before the bytes that an operation has. */
const DATA_LENGTH_BYTES = 4
/** The length of the zero byte after the id and of the number of operations. */
const HEAD_BYTES = 5
/** Reading an operation takes about as long as copying this many bytes. */
const OPERATION_WORK_BYTES = 256

/** The last object that was sent to the same receiver under the same id. @public */
export interface V1Baseline {
  /** The result of `v1MemoryBaselineId` or `v1DiskBaselineId`. */
  readonly id: string
  readonly bytes: Uint8Array
}

/** The baselines that a delta may use, and the longest object that it may make. */
export interface DeltaBounds {
  readonly baseline: ((id: string) => Uint8Array | undefined) | undefined
  readonly objectBytes: number
}

/** Returns the length of the longest delta for an object of this length. */
export function deltaLimitBytes(objectBytes: number): number {
  const blocks = Math.ceil(objectBytes / BLOCK_BYTES)
  return BASELINE_ID_LIMIT_BYTES + HEAD_BYTES + blocks * (OPERATION_BYTES + DATA_LENGTH_BYTES) + objectBytes
}

/** Makes the same delta as a v1 node, with one operation for each block of `object`. */
export async function makeDelta(object: Uint8Array, { id, bytes: baseline }: V1Baseline, loopYield: LoopYield): Promise<Uint8Array> {
  const idBytes = baselineIdBytes(id)
  const kinds = new Uint8Array(Math.ceil(object.length / BLOCK_BYTES))
  let lengthBytes = idBytes.length + HEAD_BYTES
  for (let block = 0; block < kinds.length; block += 1) {
    const offset = block * BLOCK_BYTES
    const bytes = object.subarray(offset, offset + BLOCK_BYTES)
    const kind = kindOf(bytes, baseline.subarray(offset, offset + bytes.length))
    kinds[block] = kind
    lengthBytes += OPERATION_BYTES + (kind === OPERATIONS.copy ? 0 : DATA_LENGTH_BYTES + bytes.length)
    if (loopYield.isDue(bytes.length)) await loopYield.pause()
  }

  const delta = new Uint8Array(lengthBytes)
  const view = new DataView(delta.buffer)
  delta.set(idBytes)
  view.setUint32(idBytes.length + 1, kinds.length)
  let at = idBytes.length + HEAD_BYTES
  for (const [block, kind] of kinds.entries()) {
    const offset = block * BLOCK_BYTES
    const bytes = object.subarray(offset, offset + BLOCK_BYTES)
    view.setUint8(at, kind)
    view.setBigInt64(at + 1, BigInt(offset))
    view.setBigInt64(at + 9, BigInt(bytes.length))
    at += OPERATION_BYTES
    if (kind === OPERATIONS.copy) continue
    view.setUint32(at, bytes.length)
    delta.set(bytes, at + DATA_LENGTH_BYTES)
    at += DATA_LENGTH_BYTES + bytes.length
    if (loopYield.isDue(bytes.length)) await loopYield.pause()
  }
  return delta
}

/** A delta whose operations have been checked, but not yet against the baseline. */
export interface Delta {
  readonly bytes: Uint8Array
  readonly baselineId: string
  /** The offset of the first operation. */
  readonly start: number
  /** The length of the object that it makes. */
  readonly objectBytes: number
  /** The end of the last range that it copies from the baseline. */
  readonly copiedEnd: number
}

/** Reads a delta. @returns undefined if the bytes are something else. */
export async function readDelta(bytes: Uint8Array, loopYield: LoopYield): Promise<Delta | undefined> {
  const idEnd = bytes.subarray(0, BASELINE_ID_LIMIT_BYTES + 1).indexOf(0)
  const baselineId = idEnd < 1 ? undefined : textOf(bytes.subarray(0, idEnd))
  if (baselineId === undefined || bytes.length < idEnd + HEAD_BYTES) return undefined
  const view = viewOf(bytes)
  const start = idEnd + HEAD_BYTES
  let at = start
  let objectBytes = 0
  let copiedEnd = 0
  for (let left = view.getUint32(idEnd + 1); left > 0; left -= 1) {
    const operation = operationAt(view, at, objectBytes)
    if (operation === undefined) return undefined
    at = operation.nextAt
    objectBytes += operation.lengthBytes
    if (operation.dataAt === undefined) copiedEnd = objectBytes
    if (loopYield.isDue(OPERATION_WORK_BYTES)) await loopYield.pause()
  }
  return at === bytes.length ? { bytes, baselineId, start, objectBytes, copiedEnd } : undefined
}

/** Makes the object. It allocates memory only after it has checked the delta against its baseline and the bounds. */
export async function applyDelta(delta: Delta, bounds: DeltaBounds, loopYield: LoopYield): Promise<Uint8Array> {
  const { baselineId, copiedEnd, objectBytes } = delta
  const baseline = bounds.baseline?.(baselineId)
  if (baseline === undefined) throw baselineMissing(baselineId, 'which is not here')
  if (copiedEnd > baseline.length)
    throw baselineMissing(baselineId, `which has only ${baseline.length} of the ${copiedEnd} bytes that the delta copies from`)
  if (objectBytes > bounds.objectBytes) throw objectTooLong(bounds.objectBytes)

  const object = new Uint8Array(objectBytes)
  const view = viewOf(delta.bytes)
  // The loop ends with the delta, which has nothing after its last operation.
  for (let next = operationAt(view, delta.start, 0); next !== undefined;) {
    const { offset, lengthBytes, dataAt, nextAt } = next
    const [from, at] = dataAt === undefined ? [baseline, offset] : [delta.bytes, dataAt]
    object.set(from.subarray(at, at + lengthBytes), offset)
    if (loopYield.isDue(OPERATION_WORK_BYTES + lengthBytes)) await loopYield.pause()
    next = operationAt(view, nextAt, offset + lengthBytes)
  }
  return object
}

function kindOf(bytes: Uint8Array, old: Uint8Array): number {
  if (old.length === 0) return OPERATIONS.add
  return Buffer.compare(bytes, old) === 0 ? OPERATIONS.copy : OPERATIONS.modify
}

function textOf(bytes: Uint8Array): string | undefined {
  try {
    // A byte order mark belongs to the id like every other character.
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/** Describes one range of the object. */
export interface Operation {
  readonly offset: number
  readonly lengthBytes: number
  /** The offset of its bytes in the delta. If it is undefined, they are in the baseline, at the same offset as in the object. */
  readonly dataAt: number | undefined
  /** The offset of the next operation in the delta. */
  readonly nextAt: number
}

/**
 * Reads the operation at `at`. It must describe the object from `offset` on, where the operation before it ended.
 *
 * @returns undefined for bytes that no v1 node writes: an unknown kind, a gap or an overlap, a start inside a block, an empty range, or
 * incomplete data.
 */
function operationAt(delta: DataView, at: number, offset: number): Operation | undefined {
  if (delta.byteLength - at < OPERATION_BYTES || offset % BLOCK_BYTES !== 0) return undefined
  const kind = delta.getUint8(at)
  const lengthBytes = readInt64(delta, at + 9)
  if (kind > OPERATIONS.modify || readInt64(delta, at + 1) !== offset || lengthBytes < 1) return undefined
  const end = at + OPERATION_BYTES
  if (kind === OPERATIONS.copy) return { offset, lengthBytes, dataAt: undefined, nextAt: end }
  const dataAt = end + DATA_LENGTH_BYTES
  if (lengthBytes > delta.byteLength - dataAt || delta.getUint32(end) !== lengthBytes) return undefined
  return { offset, lengthBytes, dataAt, nextAt: dataAt + lengthBytes }
}

/** Reads an integer. It is exact up to 2^53. Larger ones are rounded, but stay larger than every limit that they are compared with. */
function readInt64(view: DataView, at: number): number {
  return view.getInt32(at) * 0x1_0000_0000 + view.getUint32(at + 4)
}
