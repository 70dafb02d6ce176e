export type {
  DurableArrivalTarget,
  IncomingWorkload,
} from './engine/incoming-migration.js'
export type { Arrival } from './engine/incoming-migrations.js'
export { checkMigrateOptions, resolveLimits } from './engine/migration-arguments.js'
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
export {
  createPrecopyPolicy,
  type PrecopyDecision,
  type PrecopyPolicyOptions,
  type RoundMeasurements,
} from './engine/precopy-policy.js'
export type { MigrationErrorCode } from './errors.js'
export type { FormerWorkloads } from './ownership/former-workloads.js'
export { type Journal, openJournal } from './ownership/journal.js'
export { createJournalOwnership, type JournalOwnershipOptions } from './ownership/journal-ownership.js'
export type { OwnershipRecord } from './ownership/ownership-record.js'
export { DURABLE_LINEAGE } from './ownership/workload-grant.js'
export { type BundledWorkload, loadWorkload, workloadPath } from './programs/driver/bundled-programs.js'
export { type ReplayOptions, type ReplayReport, replay } from './programs/driver/replay.js'
export { createWasmDriver, type WasmDriver, type WasmRunOptions } from './programs/driver/wasm-driver.js'
export type { WasmDriverOptions } from './programs/driver/wasm-options.js'
export type { WasmTarget } from './programs/driver/wasm-target.js'
export type { WasmWorkload } from './programs/driver/wasm-workload.js'
export type { WasmRequestOptions, WorkloadEnd } from './programs/driver/worker-thread.js'
export { type DurableErrorCode, WASM_ERROR_CODES, type WasmErrorCode } from './programs/errors.js'
export { type MigrationPlan, planMigrations } from './programs/module/class-migrations.js'
export { customSection, type ModuleTraits, moduleTraits, NODE_REQUEST_BYTE } from './programs/module/class-module.js'
export { createPageTree, type PageTree } from './programs/page-tree.js'
export { findChangedVariables, type VariableNews } from './programs/quickjs/changed-variables.js'
export { type HashChainStatus, HashChainVerifier, hashChain } from './programs/samples/hash-chain.js'
export { type KvReply, kv } from './programs/samples/kv.js'
export { SIMULATION_CHECK_PAGES, type SimulationOptions, type SimulationStatus, simulation } from './programs/samples/simulation.js'
export { instantiateSleepers } from './programs/shard/shard-instance.js'
export type { Answer, WorkloadRequest } from './programs/worker/client-requests.js'
export { laneName } from './programs/worker/lanes.js'
export type { SliceInput } from './programs/worker/slice-input.js'
export type { ProgramLine, WasmStats } from './programs/worker/worker-protocol.js'
