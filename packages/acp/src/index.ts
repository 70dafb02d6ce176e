/** The package's exports: a log that a group of nodes keeps with Raft or PBFT, and what is built on it. */

export type { EtcdOptions } from './etcd/endpoints.js'
export type { CheckOf, CommandCheck } from './group/command-check.js'
export type { GroupOptions } from './group/epochs/group-options.js'
export { joinGroup } from './group/epochs/join-group.js'
export type { Evidence, Group, GroupStatus, MemberChanges, ReconfigureOptions } from './group/group.js'
export { operatorSigner } from './group/pbft/cryptography.js'
export { checkEvidence } from './group/pbft/evidence.js'
export type { GroupErrorCode } from './group/state/group-errors.js'
export type { AccessRule, KvSettings } from './kv/access.js'
export type { KvKept } from './kv/backup.js'
export type { Condition } from './kv/command.js'
export type { KvStatus } from './kv/engine.js'
export { type Kv, type KvOptions, type RangeOptions, type ReadOptions, type TransactionStep } from './kv/kv.js'
export type { KvErrorCode } from './kv/kv-error.js'
export type { Lease, LeaseOptions } from './kv/lease.js'
export type { Lock, LockOptions } from './kv/lock.js'
export type { LockRenewal } from './kv/remote-lock.js'
export type { KvEntry, OperationResult, Reply } from './kv/reply.js'
export type { Selection } from './kv/selection.js'
export type { KvChange, KvChanges } from './kv/watch.js'
export { type MemberLimits, whyBeyondLimits } from './member-limits.js'
export { openKv } from './open-kv.js'
export { type GroupOwnership, type GroupOwnershipOptions, ownershipOf } from './ownership/group-ownership.js'
export type { ConfigurationErrorCode, ConfigurationState } from './raft/configuration.js'
export type { Term } from './raft/entry.js'
export type { Index, MemberId } from './raft/quorum.js'
export { openLmdbWal } from './wal/lmdb-wal.js'
export { createMemoryWal, type MemoryLog, type MemoryWalDisk } from './wal/memory-wal.js'
export { openWal, type WalOptions } from './wal/open-wal.js'
export type {
  LogEntry,
  LogId,
  LogSnapshot,
  LogWrite,
  RecoveredLog,
  StoredState,
  Wal,
  WalErrorCode,
  WalLog,
} from './wal/wal.js'
