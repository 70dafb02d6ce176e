import { checkBorrowable, checkInteger, checkOptions } from '../addon/check-arguments.js'
import { corrupt, tooLarge } from '../addon/errors.js'
import { MAX_TABLE_LOG, ZSTD_LEVELS } from './codec-backend.js'
import { chosenCodecs } from './codec-choice.js'

/** Options of {@link zstdCompress}: the level, and content that the decoder already has. @public */
export interface ZstdCompressOptions {
  /** The level, from -131072 (fastest) to 22 (smallest). @defaultValue 3 */
  readonly level?: number
  /** Content that the decoder has too, which the frame may refer to. It is not used where it overlaps the source in memory: pass a copy. */
  readonly prefix?: Uint8Array
  /**
   * Limits the tables that find matches in the prefix to two to the power of this many entries. It counts below level 6 and only with the
   * addon. Tables of 17 fit into a core's own cache. Larger ones find more in a long prefix, but each look-up waits for memory. 16 to 22.
   * @defaultValue 22
   */
  readonly tableLogMax?: number
  /** Aborts the work within milliseconds with the addon. Elsewhere it is checked only before the work begins. */
  readonly signal?: AbortSignal
}

/** Options of {@link zstdDecompress}: a limit for the content, and the prefix that the frame was made with. @public */
export interface ZstdDecompressOptions {
  /** How many bytes the frame may decode to. Nothing above it is allocated. */
  readonly maxBytes: number
  /** The prefix that the frame was made with. A wrong one gives wrong bytes or an error, so verify a digest. */
  readonly prefix?: Uint8Array
}

const MIN_TABLE_LOG = 16
const NO_BYTES = new Uint8Array()

/**
 * Compresses `source` into one Zstandard frame that declares its content size. It runs on the libuv thread pool. Do not change or transfer
 * `source` and `prefix` until the promise settles.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE` where this host cannot encode zstd, or cannot use a prefix; `ERR_NATIVE_OUT_OF_MEMORY`; `signal.reason`.
 *
 * @example
 * ```ts
 * import { zstdCompress, zstdDecompress } from '@dwcp/native-rdma/codec'
 * const frame = await zstdCompress(new TextEncoder().encode('new page'), { prefix: new TextEncoder().encode('old page') })
 * await zstdDecompress(frame, { maxBytes: 4096, prefix: new TextEncoder().encode('old page') })
 * ```
 * @public
 */
export function zstdCompress(source: Uint8Array, options: ZstdCompressOptions = {}): Promise<Uint8Array> {
  checkOptions(options)
  const { level = ZSTD_LEVELS.default, prefix = NO_BYTES, tableLogMax = MAX_TABLE_LOG, signal } = options
  checkBorrowable({ source, prefix })
  checkInteger('level', level, ZSTD_LEVELS.min, ZSTD_LEVELS.max)
  checkInteger('tableLogMax', tableLogMax, MIN_TABLE_LOG, MAX_TABLE_LOG)
  return chosenCodecs().zstd.compress(source, level, prefix, { tableLogMax, signal })
}

/**
 * Gives the content of exactly one Zstandard frame, with or without a declared size. The bytes are borrowed as by {@link zstdCompress}.
 * Without the addon and on a Node without zstd it runs on the calling thread and does not verify the frame's own checksum.
 *
 * @throws `ERR_NATIVE_TOO_LARGE` past `maxBytes`; `ERR_NATIVE_CORRUPT`; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export function zstdDecompress(frame: Uint8Array, options: ZstdDecompressOptions): Promise<Uint8Array> {
  checkOptions(options)
  const { maxBytes, prefix = NO_BYTES } = options
  checkBorrowable({ frame, prefix })
  checkInteger('maxBytes', maxBytes, 0, Number.MAX_SAFE_INTEGER)
  return chosenCodecs().zstd.decompress(frame, maxBytes, prefix)
}

/** Options of {@link lz4Compress}: content that the decoder already has. @public */
export interface Lz4CompressOptions {
  /** Content that the decoder has too, which the block may refer to. Only its last 64 KiB are used. */
  readonly prefix?: Uint8Array
}

/** Options of {@link lz4Decompress}: the content's exact length, and the prefix that the block was made with. @public */
export interface Lz4DecompressOptions {
  /** The exact length of the content. */
  readonly lengthBytes: number
  /** The prefix that the block was made with. A wrong one gives wrong bytes or an error, so verify a digest. */
  readonly prefix?: Uint8Array
}

/** The limit `LZ4_MAX_INPUT_SIZE` of the reference implementation. */
const MAX_BYTES = 0x7e000000
const MAX_PREFIX_BYTES = 64 << 10

/**
 * Compresses `source` into one raw LZ4 block. A block has no frame and no length, so the receiver must know the length. A source may have
 * at most 2,113,929,216 bytes, the limit of the reference implementation. The bytes are borrowed as by `zstdCompress`. Without the
 * addon it runs on the calling thread.
 *
 * @throws `ERR_NATIVE_TOO_LARGE`; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export function lz4Compress(source: Uint8Array, options: Lz4CompressOptions = {}): Promise<Uint8Array> {
  checkOptions(options)
  const { prefix = NO_BYTES } = options
  checkBorrowable({ source, prefix })
  if (source.length > MAX_BYTES) {
    return Promise.reject(tooLarge('one LZ4 block', MAX_BYTES, `the source has ${source.length}; split it`))
  }
  return chosenCodecs().lz4.compress(source, prefix.subarray(-MAX_PREFIX_BYTES))
}

/**
 * Gives the content of a raw LZ4 block, which must have exactly `lengthBytes`. The bytes are borrowed as by `zstdCompress`.
 *
 * @throws `ERR_NATIVE_CORRUPT`; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export function lz4Decompress(block: Uint8Array, options: Lz4DecompressOptions): Promise<Uint8Array> {
  checkOptions(options)
  const { lengthBytes, prefix = NO_BYTES } = options
  checkBorrowable({ block, prefix })
  checkInteger('lengthBytes', lengthBytes, 0, MAX_BYTES)
  // One byte of a block adds at most 255 bytes of content, so a block that claims more is refused before anything is allocated.
  if (lengthBytes / 255 > block.length) {
    return Promise.reject(corrupt('an LZ4 block', `${block.length} bytes cannot hold ${lengthBytes}`))
  }
  return chosenCodecs().lz4.decompress(block, lengthBytes, prefix.subarray(-MAX_PREFIX_BYTES))
}
