// The entry `@dwcp/acp/internal` adds what only the repository uses. It promises nothing.
export * from './index.js'
export { createMemoryWal, type MemoryWalDisk } from './wal/memory-wal.js'
