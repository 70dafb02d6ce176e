export type { Backend } from './addon/addon.js'
export type { NativeErrorCode } from './addon/errors.js'
export type { ZstdBackend } from './compression/codec-backend.js'
export { codecBackend } from './compression/codec-choice.js'
export {
  type Lz4CompressOptions,
  type Lz4DecompressOptions,
  lz4Compress,
  lz4Decompress,
  type ZstdCompressOptions,
  type ZstdDecompressOptions,
  zstdCompress,
  zstdDecompress,
} from './compression/compress.js'
export { type DictionaryBackend, dictionaryBackend, zstdCompressWith, zstdDecompressWith, zstdTrain } from './compression/dictionary.js'
export { applyPageDelta, encodePageDelta, type PageDeltaApplyOptions, type PageDeltaEncodeOptions } from './pages/page-delta.js'
