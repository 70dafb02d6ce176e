// The entry `@dwcp/security/internal` adds what only the repository uses. It promises nothing.

export { isSharedAuthority } from './authority-share.js'
export * from './index.js'
export { isJoinRequest } from './invitation.js'
export { type FleetVersions, noteOlderNodes } from './older-nodes.js'
export { isStatement } from './statements.js'
export { wholeTrustFile } from './trust-reader.js'
