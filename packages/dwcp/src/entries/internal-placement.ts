// The entry `@dwcp/core/internal/placement` adds what only the repository uses. It promises nothing.

export { replayOptimum } from '@dwcp/itp/internal/optimal'
export { siteOf, whyForbidden } from '../fleet/node-filter.js'
export { featureOfProgram } from '../kinds/kind-names.js'
export * from './placement.js'
