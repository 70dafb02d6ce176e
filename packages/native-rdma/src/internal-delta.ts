// The entry `@dwcp/native-rdma/internal/delta` adds what only the repository uses. It promises nothing.

export { allocateBytes } from './addon/allocate.js'
export { releaseBody } from './addon/release-body.js'
export { deltaBackend, deltaReference } from './delta/delta.js'
export * from './delta.js'
