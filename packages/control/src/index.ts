export { type RestoreAuthorityOptions, restoreAuthority } from './backup/authority.js'
export { type Control, type ControlOptions, type ControlStats, startControl } from './control.js'
export {
  type ApplyOptions,
  type CallOperation,
  ControlClient,
  type DeleteOptions,
  type RollbackOptions,
  type SpecList,
  type WaitOptions,
} from './control-client.js'
export type { ControlErrorCode } from './errors.js'
export type { Duty, DutyContext } from './loop/election.js'
export type { LoopState } from './loop/observe.js'
export type { StoreUse } from './loop/problems.js'
export type { RollbackReport, SpecHistory, SpecRevision } from './operations/history.js'
export type { Explanation, SpecStatus } from './operations/read-status.js'
export type { AwaitedSpec } from './operations/wait-for-specs.js'
export type { ApplyReport, SpecChange } from './operations/write-specs.js'
export type { CheckResult, ObservedHealth, Release, ReleaseCalls } from './plan/health-types.js'
export { type PeerChoice, rankPeers } from './plan/overflow.js'
export { plan, rehearse } from './plan/plan.js'
export type {
  Action,
  History,
  Memo,
  Observed,
  ObservedNode,
  ObservedWorkload,
  Peer,
  PeerOffer,
  Plan,
  Rehearsal,
  StoredSpec,
  WorkloadReport,
  WorkloadState,
} from './plan/plan-types.js'
export type { SpecDifference } from './specs/differences.js'
export { readSpecs } from './specs/read-specs.js'
export {
  type BackupSpec,
  bytesIn,
  type HealthSpec,
  millisecondsIn,
  type NodeSpec,
  type PeerPrices,
  type PeerQuota,
  type PeerSpec,
  type PoolMachine,
  type PoolSite,
  type PoolSpec,
  type Quota,
  type Spec,
  type SpecResources,
  type TenantSpec,
  type WorkloadSpec,
} from './specs/spec.js'
export type { AuditEntry, AuditRecord, AuditReport } from './store/audit-log.js'
export type { BackupStats, ScheduleStats } from './store/backup-outcomes.js'
export { type BorderNote, type BorderRecord, type Borders, PeerOfferSchema } from './store/peers.js'
export { type QuotaUse, quotaOf, whyOverQuota } from './tenants/quota.js'
export type { Rules } from './tenants/rules.js'
