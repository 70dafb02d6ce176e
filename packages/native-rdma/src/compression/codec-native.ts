import type { Addon, Backend } from '../addon/addon.js'
import { runJob, withAddonError } from '../addon/native-job.js'
import { type Lz4Codec, MAX_TABLE_LOG, type ZstdCodec } from './codec-backend.js'

export function nativeZstd(addon: Addon, backend: Backend): ZstdCodec {
  return {
    backend: { ...backend, canEncode: true, canEncodeWithPrefix: true },
    compress: (source, level, prefix, { tableLogMax = MAX_TABLE_LOG, signal } = {}) =>
      runJob('zstd', Number.POSITIVE_INFINITY, signal, (stop) => addon.zstdCompress(source, prefix, level, tableLogMax, stop)),
    decompress: (frame, maxBytes, prefix) => withAddonError('a zstd frame', maxBytes, addon.zstdDecompress(frame, prefix, maxBytes)),
  }
}

export function nativeLz4(addon: Addon, backend: Backend): Lz4Codec {
  return {
    backend,
    compress: (source, prefix) => withAddonError('LZ4', 0x7e000000, addon.lz4Compress(source, prefix)),
    decompress: (block, lengthBytes, prefix) =>
      withAddonError('an LZ4 block', lengthBytes, addon.lz4Decompress(block, prefix, lengthBytes)),
  }
}
