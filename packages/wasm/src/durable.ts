export { inspectCheckpoint } from './durable/log/checkpoint-copies.js'
export { sha256OfFile } from './durable/log/checkpoint-file.js'
export { writeReceivedCheckpoint } from './durable/log/checkpoint-writer.js'
export { settingsOf } from './durable/log/durable-settings.js'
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
export { type LoadedObjects, type LoadObjectsOptions, loadObjects } from './durable/primary/load-objects.js'
export { hasUpgradedMethod } from './fields/upgraded-method.js'
export { programDigest } from './module/shared-modules.js'
