export { type Authority, type AuthorityOptions, createAuthority, hasAuthority, type NewCertificate, openAuthority } from './authority.js'
export { acceptAuthority, adoptAuthority, shareAuthority } from './authority-share.js'
export { authoritySigner } from './authority-signer.js'
export type { IssuedCertificate } from './authority-state.js'
export { createEphemeralCredentials, type EphemeralCredentials } from './ephemeral.js'
export type { SecurityError, SecurityErrorCode } from './errors.js'
export { type ForeignTrust, foreignTrust } from './foreign-trust.js'
export { endGroupInvitation, type GroupSettings, invitedToGroup, readGroupSettings, updateGroupSettings } from './group-records.js'
export {
  discardIdentity,
  hasIdentity,
  type IdentityOptions,
  type InstalledCertificate,
  type NodeIdentity,
  openIdentity,
} from './identity.js'
export { verifyInviter } from './invitation.js'
export type { Invitation, InviteOptions, Member, NodeTrust, TrustList, TrustOptions } from './node-trust.js'
export {
  type Enrolled,
  type EnrollOptions,
  enroll,
  foundCluster,
  type Installation,
  installBundle,
  requestedBy,
  revokeMember,
  rotateAuthority,
} from './operator.js'
export type { RecordOptions } from './record-file.js'
export { createReputation, type Reputation, type ReputationOptions } from './reputation.js'
export { createTrustStore, hasTrustStore, openTrustStore } from './trust-store.js'
