// The entry `@dwcp/native-rdma/internal` adds what only the repository uses. It promises nothing.
export * from './index.js'
export { chunkBackend } from './internal-chunk.js'
export { PAGE_KIND_CODES, pageDeltaBackend, scanPages, TAGS_PER_PAGE, tagPages } from './internal-codec.js'
export { allocateBytes, deltaBackend, deltaReference } from './internal-delta.js'
export { lockOwner } from './internal-lock.js'
export { acceptWaiting, descriptorOf } from './internal-socket.js'
