// The entry `@dwcp/native-rdma/internal/stream` adds what only the repository uses. It promises nothing.

export { releaseBody } from './addon/release-body.js'
export { prepareRdma, rdmaCarrierBackend } from './carrier/rdma-carrier.js'
export { type PreparedCarrier, prepareSharedMemory, sharedMemoryBackend } from './carrier/ring-carrier.js'
export * from './stream.js'
