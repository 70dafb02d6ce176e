export type {
  CheckpointSummary,
  DurableStats,
  DurableStore,
  DurableTarget,
  DurableWorkload,
  LogShipping,
  UpgradeOptions,
} from './durable/log/durable-types.js'
export type { StoredSnapshot, WorkloadLog, WriteAheadLog } from './durable/log/write-ahead-log.js'
export { type DurableStoreOptions, openDurableStore } from './durable/primary/durable-store.js'
