export type { BundledWorkload, HashChainStatus } from '@dwcp/migration'
export { HashChainVerifier, hashChain, kv, loadWorkload, simulation, workloadPath } from '@dwcp/migration/host'
