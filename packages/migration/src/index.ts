export type { MigrationErrorCode } from './errors.js'
export type {
  /** @deprecated Use {@link IncomingWorkload}. */
  IncomingWorkload as Arrived,
  IncomingWorkload,
} from './live/incoming-migration.js'
export type { Arrival, DurableArrivalTarget } from './live/incoming-migrations.js'
export { checkMigrateOptions, resolveLimits } from './live/migration-arguments.js'
export { MIGRATION_LIMITS, type MigrationLimits } from './live/migration-context.js'
export type { Whereabouts } from './live/migration-messages.js'
export type {
  MigrateOptions,
  MigrationPhase,
  MigrationProgress,
  MigrationReport,
  MigrationRound,
  PrefetchOptions,
  PrefetchReport,
} from './live/migration-report.js'
export { createMigrator, type Migrator, type MigratorOptions } from './live/migrator.js'
export {
  createPrecopyPolicy,
  /** @deprecated Use {@link createPrecopyPolicy}. */
  createPrecopyPolicy as createRoundPolicy,
  type PrecopyDecision,
  /** @deprecated Use {@link PrecopyDecision}. */
  type PrecopyDecision as RoundDecision,
  type PrecopyPolicyOptions,
  /** @deprecated Use {@link PrecopyPolicyOptions}. */
  type PrecopyPolicyOptions as RoundPolicyOptions,
  type RoundMeasurements,
  /** @deprecated Use {@link RoundMeasurements}. */
  type RoundMeasurements as RoundFacts,
} from './live/precopy-policy.js'
export { type Journal, openJournal } from './ownership/journal.js'
export { createJournalOwnership, type JournalOwnershipOptions } from './ownership/journal-ownership.js'
export type { OwnershipRecord } from './ownership/ownership-record.js'
export { DURABLE_LINEAGE } from './ownership/workload-grant.js'
export { type BundledWorkload, loadWorkload, workloadPath } from './wasm/driver/bundled-programs.js'
export { type ReplayOptions, type ReplayReport, replay } from './wasm/driver/replay.js'
export { createWasmDriver, type WasmDriver, type WasmRunOptions } from './wasm/driver/wasm-driver.js'
export type { WasmDriverOptions } from './wasm/driver/wasm-options.js'
export type { WasmTarget } from './wasm/driver/wasm-target.js'
export type { WasmWorkload } from './wasm/driver/wasm-workload.js'
export type { WasmRequestOptions, WorkloadEnd } from './wasm/driver/worker-thread.js'
export { type DurableErrorCode, WASM_ERROR_CODES, type WasmErrorCode } from './wasm/errors.js'
export { customSection, type ModuleTraits, moduleTraits, NODE_REQUEST_BYTE } from './wasm/module/class-module.js'
export { createPageTree, type PageTree } from './wasm/page-tree.js'
export { type HashChainStatus, HashChainVerifier, hashChain } from './wasm/programs/hash-chain.js'
export { type KvReply, kv } from './wasm/programs/kv.js'
export { SIMULATION_CHECK_PAGES, type SimulationOptions, type SimulationStatus, simulation } from './wasm/programs/simulation.js'
export { instantiateSleepers } from './wasm/sleepers/shard-instance.js'
export type { Answer, WorkloadRequest } from './wasm/worker/client-requests.js'
export { laneName } from './wasm/worker/lanes.js'
export type { SliceInput } from './wasm/worker/slice-input.js'
export type { ProgramLine, WasmStats } from './wasm/worker/worker-protocol.js'
