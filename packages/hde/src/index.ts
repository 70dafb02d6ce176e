export type { ChoiceStats, MethodStats } from './choice/live-choice.js'
export { type ChunkDecoder, type ChunkDecoderOptions, type ChunkLimits, createChunkDecoder } from './chunks/chunk-decoder.js'
export { type ChunkEncoder, type ChunkEncoderOptions, type ChunkHave, createChunkEncoder } from './chunks/chunk-encoder.js'
export type { ChunkMode, DigestKind } from './chunks/modes.js'
export { type BaselineSource, bytesBase, type DeltaBase, fileBase, joinedBase } from './delta/base.js'
export type { DeltaLimits } from './delta/bounds.js'
export { createDeltaDecoder, type DeltaDecodeOptions, type DeltaDecoder, type DeltaDecoderOptions } from './delta/decoder.js'
export {
  createDeltaEncoder,
  type DeltaEncodeOptions,
  type DeltaEncoder,
  type DeltaEncoderOptions,
  type DeltaStats,
} from './delta/encoder.js'
export { type DeltaSummary, inspectDelta } from './delta/inspect.js'
export type { DeltaLevel, LevelChoice } from './delta/levels.js'
export { decodeObject, encodeObject, type ObjectDecodeOptions, type ObjectEncodeOptions } from './dictionaries/objects.js'
export { createDictionaryStore, type DictionaryStoreOptions } from './dictionaries/store.js'
export type { DictionaryStore, SampleForm } from './dictionaries/store-types.js'
export { type ChangeDecodeOptions, type ChangeEncodeOptions, decodeChanges, encodeChanges } from './documents/changes.js'
export {
  type DocumentDecodeOptions,
  type DocumentEncodeOptions,
  decodeDocumentBytes,
  decodeDocuments,
  encodeDocumentBytes,
  encodeDocuments,
} from './documents/documents.js'
export type { DocumentLimits } from './documents/session.js'
export type { ChangeValue, JsonValue } from './documents/values.js'
export type { HdeErrorCode } from './errors.js'
export type { DocumentSet } from './object/document-set.js'
export {
  createDecoder,
  type DecoderOptions,
  type DocumentSetDecodeOptions,
  type Frames,
  type ObjectDecoder,
  type ObjectLimits,
  type PageSetDecodeOptions,
} from './object/object-decoder.js'
export { createEncoder, type EncodeOptions, type EncoderInput, type EncoderOptions, type ObjectEncoder } from './object/object-encoder.js'
export type { PageNumbers, PageSet } from './object/page-set.js'
export type { ObjectEncoderStats, ObjectTier, TierStats } from './object/tier-counters.js'
export { type CodecOptions, createCodec, type PageCodec } from './state/codec.js'
export type { AppliedChunk, PageDecoder } from './state/decoder.js'
export type { PageEncoder } from './state/encoder.js'
export type { PageEncoderStats } from './state/encoder-counters.js'
export type { EncodingProfile } from './state/profiles.js'
export { openDiskStore } from './store/disk-store.js'
export { createMemoryStore } from './store/memory-store.js'
export type { Baseline, BaselineStore, PutOptions, StoreOptions, StoreStats } from './store/store.js'
export { v1DiskBaselineId, v1MemoryBaselineId } from './v1/baseline-id.js'
export { createV1Decoder, type V1Decoder, type V1DecoderOptions } from './v1/decoder.js'
export type { V1Baseline } from './v1/delta.js'
export { type V1DiskPacket, type V1Tier, v1DiskPackets } from './v1/header.js'
export { decodeV1Packet, encodeV1Packet, type V1DecodeOptions, type V1EncodeOptions, type V1Object } from './v1/packet.js'
