export type { ExportedWorkload } from './entry.js'
export type { FederationErrorCode } from './errors.js'
export { type Federation, type FederationOptions, startFederation } from './federation.js'
export type { PeerCard, PeerStatus } from './operations.js'
