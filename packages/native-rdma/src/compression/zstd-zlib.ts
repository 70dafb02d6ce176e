import { promisify } from 'node:util'
import { constants, zstdCompress, zstdDecompress } from 'node:zlib'
import { codeOf, messageOf } from '@dwcp/base'
import { corrupt, tooLarge } from '../addon/errors.js'

const MIN_WINDOW_LOG = 10
const MAX_WINDOW_LOG = 31
/** zstd reads a prefix that begins with these bytes as a trained dictionary instead of plain content. */
const DICTIONARY_MAGIC = Uint8Array.of(0x37, 0xa4, 0x30, 0xec)

export function compressByZlib(source: Uint8Array, level: number, prefix: Uint8Array): Promise<Uint8Array> {
  const params: Record<number, number> = { [constants.ZSTD_c_compressionLevel]: level }
  if (prefix.length > 0) params[constants.ZSTD_c_windowLog] = windowLog(source.length + prefix.length)
  return promisify(zstdCompress)(source, { params, pledgedSrcSize: source.length, ...(prefix.length > 0 && { dictionary: prefix }) })
}

/** Decodes a frame that declares its content size. The caller has checked the size against `maxBytes`. */
export function decompressByZlib(frame: Uint8Array, maxBytes: number, prefix: Uint8Array): Promise<Uint8Array> {
  const options = {
    params: { [constants.ZSTD_d_windowLogMax]: MAX_WINDOW_LOG },
    maxOutputLength: Math.max(1, maxBytes),
    ...(prefix.length > 0 && { dictionary: prefix }),
  }
  return promisify(zstdDecompress)(frame, options).catch((error: unknown) => {
    if (codeOf(error) === 'ERR_BUFFER_TOO_LARGE') throw tooLarge('a zstd frame', maxBytes, 'it decodes to more')
    throw corrupt('a zstd frame', messageOf(error), error)
  })
}

/** Whether zstd treats these bytes as plain content without being told. */
export function isPlainPrefix(prefix: Uint8Array): boolean {
  return prefix.length < DICTIONARY_MAGIC.length || DICTIONARY_MAGIC.some((byte, at) => prefix[at] !== byte)
}

/** The window that covers source and prefix. The level's default window may be too short for the whole prefix. */
const windowLog = (bytes: number): number => Math.min(MAX_WINDOW_LOG, Math.max(MIN_WINDOW_LOG, Math.ceil(Math.log2(bytes + 1))))
