/** The part that a running node needs. */

export { createWasmDriver, HashChainVerifier, kv, laneName, loadWorkload, simulation } from '@dwcp/wasm/host'
export type { Arrival } from './engine/incoming-migrations.js'
export { checkMigrateOptions, resolveLimits } from './engine/migration-arguments.js'
export type { MigrationPhase, MigrationProgress } from './engine/migration-report.js'
export { createMigrator, type Migrator } from './engine/migrator.js'
export { createPrecopyPolicy, type PrecopyDecision, type PrecopyPolicyOptions, type RoundMeasurements } from './engine/precopy-policy.js'
export { type Journal, openJournal } from './ownership/journal.js'
export { createJournalOwnership } from './ownership/journal-ownership.js'
export type { OwnershipRecord } from './ownership/ownership-record.js'
export { DURABLE_LINEAGE } from './ownership/workload-grant.js'
