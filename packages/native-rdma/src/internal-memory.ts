// The entry `@dwcp/native-rdma/internal/memory` adds what only the repository uses. It promises nothing.

export { releaseBody } from './addon/release-body.js'
export * from './memory.js'
