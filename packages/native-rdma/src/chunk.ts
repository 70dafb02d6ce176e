export type { Backend } from './addon/addon.js'
export type { NativeErrorCode } from './addon/errors.js'
export type { ChunkList, ChunkSizes, DigestKind } from './hash/chunk-types.js'
export { type CutChunksOptions, cutChunks } from './hash/cut-chunks.js'
