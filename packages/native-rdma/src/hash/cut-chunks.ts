import { isUint8Array } from 'node:util/types'
import { checkBoolean, checkOneOf } from '@dwcp/base'
import { addonWith, type Backend } from '../addon/addon.js'
import { checkOptions } from '../addon/check-arguments.js'
import { runJob } from '../addon/native-job.js'
import { cutChunksJs } from './chunk-js.js'
import type { ChunkList, ChunkSizes, DigestKind } from './chunk-types.js'

/** Options of {@link cutChunks}: the chunks' sizes and their hash. @public */
export interface CutChunksOptions extends ChunkSizes {
  /** @defaultValue none */
  readonly digest?: DigestKind
  /** Whether the object ends with these bytes. If not, the bytes after the last cut are left for the next call. @defaultValue true */
  readonly isLast?: boolean
  /** Aborts the work within milliseconds. Without the addon it is checked only before the work begins. */
  readonly signal?: AbortSignal
}

const DIGEST_CODES = { none: 0, 'xxh3-128': 1, blake3: 2 } as const
const DIGEST_BYTES = { none: 0, 'xxh3-128': 16, blake3: 32 } as const
const MIN_BYTES = 64
const LEAST_AVERAGE_BYTES = 512
const MOST_AVERAGE_BYTES = 1 << 20
const MOST_BYTES = 16 << 20

/** Which implementation cuts chunks on this host, and why. @public */
export function chunkBackend(): Backend {
  return addonWith('chunk').backend
}

/**
 * Cuts bytes into content-defined chunks after FastCDC (Xia et al. 2016, 2020), with a windowed gear hash, a minimum size whose bytes are
 * skipped, and sizes normalised around the average. Equal content is cut at the same places wherever it stands, by every implementation.
 * The first byte must be the start of a chunk. Do not change the bytes until the promise settles. The work runs on the thread pool with the
 * addon.
 *
 * @throws `RangeError` for sizes outside their range; `ERR_NATIVE_OUT_OF_MEMORY`; `signal.reason`.
 * @example
 * ```ts
 * import { cutChunks } from '@dwcp/native-rdma/chunk'
 * const sizes = { leastBytes: 2048, averageBytes: 8192, mostBytes: 65_536 }
 * const { lengths, digests } = await cutChunks(new Uint8Array(100_000), { ...sizes, digest: 'blake3' })
 * console.log(lengths, digests.length)
 * ```
 * @public
 */
export async function cutChunks(bytes: Uint8Array, options: CutChunksOptions): Promise<ChunkList> {
  checkOptions(options)
  const { digest, isLast = true, signal, ...sizes } = options
  if (!isUint8Array(bytes)) throw new TypeError('bytes must be a Uint8Array')
  requireSizes(sizes)
  checkBoolean('isLast', isLast)
  checkOneOf('digest', digest ?? 'none', Object.keys(DIGEST_CODES))
  signal?.throwIfAborted()
  const kind = digest ?? 'none'
  const addon = digest === 'xxh3-128' ? addonWith('hash').addon : addonWith('chunk').addon
  if (addon === undefined) return cutChunksJs(bytes, sizes, isLast, digest)
  const { leastBytes, averageBytes, mostBytes } = sizes
  const records = await runJob('a list of chunks', bytes.length, signal, (stop) =>
    addon.chunk(bytes, leastBytes, averageBytes, mostBytes, isLast, DIGEST_CODES[kind], stop),
  )
  return split(records, DIGEST_BYTES[kind])
}

function split(records: Uint8Array, digestBytes: number): ChunkList {
  const count = records.length / (4 + digestBytes)
  const view = new DataView(records.buffer, records.byteOffset, records.length)
  const lengths = new Uint32Array(count)
  const digests = new Uint8Array(count * digestBytes)
  for (let index = 0, at = 0; index < count; index += 1) {
    lengths[index] = view.getUint32(at, true)
    digests.set(records.subarray(at + 4, at + 4 + digestBytes), index * digestBytes)
    at += 4 + digestBytes
  }
  return { lengths, digests }
}

function requireSizes({ leastBytes, averageBytes, mostBytes }: ChunkSizes): void {
  const sizes = [leastBytes, averageBytes, mostBytes]
  const isOrdered = sizes.every(Number.isInteger) && leastBytes <= averageBytes && averageBytes <= mostBytes
  const isBounded = leastBytes >= MIN_BYTES && averageBytes >= LEAST_AVERAGE_BYTES && averageBytes <= MOST_AVERAGE_BYTES
  if (isOrdered && isBounded && mostBytes <= MOST_BYTES) return
  const bounds = `${MIN_BYTES} <= leastBytes <= averageBytes <= mostBytes <= ${MOST_BYTES}`
  throw new RangeError(
    `chunk sizes ${sizes.join(', ')}: they must be integers with ${bounds}, and ${LEAST_AVERAGE_BYTES} <= averageBytes <= ${MOST_AVERAGE_BYTES}`,
  )
}
