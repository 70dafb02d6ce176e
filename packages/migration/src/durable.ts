export type { AddDiskOptions, DiskContent, DurableSettings, LogPosition, LogRecord, StoppedBy, StoredWorkload } from '@dwcp/interface'
export { hasFileHashes } from '@dwcp/native-rdma/pipe'
export { Gate } from '../../base/src/durable/gate.js'
export { durableSettings } from '../../base/src/durable/settings.js'
export type { ReplicatedWorkload, StateDisk } from '../../interface/src/state-disk.js'
export { inspectCheckpoint } from '../../wasm/src/durable/log/checkpoint-copies.js'
export { sha256OfFile } from '../../wasm/src/durable/log/checkpoint-file.js'
export { writeReceivedCheckpoint } from '../../wasm/src/durable/log/checkpoint-writer.js'
export { settingsOf } from '../../wasm/src/durable/log/durable-settings.js'
export type {
  CheckpointSummary,
  DurableStats,
  DurableStore,
  DurableTarget,
  DurableWorkload,
  LogShipping,
  UpgradeOptions,
} from '../../wasm/src/durable/log/durable-types.js'
export type { StoredSnapshot, WorkloadLog, WriteAheadLog } from '../../wasm/src/durable/log/write-ahead-log.js'
export { type DurableStoreOptions, openDurableStore } from '../../wasm/src/durable/primary/durable-store.js'
export { type LoadedObjects, type LoadObjectsOptions, loadObjects } from '../../wasm/src/durable/primary/load-objects.js'
export { hasUpgradedMethod } from '../../wasm/src/fields/upgraded-method.js'
export { programDigest } from '../../wasm/src/module/shared-modules.js'
export { openPeerPipe, type PeerPipe, type ReceiveRun } from './engine/peer-pipe.js'
export type { KeepersOptions } from './replication/context.js'
export { CopyLanes } from './replication/copy-lanes.js'
export { Keepers, type KeepersStatus } from './replication/keepers.js'
