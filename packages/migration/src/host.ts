/** The part that a running node needs. */
export { createWasmDriver, HashChainVerifier, kv, laneName, loadWorkload, simulation } from '@dwcp/wasm/host'
export type { Arrival } from './engine/incoming-migrations.js'
export type { MigrationPhase, MigrationProgress } from './engine/migration-report.js'
export { createMigrator, type Migrator } from './engine/migrator.js'
export { type Journal, openJournal } from './ownership/journal.js'
export { createJournalOwnership } from './ownership/journal-ownership.js'
export type { OwnershipRecord } from './ownership/ownership-record.js'
