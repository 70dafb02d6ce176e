// The entry `@dwcp/itp/internal/optimal` adds what only the repository uses. It promises nothing.

export { replayOptimum } from './optimal/replay-optimum.js'
export * from './optimal.js'
