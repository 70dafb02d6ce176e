// The entry `@dwcp/native-rdma/internal/lock` adds what only the repository uses. It promises nothing.

export { lockOwner } from './addon/lock-directory.js'
export * from './lock.js'
