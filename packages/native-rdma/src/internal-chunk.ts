// The entry `@dwcp/native-rdma/internal/chunk` adds what only the repository uses. It promises nothing.
export * from './chunk.js'
export { chunkBackend } from './hash/cut-chunks.js'
