export type { CarrierKind, DirectCarrierKind } from '@dwcp/amst'
export type {
  Consistency,
  DocumentPath,
  EventualOptions,
  FieldRule,
  FlushOptions,
  MapChange,
  MapOptions,
  OwnedEntry,
  OwnedMap,
  RefusedChange,
  SharedCounter,
  SharedDocument,
  SharedMap,
  SharedRegister,
  SharedSet,
  State,
  StateStatus,
  StrongOptions,
  WaitOptions,
  WrittenValue,
} from '@dwcp/ass'
export {
  type Action,
  type AddDiskOptions,
  type Address,
  type ArchiveBytes,
  type ArchiveChain,
  type ArchiveOptions,
  type ArchiveReport,
  type ArchiveRestoreOptions,
  type ArchiveSink,
  type ArchiveStore,
  type ByteSource,
  type ClassMigration,
  type ClassOptions,
  type Clock,
  type ClusterId,
  type CopyCheck,
  type CopyVerdict,
  type CredentialSource,
  type Decision,
  type Digest,
  type DiskContent,
  type DiskExport,
  type DiskExportOptions,
  type DiskStore,
  type DoorStatus,
  type DriverCapabilities,
  type Durability,
  type DurabilitySite,
  type DurableSettings,
  type DurableStart,
  DwcpError,
  type DwcpErrorOptions,
  type EncoderStats,
  type EndCause,
  type Evidence,
  type ExportControl,
  type ExportedBytes,
  type ExportSteering,
  type ExportTarget,
  type FileHash,
  type Grant,
  type GrantChange,
  type GuestNetwork,
  type GuestNetworkSite,
  type GuestPorts,
  type HostedEnd,
  type HostedWorkload,
  type HostingDriver,
  type HostingTarget,
  type HostTraits,
  type ImageStatus,
  type IncomingObject,
  isDwcpError,
  type KeyId,
  type Lanes,
  type LeftMemory,
  type LentMemory,
  type LinkForecast,
  type LinkId,
  type LinkSample,
  type Logger,
  type LogPosition,
  type LogRecord,
  type MemberState,
  type MessageTransport,
  type NetworkMode,
  type NodeId,
  type ObjectProgress,
  type ObjectReceipt,
  type OutputGate,
  type PageCopy,
  type PagePipe,
  type PageSink,
  type PageSource,
  type PeerChange,
  type PeerTrust,
  type PipedPages,
  type PlacedGuest,
  type PrimaryReplica,
  type Principal,
  type PublishedPortStatus,
  type Quantiles,
  type Region,
  type ReplicaDisk,
  type ReplicaStats,
  type ReplicaStore,
  type ReusedBytes,
  type RunSender,
  type SignedItem,
  type SigningDomain,
  type Snapshot,
  type SnapshotCare,
  type SnapshotFile,
  type SnapshotOrder,
  type SnapshotStore,
  type StandbyHold,
  type StateChunk,
  type StoppedBy,
  type StoredBytes,
  type StoredWorkload,
  type TlsCredentials,
  type TrafficClass,
  type TrustChange,
  type TrustDomain,
  type UpgradeReport,
  type UpgradeWork,
  type Workload,
  type WorkloadDisks,
  type WorkloadId,
  type WorkloadImage,
  type WorkloadManifest,
  type WorkloadSleep,
  type WorkloadSpec,
  type WorkloadTarget,
  type WorkloadTiming,
} from '@dwcp/interface'
export type {
  MigrateOptions,
  MigrationLimits,
  MigrationPhase,
  MigrationProgress,
  MigrationReport,
  MigrationRound,
  PrefetchOptions,
  PrefetchReport,
} from '@dwcp/migration'
export { acceptAuthority, discardIdentity, shareAuthority } from '@dwcp/security'
export type {
  ProgramLine,
  SliceInput,
  WasmDriverOptions,
  WasmErrorCode,
  WasmRequestOptions,
  WasmStats,
  WasmWorkload,
  WorkloadEnd,
  WorkloadRequest,
} from '@dwcp/wasm'
export type { LogShipping } from '@dwcp/wasm/durable'
export type { ModuleTraits } from '@dwcp/wasm/host'
export { type RenewOptions, renewCertificate } from './certificates/direct-renewal.js'
export { type Joined, type JoinOptions, joinCluster } from './certificates/join-cluster.js'
export type { MembershipTransport } from './certificates/membership-transport.js'
export type { WorkloadAnswer } from './client/open-request.js'
export type { WorkloadRequestOptions } from './client/requester.js'
export {
  type ClientOptions,
  type ClusterAccess,
  type ConnectClientOptions,
  connectClient,
  type DwcpClient,
  type WorkloadClient,
} from './connect-client.js'
export type { CoreErrorCode, DwcpErrorCode } from './errors.js'
export type { BackupAccess, CheckpointReport, CopyOptions, MachineBackups } from './extensions/backup-types.js'
export type { ArrivalOptions, Departure, HandOverAccess } from './extensions/hand-over-types.js'
export type { ImageAccess } from './extensions/image-types.js'
export type { NodeExtensions } from './extensions/node-extensions.js'
export type { FlagChanges, FlagOrder } from './flags/flag-orders.js'
export type { Flags } from './flags/flags.js'
export type { FlagsStatus } from './flags/flags-file.js'
export type { OffWorkload, OffWorkloadStatus } from './fleet/disk-records.js'
export type { Feature } from './fleet/features.js'
export type {
  FleetChange,
  FleetLinkStatus,
  FleetMember,
  FleetMigrateOptions,
  FleetMigrationReport,
  FleetOrderOptions,
  FleetWorkload,
  NodeFleet,
  NodeMigrationReport,
  NodeResources,
  PlacementChoice,
  PrepareOptions,
  RelayedLink,
  StopOptions,
  UnreachablePair,
  WorkloadInfo,
} from './fleet/fleet-types.js'
export type { NodeRights, Right, RightHolders } from './fleet/rights.js'
export type { Job, JobKind, JobState } from './jobs/job-types.js'
export type { ImageHealth, ImageUpgradeOptions } from './kinds/image-upgrade.js'
export type { KindOptions } from './kinds/kinds.js'
export type { ImageSpec, MachineOptions, MachineSpec, Runnable, RunSpec } from './kinds/run-spec.js'
export type { LinkStatus } from './links/link-monitor.js'
export { formatAddress, parseAddress } from './links/peer-directory.js'
export type { LogLine, LogOptions } from './logs/log-types.js'
export type { DrainOptions, DrainProgress, DrainReport } from './node/drain-types.js'
export type { NodeGroupOptions } from './node/node-group.js'
export type { DwcpNode, Movable, NodeChange, NodeOptions, NodeWorkload } from './node/node-options.js'
export {
  type AddedOperation,
  type DryRun,
  defineOperation,
  type NodeOperations,
  type OperationCall,
  type OperationCaller,
  type OperationChange,
  type OperationDescription,
  type OperationSchema,
  type OperationTrace,
  type ReadonlyResult,
  type Role,
} from './node/operation-types.js'
export { startNode } from './node/start-node.js'
export type {
  EffectContext,
  EffectOptions,
  FeedEntry,
  FeedOptions,
  ProgramCallOptions,
  ProgramCalls,
  ProgramClient,
  ProgramRequest,
  ProgramResponse,
  ProgramTarget,
  Remote,
  RemoteFeed,
  RemoteOptions,
} from './programs/calls/program-types.js'
export type { UpgradedWorkload, UpgradeOptions } from './programs/calls/upgrade-reports.js'
export type { EnvEntry, EnvReport, NodeEnv } from './programs/settings/env-types.js'
export {
  callAsTenant,
  type DeclaredEnv,
  type DeclaredMachine,
  type DeclaredWorkload,
  type LastBackup,
  type NodeRules,
  type TenantRules,
} from './rulebook.js'
export type { MigrationTarget } from './scheduling/migration-targets.js'
export type { RunOptions, StartedWorkload } from './scheduling/run-options.js'
export type { NamedCaller } from './workloads/batch-types.js'
export type { DurableOptions, DurableStatus } from './workloads/durable-types.js'
export type { CallCounts, WorkloadFigures } from './workloads/figure-types.js'
export type { DiskFault, DiskStatus, FindProblems, ReportedProblem } from './workloads/health-types.js'
export type { AnswerEvent, ArrivalEvent, MigrationTrace } from './workloads/node-counts.js'
export type { EffectUse } from './workloads/owned-programs.js'
export type { RequestEvent } from './workloads/request-handler.js'
export {
  deriveStatus,
  type StandbyStatus,
  type StatusFacts,
  type WorkloadActivity,
  type WorkloadState,
  type WorkloadStatus,
  type WorkloadStatusName,
} from './workloads/workload-status.js'
