import type { DeltaStreams } from '@dwcp/native-rdma/delta'
import { checkOptions, withLimits } from '../arguments.js'
import { corrupt } from '../errors.js'
import { readBlock, STREAM_ORDER } from './block.js'
import { DEFAULT_DELTA_LIMITS, type DeltaLimits } from './bounds.js'
import { checkKind, KINDS, MAX_HEAD_BYTES, readEnd, readHead } from './format.js'
import { FrameReader } from './frame-reader.js'

/** The composition of a delta stream. @public */
export interface DeltaSummary {
  /** The length of its base, or 0 if it has none. */
  readonly baseBytes: number
  /** The XXH3-128 of the base in hex, or an empty text if it has none. */
  readonly baseHash: string
  /** The length of the object. */
  readonly targetBytes: number
  readonly wireBytes: number
  readonly blocks: number
  /** The length of the content that is encoded as pages and not in blocks, before and after encoding. */
  readonly pages: { readonly rawBytes: number; readonly packedBytes: number }
  /** The length of each kind of stream over all blocks, before and after compression. */
  readonly streams: Readonly<Record<keyof DeltaStreams, { readonly rawBytes: number; readonly packedBytes: number }>>
}

/**
 * Reads the heads of all frames. It needs no base, decodes nothing, and does not verify that the stream can be decoded.
 *
 * @throws `ERR_HDE_CORRUPT`, `ERR_HDE_LIMIT`, `ERR_HDE_VERSION`.
 * @public
 */
export async function inspectDelta(
  frames: Uint8Array | AsyncIterable<Uint8Array>,
  options: { readonly limits?: Partial<DeltaLimits> } = {},
): Promise<DeltaSummary> {
  checkOptions(options)
  const limits = withLimits(DEFAULT_DELTA_LIMITS, options.limits)
  await using source = new FrameReader(frames, 2 * limits.blockBytes + MAX_HEAD_BYTES)
  const none = (): { rawBytes: number; packedBytes: number } => ({ rawBytes: 0, packedBytes: 0 })
  const streams = {
    literalLengths: none(),
    copyLengths: none(),
    shifts: none(),
    patchGaps: none(),
    patchValues: none(),
    literals: none(),
  }
  await source.magic()
  const { version, baseBytes, baseHash } = readHead(await source.fields())
  let blocks = 0
  let blockBytes = 0
  let packedBytes = 0
  // The loop ends with the source, because each pass reads a frame of it.
  for (;;) {
    const reader = await source.fields()
    const kind = reader.u8()
    if (kind === KINDS.end) {
      const { targetBytes } = readEnd(reader)
      if (!(await source.atEnd())) throw corrupt('bytes follow the end of the stream')
      const pages = { rawBytes: targetBytes - blockBytes, packedBytes }
      const base = { baseBytes, baseHash: Buffer.from(baseHash).toString('hex') }
      return { ...base, targetBytes, wireBytes: source.takenBytes, blocks, pages, streams }
    }
    checkKind(kind, version)
    if (kind !== KINDS.block) {
      packedBytes += reader.rest().length
      continue
    }
    const { place, lengths, packed } = readBlock(reader, baseBytes, limits)
    blocks += 1
    blockBytes += place.lengthBytes
    for (const [index, name] of STREAM_ORDER.entries()) {
      streams[name].rawBytes += lengths[index] ?? 0
      streams[name].packedBytes += packed[index]?.bytes.length ?? 0
    }
  }
}
