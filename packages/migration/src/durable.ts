export type { AddDiskOptions, DiskContent, DurableSettings, LogPosition, LogRecord, StoppedBy, StoredWorkload } from '@dwcp/interface'
export { hasFileHashes } from '@dwcp/native-rdma/pipe'
export { inspectCheckpoint } from './durable/checkpoint-copies.js'
export { sha256OfFile } from './durable/checkpoint-file.js'
export { programDigest } from './durable/checkpoint-format.js'
export { writeReceivedCheckpoint } from './durable/checkpoint-writer.js'
export { settingsOf } from './durable/durable-settings.js'
export type {
  CheckpointSummary,
  DurableStats,
  DurableStore,
  DurableTarget,
  DurableWorkload,
  LogShipping,
  UpgradeOptions,
} from './durable/durable-types.js'
export { type DurableStoreOptions, openDurableStore } from './durable/owner/durable-store.js'
export type { StoredSnapshot, WorkloadLog, WriteAheadLog } from './durable/state-disk.js'
export type { KeepersOptions } from './keepers/context.js'
export { CopyLanes } from './keepers/copy-lanes.js'
export { Keepers, type KeepersStatus } from './keepers/keepers.js'
export type { CopyStore, Keeping, KeptHostedWorkload, Replica, ReplicatedWorkload } from './keepers/keeping.js'
export { durableSettings } from './keepers/settings.js'
export type { StateDisk } from './keepers/state-disk.js'
export { openPeerPipe, type PeerPipe, type ReceiveRun } from './live/peer-pipe.js'
