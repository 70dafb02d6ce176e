import { isDwcpError } from '@dwcp/interface'
import { lz4Compress, lz4Decompress, type ZstdCompressOptions, zstdCompress, zstdDecompress } from '@dwcp/native-rdma/codec'
import { corrupt } from './errors.js'

/** The methods by which payloads are packed. */
export const CODECS = { raw: 0, lz4: 1, zstd: 2 } as const
/** The method of a payload that is a page delta. Only frames of pages have it. */
export const PAGE_DELTA = 3
/** The method of a payload that zstd has compressed with old content as its reference prefix. */
export const REFERRING = 0x12

/** No bytes, for a payload or a reference that is absent. */
export const NOTHING: Uint8Array = new Uint8Array()

/** A payload, and the byte that says how it is packed. */
export interface Packed {
  readonly method: number
  readonly bytes: Uint8Array
}

export function codecName(method: number): keyof typeof CODECS {
  return method === CODECS.raw ? 'raw' : method === CODECS.lz4 ? 'lz4' : 'zstd'
}

/** Compresses with zstd, or with LZ4 if `level` is 0. */
export async function pack(source: Uint8Array, level: number): Promise<Packed> {
  if (level > 0) return { method: CODECS.zstd, bytes: await zstdCompress(source, { level }) }
  return { method: CODECS.lz4, bytes: await lz4Compress(source) }
}

/** Streams up to this length are sent raw, because zstd and LZ4 would only make them longer. */
const SHORT_BYTES = 8

type StreamOptions = Pick<ZstdCompressOptions, 'tableLogMax' | 'signal'> & { readonly lent?: boolean }

/**
 * Compresses a stream, or returns it raw if that is no longer. Bytes that are `lent` are always compressed, because the result must not
 * share their memory.
 */
export async function packStream(
  bytes: Uint8Array,
  reference: Uint8Array,
  level: number,
  { lent = false, ...options }: StreamOptions = {},
): Promise<Packed> {
  if (bytes.length <= SHORT_BYTES) return { method: CODECS.raw, bytes }
  const packed = await compress(bytes, reference, { ...options, level })
  return lent || packed.bytes.length < bytes.length ? packed : { method: CODECS.raw, bytes }
}

async function compress(bytes: Uint8Array, reference: Uint8Array, options: ZstdCompressOptions): Promise<Packed> {
  if (reference.length > 0) {
    try {
      return { method: REFERRING, bytes: await zstdCompress(bytes, { ...options, prefix: reference }) }
    } catch (error) {
      // Node's zlib refuses a prefix that starts like a trained dictionary.
      if (!isDwcpError(error, 'ERR_NATIVE_UNAVAILABLE')) throw error
    }
  }
  return { method: CODECS.zstd, bytes: await zstdCompress(bytes, options) }
}

/** Throws for a method that this version does not know. Call this before memory is allocated for the payload. */
export function checkMethod(method: number, oldAllowed: boolean): void {
  if (method > CODECS.zstd && !(oldAllowed && method === REFERRING)) throw corrupt(`a payload packed by method ${method}`)
}

/** @returns exactly `lengthBytes` bytes. @throws `ERR_HDE_CORRUPT` if the payload has more or fewer. */
export async function unpack({ method, bytes }: Packed, old: Uint8Array, lengthBytes: number): Promise<Uint8Array> {
  let plain = bytes
  try {
    if (method === CODECS.lz4) plain = await lz4Decompress(bytes, { lengthBytes })
    else if (method !== CODECS.raw)
      plain = await zstdDecompress(bytes, { maxBytes: lengthBytes, ...(method === REFERRING && { prefix: old }) })
  } catch (error) {
    const refused = isDwcpError(error, 'ERR_NATIVE_CORRUPT') || isDwcpError(error, 'ERR_NATIVE_TOO_LARGE')
    throw refused ? corrupt(`a payload that ${codecName(method)} does not decode`, {}, error) : error
  }
  if (plain.length !== lengthBytes) throw corrupt(`a payload of ${plain.length} bytes where ${lengthBytes} were declared`)
  return plain
}
