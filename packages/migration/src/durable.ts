export type { AddDiskOptions, DiskContent, DurableSettings, LogPosition, LogRecord, StoppedBy, StoredWorkload } from '@dwcp/interface'
export { hasFileHashes } from '@dwcp/native-rdma/pipe'
export { openPeerPipe, type PeerPipe, type ReceiveRun } from './engine/pages/peer-pipe.js'
export { hasUpgradedMethod } from './programs/fields/upgraded-method.js'
export { inspectCheckpoint } from './programs/log/checkpoint-copies.js'
export { sha256OfFile } from './programs/log/checkpoint-file.js'
export { writeReceivedCheckpoint } from './programs/log/checkpoint-writer.js'
export { settingsOf } from './programs/log/durable-settings.js'
export type {
  CheckpointSummary,
  DurableStats,
  DurableStore,
  DurableTarget,
  DurableWorkload,
  LogShipping,
  UpgradeOptions,
} from './programs/log/durable-types.js'
export type { StoredSnapshot, WorkloadLog, WriteAheadLog } from './programs/log/write-ahead-log.js'
export { programDigest } from './programs/module/shared-modules.js'
export { type DurableStoreOptions, openDurableStore } from './programs/primary/durable-store.js'
export { type LoadedObjects, type LoadObjectsOptions, loadObjects } from './programs/primary/load-objects.js'
export type { KeepersOptions } from './replication/context.js'
export { CopyLanes } from './replication/copy-lanes.js'
export { Gate } from './replication/gate.js'
export { Keepers, type KeepersStatus } from './replication/keepers.js'
export { durableSettings } from './replication/settings.js'
export type { ReplicatedWorkload, StateDisk } from './replication/state-disk.js'
