// The entry `@dwcp/wasm/internal/host` adds what only the repository uses. It promises nothing.
export * from './host.js'
export { planMigrations } from './module/class-migrations.js'
export { customSection, moduleTraits, NODE_REQUEST_BYTE } from './module/class-module.js'
