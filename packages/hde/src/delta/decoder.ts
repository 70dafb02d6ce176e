import type { ByteReader } from '@dwcp/base'
import { checkFunction } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { HashStream } from '@dwcp/native-rdma/hash'
import { checkBase, checkBaselines, checkOptions, withLimits } from '../arguments.js'
import { corrupt, type HdeErrorCode } from '../errors.js'
import { type DeltaKernels, deltaKernelsOnce } from '../kernels.js'
import { type BaselineSource, baseHashOf, bytesBase, type DeltaBase, readOver } from './base.js'
import { decodeBlock, readBlock } from './block.js'
import { DEFAULT_DELTA_LIMITS, type DeltaLimits } from './bounds.js'
import { checkKind, KINDS, MAX_HEAD_BYTES, readEnd, readHead, type StreamHead } from './format.js'
import { FrameReader } from './frame-reader.js'
import { readSegment, SegmentDecoder } from './page-decoder.js'

/** The base of a stream, and how its decoding is followed. @public */
export interface DeltaDecodeOptions {
  /** The base that the encoder was given. @defaultValue the baseline that the stream names, from `baselines` */
  readonly base?: DeltaBase
  readonly signal?: AbortSignal
  /** Is called after each block. `targetBytes` is the length of the object, if the encoder knew it at the start. */
  readonly onProgress?: (progress: { readonly rawBytes: number; readonly targetBytes: number | undefined }) => void
}

/** Decodes delta streams. @public */
export interface DeltaDecoder {
  /**
   * Yields the object in parts, each verified. The object is complete only when the generator ends without an error.
   *
   * @throws `ERR_HDE_BASELINE_MISSING`, before any part, if the base is not the encoder's, or if the store does not have the one that the
   * stream names (`details.baseline`). Then have the object encoded without a base. `ERR_HDE_CORRUPT`, `ERR_HDE_LIMIT`, `ERR_HDE_VERSION`.
   */
  decode(frames: Uint8Array | AsyncIterable<Uint8Array>, options?: DeltaDecodeOptions): AsyncGenerator<Uint8Array, void, undefined>
}

/** The limits of a delta decoder, and where it finds baselines. @public */
export interface DeltaDecoderOptions {
  /** Replaces some of the limits. @defaultValue {@link DEFAULT_DELTA_LIMITS} */
  readonly limits?: Partial<DeltaLimits>
  /** The source of the baselines that streams name. @defaultValue none */
  readonly baselines?: BaselineSource
}

/** Creates a decoder for the streams of `createDeltaEncoder`. The frames may be cut into any pieces. @public */
export function createDeltaDecoder(options: DeltaDecoderOptions = {}): DeltaDecoder {
  checkOptions(options, { baselines: checkBaselines })
  const limits = withLimits(DEFAULT_DELTA_LIMITS, options.limits)
  return {
    async *decode(frames, wanted = {}) {
      checkOptions(wanted, { base: checkBase, onProgress: checkFunction })
      const { base: given, signal, onProgress } = wanted
      const kernels = await deltaKernelsOnce()
      await using source = new FrameReader(frames, 2 * limits.blockBytes + MAX_HEAD_BYTES, signal)
      await source.magic()
      const head = readHead(await source.fields())
      await using kept = given === undefined && head.baseline !== undefined ? await options.baselines?.base(head.baseline) : undefined
      const base = given ?? kept ?? bytesBase(new Uint8Array())
      // A base that fits into one window is read only once.
      const fits = base.lengthBytes === head.baseBytes && base.lengthBytes <= limits.windowBytes
      const held = fits ? bytesBase(await base.read(0, base.lengthBytes)) : base
      await requireSameBase(kernels, held, head, signal)
      const checks = kernels.hash.stream()
      using segments = new SegmentDecoder(kernels, held, signal)
      let window: { readonly key: string; readonly bytes: Uint8Array } | undefined
      const blockOf = async (reader: ByteReader): Promise<{ readonly bytes: Uint8Array; readonly hash: Uint8Array }> => {
        const block = readBlock(reader, head.baseBytes, limits)
        const { windowOffset, windowBytes } = block.place
        const key = `${windowOffset} ${windowBytes}`
        if (window?.key !== key) window = { key, bytes: await readOver(held, windowOffset, windowBytes, window?.bytes) }
        return { bytes: await decodeBlock(kernels, block, window.bytes, signal), hash: block.hash }
      }
      let rawBytes = 0
      // The loop ends with the source, because each pass reads a frame of it.
      for (;;) {
        signal?.throwIfAborted()
        const reader = await source.fields()
        const kind = reader.u8()
        if (kind === KINDS.end) return checkEnd(reader, rawBytes, checks, await source.atEnd())
        checkKind(kind, head.version)
        if (kind === KINDS.segment) {
          await segments.begin(readSegment(reader, head.baseBytes, limits.windowBytes))
          continue
        }
        const { bytes, hash } = kind === KINDS.pages ? await segments.decode(reader.rest()) : await blockOf(reader)
        checks.update(hash)
        rawBytes += bytes.length
        yield bytes
        onProgress?.({ rawBytes, targetBytes: head.targetBytes })
      }
    },
  }
}

async function requireSameBase(kernels: DeltaKernels, base: DeltaBase, head: StreamHead, signal: AbortSignal | undefined): Promise<void> {
  const same = base.lengthBytes === head.baseBytes && Buffer.compare(await baseHashOf(kernels.hash, base, signal), head.baseHash) === 0
  if (same) return
  const { baseBytes, baseHash, baseline } = head
  const wanted = `${baseBytes} bytes with XXH3-128 ${Buffer.from(baseHash).toString('hex') || 'of nothing'}`
  const named = baseline === undefined ? '' : ` (baseline ${baseline})`
  throw new DwcpError<HdeErrorCode>('ERR_HDE_BASELINE_MISSING', `the stream needs a base of ${wanted}${named}, which is not here`, {
    details: { baseBytes, givenBytes: base.lengthBytes, ...(baseline === undefined ? {} : { baseline }) },
  })
}

function checkEnd(reader: ByteReader, rawBytes: number, checks: HashStream, nothingFollows: boolean): void {
  const { targetBytes, hash } = readEnd(reader)
  if (targetBytes !== rawBytes || Buffer.compare(checks.digest(), hash) !== 0) throw corrupt('the object is not the one that was encoded')
  if (!nothingFollows) throw corrupt('bytes follow the end of the stream')
}
