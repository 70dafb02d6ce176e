// The entry `@dwcp/migration/internal/durable` adds what only the repository uses. It promises nothing.

export { hasFileHashes } from '@dwcp/native-rdma/internal/pipe'
export * from './durable.js'
export { openPeerPipe } from './engine/peer-pipe.js'
export type { ReplicatorOptions } from './replication/context.js'
export { CopyLanes } from './replication/copy-lanes.js'
export { type ReplicaSetStatus, Replicator } from './replication/replicator.js'
