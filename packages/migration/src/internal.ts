// The entry `@dwcp/migration/internal` adds what only the repository uses. It promises nothing.

export { checkMigrateOptions, resolveLimits } from './engine/migration-arguments.js'
export { createPrecopyPolicy } from './engine/precopy-policy.js'
export * from './index.js'
