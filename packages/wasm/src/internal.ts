// The entry `@dwcp/wasm/internal` adds what only the repository uses. It promises nothing.
export * from './index.js'
export { type MigrationPlan, planMigrations } from './module/class-migrations.js'
export { customSection, moduleTraits } from './module/class-module.js'
export { createPageTree } from './page-tree.js'
export { SIMULATION_CHECK_PAGES, type SimulationOptions } from './samples/simulation.js'
