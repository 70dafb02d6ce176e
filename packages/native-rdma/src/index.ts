export type { Backend } from './addon/addon.js'
export type { NativeErrorCode } from './addon/errors.js'
export { type ChunkList, type ChunkSizes, type CutChunksOptions, cutChunks, type DigestKind } from './chunk.js'
export {
  applyPageDelta,
  codecBackend,
  type DictionaryBackend,
  dictionaryBackend,
  encodePageDelta,
  type Lz4CompressOptions,
  type Lz4DecompressOptions,
  lz4Compress,
  lz4Decompress,
  type PageDeltaApplyOptions,
  type PageDeltaEncodeOptions,
  type ZstdBackend,
  type ZstdCompressOptions,
  type ZstdDecompressOptions,
  zstdCompress,
  zstdCompressWith,
  zstdDecompress,
  zstdDecompressWith,
  zstdTrain,
} from './codec.js'
export { type DeltaMatchOptions, type DeltaStreams, deltaApply, deltaMatch } from './delta.js'
export { openSyncWriter, type SyncWriter } from './file.js'
export { type Blake3, type Blake3Stream, type Hash, type HashStream, type LoadHashOptions, loadBlake3, loadHash } from './hash.js'
export { lockDirectory } from './lock.js'
export { type DirtyTracker, type TrackDirtyPagesOptions, trackDirtyPages } from './memory.js'
export {
  openRdma,
  probeRdma,
  type RdmaBatchOptions,
  type RdmaEndpoint,
  type RdmaOptions,
  type RdmaPeer,
  type RdmaPiece,
  type RdmaProvider,
  type RdmaRegion,
  type RdmaRegionOptions,
  type RdmaReport,
  type RdmaWaitOptions,
} from './rdma.js'
export {
  getCongestionControl,
  setCongestionControl,
  setMaxPacingRate,
  setNotSentLowWater,
  socketBackend,
  type TcpInfo,
  tcpInfo,
} from './socket.js'
export {
  type FrameStream,
  type FrameStreamOptions,
  openFrameStream,
  type ReceivedStreamFrame,
  type StreamFrame,
  type StreamSecrets,
  type StreamSecretsOptions,
  streamBackend,
  streamSecrets,
} from './stream.js'
