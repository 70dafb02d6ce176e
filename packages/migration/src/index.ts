export {
  createWasmDriver,
  findChangedVariables,
  HashChainVerifier,
  instantiateSleepers,
  kv,
  laneName,
  loadWorkload,
  replay,
  simulation,
  type WasmDriver,
  type WasmDriverOptions,
  type WasmWorkload,
} from '@dwcp/wasm'
export type { DurableArrivalTarget, IncomingWorkload } from './engine/incoming-migration.js'
export type { Arrival } from './engine/incoming-migrations.js'
export { MIGRATION_LIMITS, type MigrationLimits } from './engine/migration-context.js'
export type { Whereabouts } from './engine/migration-messages.js'
export type {
  MigrateOptions,
  MigrationPhase,
  MigrationProgress,
  MigrationReport,
  MigrationRound,
  PrefetchOptions,
  PrefetchReport,
  PreparedMove,
} from './engine/migration-report.js'
export { createMigrator, type Migrator, type MigratorOptions } from './engine/migrator.js'
export type { MigrationErrorCode } from './errors.js'
export type { FormerWorkloads } from './ownership/former-workloads.js'
export { type Journal, openJournal } from './ownership/journal.js'
export { createJournalOwnership, type JournalOwnershipOptions } from './ownership/journal-ownership.js'
export type { OwnershipRecord } from './ownership/ownership-record.js'
