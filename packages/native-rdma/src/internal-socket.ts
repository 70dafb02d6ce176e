// The entry `@dwcp/native-rdma/internal/socket` adds what only the repository uses. It promises nothing.
export * from './socket.js'
export { acceptWaiting, descriptorOf, takeDescriptor } from './stream/socket-options.js'
