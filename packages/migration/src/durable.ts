export type { AddDiskOptions, DiskContent, DurableSettings, LogPosition, LogRecord, StoppedBy, StoredWorkload } from '@dwcp/interface'
export { type DurableStore, type DurableStoreOptions, type DurableWorkload, openDurableStore } from '@dwcp/wasm/durable'
