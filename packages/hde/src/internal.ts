// The entry `@dwcp/hde/internal` adds what only the repository uses. It promises nothing.

export { DEFAULT_CHUNK_LIMITS } from './chunks/chunk-decoder.js'
export { DEFAULT_DELTA_LIMITS } from './delta/bounds.js'
export { DEFAULT_DOCUMENT_LIMITS } from './documents/session.js'
export * from './index.js'
export { DEFAULT_BASELINE_BYTES } from './state/codec.js'
export { DEFAULT_DECODE_LIMITS } from './state/limits.js'
