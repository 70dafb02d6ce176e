import { type ByteReader, ByteWriter } from '@dwcp/base'
import { zstdCompress } from '@dwcp/native-rdma/codec'
import { type DeltaStreams, deltaApply, deltaMatch, deltaReference } from '@dwcp/native-rdma/internal/delta'
import { corrupt, limitExceeded, unlessCorrupt } from '../errors.js'
import type { DeltaKernels } from '../kernels.js'
import { CODECS, checkMethod, NOTHING, type Packed, packStream, REFERRING, unpack } from '../packing.js'
import type { DeltaLimits } from './bounds.js'
import { framedInPieces, HASH_BYTES, KINDS } from './format.js'
import { type Effort, literalLevelOf } from './levels.js'

/** The streams of a block in the order of the wire format. Literals are last, because their reference is derived from the operations. */
export const STREAM_ORDER = ['literalLengths', 'copyLengths', 'shifts', 'patchGaps', 'patchValues', 'literals'] as const

/** The length of a block, and the part of the base (its window) that it may copy from. */
export interface BlockPlace {
  readonly lengthBytes: number
  readonly windowOffset: number
  readonly windowBytes: number
  /** The offset in the window at which the block would start if no content had moved. */
  readonly position: number
}

export interface EncodedBlock {
  /** How many bytes of the object the block has. */
  readonly lengthBytes: number
  /** The parts of the frame, to be sent one after the other. */
  readonly pieces: readonly Uint8Array[]
  readonly wireBytes: number
  readonly hash: Uint8Array
  readonly literalBytes: number
  readonly patchBytes: number
}

export async function encodeBlock(
  kernels: DeltaKernels,
  block: Uint8Array,
  window: Uint8Array,
  place: BlockPlace,
  effort: Effort,
  signal?: AbortSignal,
): Promise<EncodedBlock> {
  const streams = window.length === 0 ? allLiteral(block) : await matchBlock(block, window, place, effort, signal)
  const reference = await buildReference(streams, window, place, effort.referenceBytes)
  const options = { tableLogMax: effort.tableLogMax, ...(signal && { signal }) }
  const searched = literalLevelOf(effort, {
    literalBytes: streams.literals.length,
    referenceBytes: reference.length,
    blockBytes: block.length,
  })
  // A high level takes very long for literals without any pattern, and saves nothing.
  const isWorthIt = searched <= PLAIN_LEVEL || reference.length > 0 || (await isCompressible(streams.literals))
  const literalLevel = isWorthIt ? searched : PLAIN_LEVEL
  const [hash, ...packed] = await Promise.all([
    kernels.hash.xxh3_128Async(block),
    ...STREAM_ORDER.map((name) =>
      name === 'literals'
        ? packStream(streams.literals, reference, literalLevel, { ...options, lent: streams.literals === block })
        : packStream(streams[name], NOTHING, effort.zstdLevel, options),
    ),
  ])
  const head = new ByteWriter().u8(KINDS.block).varint(place.lengthBytes).varint(place.windowOffset)
  head.varint(place.windowBytes).zigzag(place.position)
  for (const [index, name] of STREAM_ORDER.entries()) {
    const { method = 0, bytes = NOTHING } = packed[index] ?? {}
    head.varint(streams[name].length).u8(method).varint(bytes.length)
  }
  const pieces = framedInPieces(head.finish(), [...packed.map(({ bytes }) => bytes), hash])
  return {
    lengthBytes: block.length,
    pieces,
    wireBytes: pieces.reduce((sum, piece) => sum + piece.length, 0),
    hash,
    literalBytes: streams.literals.length,
    patchBytes: streams.patchGaps.length + streams.patchValues.length,
  }
}

async function matchBlock(
  block: Uint8Array,
  window: Uint8Array,
  { position }: BlockPlace,
  effort: Effort,
  signal: AbortSignal | undefined,
): Promise<DeltaStreams> {
  const streams = await deltaMatch(block, window, { position, effort: effort.match, ...(signal && { signal }) })
  return STREAM_ORDER.reduce((sum, name) => sum + streams[name].length, 0) <= maxStreamsBytes(block.length) ? streams : allLiteral(block)
}

/**
 * Builds the reference for the literals: the parts of the window that were not copied. It returns no bytes if the reference would be
 * longer than `mostBytes`. The lengths mostly show this before it is built.
 */
async function buildReference(streams: DeltaStreams, window: Uint8Array, place: BlockPlace, mostBytes: number): Promise<Uint8Array> {
  const literalBytes = streams.literals.length
  if (window.length === 0 || window.length - (place.lengthBytes - literalBytes) > mostBytes) return NOTHING
  const reference = await deltaReference(streams, window, { ...place, literalBytes })
  return reference.length > mostBytes ? NOTHING : reference
}

/** The highest zstd level that is fast for literals without any pattern. */
const PLAIN_LEVEL = 3
const SAMPLE_PIECES = 8
const SAMPLE_PIECE_BYTES = 32 * 1024

/** Tells whether samples at even distances compress. Short literals are not sampled, and the answer is yes. */
async function isCompressible(literals: Uint8Array): Promise<boolean> {
  const step = Math.floor(literals.length / SAMPLE_PIECES)
  if (step <= SAMPLE_PIECE_BYTES) return true
  const pieces = Array.from({ length: SAMPLE_PIECES }, (_, piece) => literals.subarray(piece * step, piece * step + SAMPLE_PIECE_BYTES))
  const sample = Buffer.concat(pieces)
  return (await zstdCompress(sample, { level: 1 })).length < sample.length * 0.98
}

/**
 * Returns the most bytes that the streams of a block may take in a decoder. A block that needs more has hardly anything in common with
 * the base, so it is sent without it.
 */
function maxStreamsBytes(blockBytes: number): number {
  return 2 * blockBytes + 64
}

function allLiteral(block: Uint8Array): DeltaStreams {
  const literalLengths = new ByteWriter().varint(block.length).finish()
  return { literalLengths, copyLengths: NOTHING, shifts: NOTHING, literals: block, patchGaps: NOTHING, patchValues: NOTHING }
}

export interface BlockHead {
  readonly place: BlockPlace
  readonly lengths: readonly number[]
  readonly packed: readonly Packed[]
  readonly hash: Uint8Array
}

/** Reads and checks the head of a block, before memory is allocated by it. The caller has already read the kind of the frame. */
export function readBlock(reader: ByteReader, baseBytes: number, limits: DeltaLimits): BlockHead {
  const place = { lengthBytes: reader.varint(), windowOffset: reader.varint(), windowBytes: reader.varint(), position: reader.zigzag() }
  if (place.lengthBytes === 0) throw corrupt('an empty block')
  if (place.lengthBytes > limits.blockBytes)
    throw limitExceeded('the length of a block', place.lengthBytes, limits.blockBytes, 'raise limits.blockBytes')
  if (place.windowBytes > limits.windowBytes)
    throw limitExceeded('a base window', place.windowBytes, limits.windowBytes, 'raise limits.windowBytes')
  if (place.windowOffset + place.windowBytes > baseBytes) throw corrupt('a window past the end of the base')
  const heads = STREAM_ORDER.map((name) => {
    const head = { lengthBytes: reader.varint(), method: reader.u8(), packedBytes: reader.varint() }
    checkMethod(head.method, name === 'literals')
    return head
  })
  const streamsBytes = heads.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
  if (streamsBytes > maxStreamsBytes(place.lengthBytes))
    throw corrupt(`streams of ${streamsBytes} bytes for a block of ${place.lengthBytes}`)
  const packed = heads.map(({ method, packedBytes }) => ({ method, bytes: reader.take(packedBytes) }))
  const hash = reader.take(HASH_BYTES)
  reader.end()
  return { place, lengths: heads.map(({ lengthBytes }) => lengthBytes), packed, hash }
}

const MISFIT = 'a block whose operations do not fit its length or the base'

/** Decodes and verifies a block. @throws `ERR_HDE_CORRUPT` if the streams or the base differ from those of the encoder. */
export async function decodeBlock(
  kernels: DeltaKernels,
  { place, lengths, packed, hash }: BlockHead,
  window: Uint8Array,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  const plain = (index: number, reference: Uint8Array): Promise<Uint8Array> =>
    unpack(packed[index] ?? { method: CODECS.raw, bytes: NOTHING }, reference, lengths[index] ?? 0)
  const [literalLengths = NOTHING, copyLengths = NOTHING, shifts = NOTHING, patchGaps = NOTHING, patchValues = NOTHING] = await Promise.all(
    [0, 1, 2, 3, 4].map((index) => plain(index, NOTHING)),
  )
  const operations = { literalLengths, copyLengths, shifts }
  const isReferring = packed[5]?.method === REFERRING
  const literalBytes = lengths[5] ?? 0
  const reference = isReferring
    ? await unlessCorrupt(MISFIT, () => deltaReference(operations, window, { ...place, literalBytes }))
    : NOTHING
  const literals = await plain(5, reference)
  const streams: DeltaStreams = { ...operations, literals, patchGaps, patchValues }
  const block = await unlessCorrupt(MISFIT, () => deltaApply(streams, window, { ...place, ...(signal && { signal }) }))
  if (Buffer.compare(await kernels.hash.xxh3_128Async(block), hash) !== 0) {
    throw corrupt('the digest of a block does not match: the block was damaged, or the base differs from that of the encoder')
  }
  return block
}
