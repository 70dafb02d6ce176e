export type { BundledWorkload, HashChainStatus } from '@dwcp/wasm'
export { HashChainVerifier, hashChain, kv, loadWorkload, simulation, workloadPath } from '@dwcp/wasm/host'
