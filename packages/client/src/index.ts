export type { ApiAccess } from './api.js'
export type { ArgsOf, Call, CallOptions, Cancellable, EventOf, NeededBy, OneOf, OperationName, ResultOf } from './call.js'
export { type ConnectOptions, connect, type HttpFleetClient } from './connect.js'
export type {
  Address,
  CodeWithReason,
  ConfigurationState,
  DiskStatus,
  DoorStatus,
  DrainProgress,
  DrainReport,
  DryRun,
  DurableStatus,
  ErrorReason,
  FlagOrder,
  FlagsStatus,
  FleetLinkStatus,
  FleetMember,
  FleetWorkload,
  ImageStatus,
  Job,
  JobKind,
  JobState,
  LibvirtProgress,
  LibvirtReport,
  LibvirtSockets,
  LinkStatus,
  MigrationProgress,
  NodeMigrationReport,
  OffWorkloadStatus,
  PrefetchReport,
  RelayedLink,
  SpecKind,
  TrustList,
  UnreachablePair,
  UpgradeReport,
  WorkloadInfo,
  WorkloadState,
  WorkloadStatusName,
} from './described.js'
export { type FleetErrorCode, isFleetError } from './errors.js'
export type { FleetEvent } from './fleet-changes.js'
export type { FleetClient } from './fleet-client.js'
export type { FleetProblem, FleetState } from './fleet-state.js'
export type { AwaitedStatus, WaitOptions } from './follow-fleet.js'
export type {
  Created,
  ExportedDisks,
  ExportOptions,
  FleetNode,
  Machine,
  MachineOptions,
  OptionsOf,
  Program,
  ProgramOptions,
  Snapshot,
  Workload,
} from './handle-types.js'
export type { FleetJob, FleetJobs, JobHandle, JobOperation } from './jobs.js'
export type { FleetLock, LockOptions } from './lock.js'
export type { Operations, PreviewedOperation } from './operations.js'
export type { ImageSource, UploadOptions } from './upload.js'
export type { ApiWorkloadOptions, AsJson, Invocation, Invoked, MethodOf, WorkloadCalls } from './workload-calls.js'
