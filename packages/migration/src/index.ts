export { type BundledWorkload, loadWorkload, workloadPath } from '../../wasm/src/driver/bundled-programs.js'
export { type ReplayOptions, type ReplayReport, replay } from '../../wasm/src/driver/replay.js'
export { createWasmDriver, type WasmDriver, type WasmRunOptions } from '../../wasm/src/driver/wasm-driver.js'
export type { WasmDriverOptions } from '../../wasm/src/driver/wasm-options.js'
export type { WasmTarget } from '../../wasm/src/driver/wasm-target.js'
export type { WasmWorkload } from '../../wasm/src/driver/wasm-workload.js'
export type { WasmRequestOptions, WorkloadEnd } from '../../wasm/src/driver/worker-thread.js'
export { type DurableErrorCode, WASM_ERROR_CODES, type WasmErrorCode } from '../../wasm/src/errors.js'
export { type MigrationPlan, planMigrations } from '../../wasm/src/module/class-migrations.js'
export { customSection, type ModuleTraits, moduleTraits, NODE_REQUEST_BYTE } from '../../wasm/src/module/class-module.js'
export { createPageTree, type PageTree } from '../../wasm/src/page-tree.js'
export { findChangedVariables, type VariableNews } from '../../wasm/src/quickjs/changed-variables.js'
export { type HashChainStatus, HashChainVerifier, hashChain } from '../../wasm/src/samples/hash-chain.js'
export { type KvReply, kv } from '../../wasm/src/samples/kv.js'
export { SIMULATION_CHECK_PAGES, type SimulationOptions, type SimulationStatus, simulation } from '../../wasm/src/samples/simulation.js'
export { instantiateSleepers } from '../../wasm/src/shard/shard-instance.js'
export type { Answer, WorkloadRequest } from '../../wasm/src/worker/client-requests.js'
export { laneName } from '../../wasm/src/worker/lanes.js'
export type { SliceInput } from '../../wasm/src/worker/slice-input.js'
export type { ProgramLine, WasmStats } from '../../wasm/src/worker/worker-protocol.js'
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
