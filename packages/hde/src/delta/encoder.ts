import { isUint8Array } from 'node:util/types'
import { checkBoolean, checkFunction, checkString } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import { releaseBody } from '@dwcp/native-rdma/internal/delta'
import { checkBase, checkBaselines, checkLength, checkOptions, checkSource } from '../arguments.js'
import { type DeltaKernels, deltaKernelsOnce } from '../kernels.js'
import { type BaselineSource, baseHashOf, bytesBase, type DeltaBase, readOver } from './base.js'
import { type BlockPlace, type EncodedBlock, encodeBlock } from './block.js'
import { blocksOf, isStream } from './blocks.js'
import { BLOCK_BYTES, SHORT_BLOCK_BYTES, WINDOW_BYTES } from './bounds.js'
import { MAGIC, VERSIONS, writeEnd, writeHead } from './format.js'
import { type DeltaLevel, LEVELS, type LevelChoice, LiveLevel } from './levels.js'
import { takesFewerBytesAsPages } from './page-choice.js'
import { encodePages } from './page-encoder.js'

/** The statistics of a delta encoder, over all objects so far. @public */
export interface DeltaStats {
  /** The length of all objects. */
  readonly rawBytes: number
  /** The length of all streams. */
  readonly wireBytes: number
  /** How many bytes of the objects were not copied from a base, before compression. */
  readonly literalBytes: number
  /** How many bytes describe the differences between copies and objects, before compression. */
  readonly patchBytes: number
  /** How many of `rawBytes` belong to memory images that were encoded as pages. */
  readonly memoryBytes: number
  /** How many objects were encoded without a base, because their baseline was no longer in the store. */
  readonly missedBaselines: number
  /** How many blocks were encoded at each level. */
  readonly levels: Readonly<Record<DeltaLevel, number>>
  /** The level of the last block, and what it was chosen by. */
  readonly lastChoice?: LevelChoice
}

/** The base of an object, and how its encoding is followed. @public */
export interface DeltaEncodeOptions {
  /** Content that the decoder has too. @defaultValue none */
  readonly base?: DeltaBase
  /**
   * Names an object that both sides have in their stores, as the base. The decoder finds it by this digest. If this side no longer has it,
   * the object is encoded without a base.
   */
  readonly baseline?: Digest
  /** The length of an object that is an iterable, if it is known. The decoder needs it to show progress. */
  readonly lengthBytes?: number
  readonly signal?: AbortSignal
  /**
   * Whether each piece may be used only until the next one is requested. Its memory is then used again, which spares the event loop garbage
   * collections that can take a quarter of its time. Set this if pieces are written to a file as they come, but not if they are kept, as a
   * session does that sends them. Some ways of encoding ignore it. @defaultValue false
   */
  readonly lends?: boolean
  /** Is called after each block. */
  readonly onProgress?: (progress: DeltaStats) => void
}

/** Encodes objects as delta streams. @public */
export interface DeltaEncoder {
  /**
   * Yields the stream that docs/internals/wire/delta.md describes, in pieces. Joined, they make a file. One block is in memory at a time.
   *
   * @throws `signal.reason`; errors of reading the object or the base.
   */
  encode(
    object: Uint8Array | DeltaBase | AsyncIterable<Uint8Array>,
    options?: DeltaEncodeOptions,
  ): AsyncGenerator<Uint8Array, void, undefined>
  stats(): DeltaStats
}

/** How a delta encoder chooses its level, and where it finds baselines. @public */
export interface DeltaEncoderOptions {
  /** The level of all blocks. @defaultValue chosen for each block if `link` returns a rate, otherwise 'balanced' */
  readonly level?: DeltaLevel
  /**
   * Returns the rate that the link to the decoder is expected to give to this traffic, in bytes per second, or undefined or 0 if it is not
   * known. It is called for each block.
   */
  readonly link?: () => number | undefined
  /** The source of the baselines that `DeltaEncodeOptions.baseline` names. @defaultValue none */
  readonly baselines?: BaselineSource
  /**
   * Whether a memory image may be encoded as pages, with an earlier image or that of a similar machine as its base. This is done if a
   * sample takes fewer bytes this way, and never for an iterable. It makes streams of version 2, which decoders of 3.0.0-alpha.0 refuse.
   * @defaultValue false
   */
  readonly memories?: boolean
}

/**
 * Creates an encoder that describes bytes and files of any size by a base that the decoder has. A stream has copies from a window of the
 * base, patches for copies that differ a little, and the remaining bytes, compressed with the replaced parts of the base as a reference.
 *
 * @example
 * ```ts
 * import { bytesBase, createDeltaDecoder, createDeltaEncoder } from '@dwcp/hde'
 * const [older, newer] = [new Uint8Array(100_000).fill(1), new Uint8Array(100_001).fill(1)]
 * const frames = createDeltaEncoder().encode(newer, { base: bytesBase(older) })
 * for await (const part of createDeltaDecoder().decode(frames, { base: bytesBase(older) })) console.log(part.length)
 * ```
 * @public
 */
export function createDeltaEncoder(options: DeltaEncoderOptions = {}): DeltaEncoder {
  checkOptions(options, { link: checkFunction, baselines: checkBaselines, memories: checkBoolean })
  const { level, link, baselines, memories = false } = options
  if (level !== undefined && !Object.hasOwn(LEVELS, level))
    throw new RangeError(`level ${level}: it must be one of ${Object.keys(LEVELS).join(', ')}`)
  const live = new LiveLevel()
  const choose = (blockBytes: number): LevelChoice => {
    const bytesPerSecond = level === undefined ? (link?.() ?? 0) : 0
    return bytesPerSecond > 0 ? live.choose(blockBytes, bytesPerSecond) : { level: level ?? 'balanced' }
  }
  const levels = { fast: 0, balanced: 0, small: 0 }
  let lastChoice: LevelChoice | undefined
  const counts = { rawBytes: 0, wireBytes: 0, literalBytes: 0, patchBytes: 0, memoryBytes: 0, missedBaselines: 0 }
  const stats = (): DeltaStats => ({ ...counts, levels: { ...levels }, ...(lastChoice && { lastChoice }) })
  const encodeBlocks = async function* (
    kernels: DeltaKernels,
    object: DeltaBase | AsyncIterable<Uint8Array>,
    base: DeltaBase,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<EncodedBlock, void, undefined> {
    const blockBytes = level === 'fast' && base.lengthBytes === 0 ? SHORT_BLOCK_BYTES : BLOCK_BYTES
    const windowBytes = Math.min(WINDOW_BYTES, base.lengthBytes)
    let window: { readonly offset: number; readonly bytes: Uint8Array } | undefined
    let offset = 0
    for await (const block of blocksOf(object, blockBytes)) {
      signal?.throwIfAborted()
      const at = windowOffset(base.lengthBytes, offset, block.length)
      if (window?.offset !== at) window = { offset: at, bytes: await readOver(base, at, windowBytes, window?.bytes) }
      const place: BlockPlace = { lengthBytes: block.length, windowOffset: at, windowBytes, position: offset - at }
      const choice = choose(block.length)
      const startedMs = performance.now()
      const encoded = await encodeBlock(kernels, block, window.bytes, place, LEVELS[choice.level], signal)
      live.learn(choice.level, block.length, encoded.wireBytes, performance.now() - startedMs)
      levels[choice.level] += 1
      lastChoice = choice
      offset += block.length
      yield encoded
    }
  }
  return {
    async *encode(object, wanted = {}) {
      checkSource('object', object)
      checkEncodeOptions(wanted)
      const { base: given, baseline, lengthBytes, signal, lends = false, onProgress } = wanted
      if (given !== undefined && baseline !== undefined) throw new TypeError('an object has a base or a baseline, not both')
      await using kept = baseline === undefined ? undefined : await baselines?.base(baseline)
      if (baseline !== undefined && kept === undefined) counts.missedBaselines += 1
      const base = given ?? kept ?? bytesBase(new Uint8Array())
      const kernels = await deltaKernelsOnce()
      const source = isUint8Array(object) ? bytesBase(object) : object
      const targetBytes = isStream(source) ? lengthBytes : source.lengthBytes
      // A base that fits into one window is read only once.
      const held = base.lengthBytes <= WINDOW_BYTES ? bytesBase(await base.read(0, base.lengthBytes)) : base
      const isMemory = memories && !isStream(source) && (await takesFewerBytesAsPages(kernels, source, held, signal))
      const version = isMemory ? VERSIONS.pages : VERSIONS.blocks
      const baseHash = await baseHashOf(kernels.hash, held, signal)
      const head = { version, baseBytes: base.lengthBytes, baseHash, baseline: kept && baseline, targetBytes }
      const begin = Buffer.concat([MAGIC, writeHead(head)])
      counts.wireBytes += begin.length
      yield begin
      const checks = kernels.hash.stream()
      let offset = 0
      const blocks = isMemory
        ? encodePages(kernels, source, held, level ?? 'balanced', signal)
        : encodeBlocks(kernels, source, held, signal)
      for await (const encoded of blocks) {
        checks.update(encoded.hash)
        offset += encoded.lengthBytes
        counts.rawBytes += encoded.lengthBytes
        counts.literalBytes += encoded.literalBytes
        counts.patchBytes += encoded.patchBytes
        counts.wireBytes += encoded.wireBytes
        if (isMemory) counts.memoryBytes += encoded.lengthBytes
        for (const piece of encoded.pieces) {
          yield piece
          if (lends) releaseBody(piece)
        }
        onProgress?.(stats())
      }
      signal?.throwIfAborted()
      const end = writeEnd(offset, checks.digest())
      counts.wireBytes += end.length
      yield end
    },
    stats,
  }
}

/** Places the window around the offset that the block has in the object, because most content does not move far. */
function windowOffset(baseBytes: number, offset: number, blockBytes: number): number {
  const centred = offset + Math.floor((blockBytes - WINDOW_BYTES) / 2)
  return Math.max(0, Math.min(centred, baseBytes - WINDOW_BYTES))
}

/** @throws `TypeError`, `RangeError` */
export function checkEncodeOptions(options: unknown): void {
  checkOptions(options, {
    base: checkBase,
    baseline: checkString,
    lengthBytes: checkLength,
    lends: checkBoolean,
    onProgress: checkFunction,
  })
}
