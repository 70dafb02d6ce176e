// The entry `@dwcp/core/internal/security` adds what only the repository uses. It promises nothing.

export { isSharedAuthority, isStatement, wholeTrustFile } from '@dwcp/security/internal'
export * from './security.js'
