// The entry `@dwcp/amst/internal/sessions` adds what only the repository uses. It promises nothing.

export { DIRECT_CARRIERS } from './carriers/carrier.js'
export * from './sessions.js'
