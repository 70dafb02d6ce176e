// The entry `@dwcp/migration/internal/host` adds what only the repository uses. It promises nothing.

export { checkMigrateOptions, resolveLimits } from './engine/migration-arguments.js'
export { createPrecopyPolicy } from './engine/precopy-policy.js'
export * from './host.js'
export { DURABLE_LINEAGE } from './ownership/workload-grant.js'
