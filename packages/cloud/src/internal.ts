// The entry `@dwcp/cloud/internal` adds what only the repository uses. It promises nothing.

export type { CostReport } from './cost.js'
export * from './index.js'
