// The entry `@dwcp/control/internal` adds what only the repository uses. It promises nothing.

export type { AuditCheck, AuditEvidence } from './audit/report.js'
export type { InPlaceReport } from './backup/backups.js'
export type { BackupReport } from './backup/report.js'
export type { Rollout } from './flags/rollout.js'
export * from './index.js'
export { namesOf } from './specs/spec.js'
