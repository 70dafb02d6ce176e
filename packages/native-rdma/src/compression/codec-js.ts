import { corrupt, tooLarge, unavailable } from '../addon/errors.js'
import type { Lz4Codec, ZstdCodec } from './codec-backend.js'
import { compressLz4Block, decompressLz4Block } from './lz4-block.js'
import { decodeZstd } from './zstd/zstd-decoder.js'
import { readZstdFrame } from './zstd/zstd-frame.js'
import { compressByZlib, decompressByZlib, isPlainPrefix } from './zstd-zlib.js'

/** Uses Node's zlib, and decodes in JavaScript what that would misread or could not bound. */
export function javaScriptZstd(reason: string): ZstdCodec {
  return {
    backend: { kind: 'js', reason, canEncode: true, canEncodeWithPrefix: true },
    async compress(source, level, prefix, { signal } = {}) {
      signal?.throwIfAborted()
      if (!isPlainPrefix(prefix)) throw unavailable('zstd encoding with this prefix', `${reason}, and Node takes it for a dictionary`)
      return compressByZlib(source, level, prefix)
    },
    async decompress(frame, maxBytes, prefix) {
      const shape = readZstdFrame(frame)
      if (typeof shape === 'string') throw corrupt('a zstd frame', shape)
      const { contentBytes } = shape
      if (contentBytes !== undefined && contentBytes > maxBytes) throw tooLarge('a zstd frame', maxBytes, `it declares ${contentBytes}`)
      // Without a declared size Node's zlib would allocate the window that the frame asks for.
      if (contentBytes === undefined || !isPlainPrefix(prefix)) return decodeZstd(frame, shape, maxBytes, prefix)
      const content = await decompressByZlib(frame, contentBytes, prefix)
      if (content.length === contentBytes) return content
      throw corrupt('a zstd frame', `it declares ${contentBytes} bytes and holds ${content.length}`)
    },
  }
}

export function javaScriptLz4(reason: string): Lz4Codec {
  return {
    backend: { kind: 'js', reason },
    compress: async (source, prefix) => compressLz4Block(source, prefix),
    decompress: async (block, lengthBytes, prefix) => decompressLz4Block(block, lengthBytes, prefix),
  }
}
