/** The part that a running node needs. It leaves out the code that runs programs, which only their worker threads load. */

export { loadWorkload, workloadPath } from './driver/bundled-programs.js'
export { createWasmDriver, type WasmRunOptions } from './driver/wasm-driver.js'
export type { WasmDriverOptions } from './driver/wasm-options.js'
export type { WasmWorkload } from './driver/wasm-workload.js'
export { type MigrationPlan, planMigrations } from './module/class-migrations.js'
export { customSection, type ModuleTraits, moduleTraits, NODE_REQUEST_BYTE } from './module/class-module.js'
export { HashChainVerifier, hashChain } from './samples/hash-chain.js'
export { kv } from './samples/kv.js'
export { simulation } from './samples/simulation.js'
export { laneName } from './worker/lanes.js'
export type { WasmStats } from './worker/worker-protocol.js'
