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
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type BaselineStore,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type ChangeValue,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  createDecoder,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  createDictionaryStore,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  createEncoder,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  createMemoryStore,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type DecoderOptions,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type DictionaryStore,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type DocumentSet,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type DocumentSetDecodeOptions,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  decodeChanges,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  decodeDocumentBytes,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  decodeDocuments,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type EncodeOptions,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type EncoderInput,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type EncoderOptions,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  encodeChanges,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  encodeDocumentBytes,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  encodeDocuments,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type JsonValue,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type ObjectDecoder,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type ObjectEncoder,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  openDiskStore,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type PageNumbers,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type PageSet,
  /** @deprecated Import it from `@dwcp/core/encoding`. */
  type PageSetDecodeOptions,
} from '@dwcp/hde'
export {
  /** @deprecated Import it from `@dwcp/core/delta`. */
  bytesBase,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  createDeltaDecoder,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  createDeltaEncoder,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaBase,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaDecodeOptions,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaDecoder,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaEncodeOptions,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaEncoder,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaLevel,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaLimits,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaStats,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  type DeltaSummary,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  fileBase,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  inspectDelta,
  /** @deprecated Import it from `@dwcp/core/delta`. */
  joinedBase,
} from '@dwcp/hde/delta'
export type {
  Action,
  AddDiskOptions,
  Address,
  ArchiveBytes,
  ArchiveChain,
  ArchiveOptions,
  ArchiveReport,
  ArchiveRestoreOptions,
  ArchiveSink,
  ArchiveStore,
  ByteSource,
  ClassMigration,
  ClassOptions,
  Clock,
  ClusterId,
  CopyCheck,
  CopyVerdict,
  CredentialSource,
  Decision,
  Digest,
  DiskContent,
  DiskExport,
  DiskExportOptions,
  DiskStore,
  DoorStatus,
  DriverCapabilities,
  Durability,
  DurabilitySite,
  DurableSettings,
  DurableStart,
  EncoderStats,
  EndCause,
  Evidence,
  ExportControl,
  ExportedBytes,
  ExportSteering,
  ExportTarget,
  FileHash,
  Grant,
  GrantChange,
  GuestNetwork,
  GuestNetworkSite,
  GuestPorts,
  HostedEnd,
  HostedWorkload,
  HostingDriver,
  HostingTarget,
  HostTraits,
  ImageStatus,
  IncomingObject,
  KeyId,
  Lanes,
  LeftMemory,
  LentMemory,
  LinkForecast,
  LinkId,
  LinkSample,
  Logger,
  LogPosition,
  LogRecord,
  MemberState,
  MessageTransport,
  NetworkMode,
  NodeId,
  ObjectProgress,
  ObjectReceipt,
  OutputGate,
  PageCopy,
  PagePipe,
  PageSink,
  PageSource,
  PeerChange,
  PeerTrust,
  PipedPages,
  PlacedGuest,
  PrimaryReplica,
  Principal,
  PublishedPortStatus,
  Quantiles,
  Region,
  ReplicaDisk,
  ReplicaStats,
  ReplicaStore,
  ReusedBytes,
  RunSender,
  SignedItem,
  SigningDomain,
  Snapshot,
  SnapshotCare,
  SnapshotFile,
  SnapshotOrder,
  SnapshotStore,
  StandbyHold,
  StateChunk,
  StoppedBy,
  StoredBytes,
  StoredWorkload,
  TlsCredentials,
  TrafficClass,
  TrustChange,
  TrustDomain,
  UpgradeReport,
  UpgradeWork,
  Workload,
  WorkloadDisks,
  WorkloadId,
  WorkloadImage,
  WorkloadManifest,
  WorkloadSleep,
  WorkloadSpec,
  WorkloadTarget,
  WorkloadTiming,
} from '@dwcp/interface'
export { DwcpError, type DwcpErrorOptions, isDwcpError } from '@dwcp/interface'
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
export { createPrecopyPolicy, type PrecopyDecision, type PrecopyPolicyOptions, type RoundMeasurements } from '@dwcp/migration/host'
export {
  /** @deprecated Import it from `@dwcp/core/security`. */
  type Authority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type AuthorityOptions,
  acceptAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  createAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  createTrustStore,
  discardIdentity,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type Enrolled,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type EnrollOptions,
  /** @deprecated Import it from `@dwcp/core/security`. */
  enroll,
  /** @deprecated Import it from `@dwcp/core/security`. */
  foundCluster,
  /** @deprecated Import it from `@dwcp/core/security`. */
  hasAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  hasIdentity,
  /** @deprecated Import it from `@dwcp/core/security`. */
  hasTrustStore,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type IdentityOptions,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type Installation,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type InstalledCertificate,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type Invitation,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type InviteOptions,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type IssuedCertificate,
  /** @deprecated Import it from `@dwcp/core/security`. */
  installBundle,
  /** @deprecated Import it from `@dwcp/core/security`. */
  isJoinRequest,
  isSharedAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  isStatement,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type Member,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type NewCertificate,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type NodeIdentity,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type NodeTrust,
  /** @deprecated Import it from `@dwcp/core/security`. */
  openAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  openIdentity,
  /** @deprecated Import it from `@dwcp/core/security`. */
  openTrustStore,
  /** @deprecated Import it from `@dwcp/core/security`. */
  revokeMember,
  /** @deprecated Import it from `@dwcp/core/security`. */
  rotateAuthority,
  shareAuthority,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type TrustList,
  /** @deprecated Import it from `@dwcp/core/security`. */
  type TrustOptions,
} from '@dwcp/security'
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
export {
  /** @deprecated Import it from `@dwcp/core/samples`. */
  HashChainVerifier,
  /** @deprecated Import it from `@dwcp/core/samples`. */
  hashChain,
  /** @deprecated Import it from `@dwcp/core/samples`. */
  kv,
  /** @deprecated Import it from `@dwcp/core/samples`. */
  loadWorkload,
  type MigrationPlan,
  type ModuleTraits,
  moduleTraits,
  planMigrations,
  /** @deprecated Import it from `@dwcp/core/samples`. */
  simulation,
  /** @deprecated Import it from `@dwcp/core/samples`. */
  workloadPath,
} from '@dwcp/wasm/host'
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
export type { BackupCopy, CopiesReport, CopyFinding, CopyStatus } from './durable/copy-types.js'
export {
  /** @deprecated Import it from `@dwcp/core/v1`. */
  decodeV1Packet,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  encodeV1Packet,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  listenV1,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  sendV1,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Limits,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1ListenOptions,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Plaintext,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Progress,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1ReceiveOptions,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Saved,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1SaveOptions,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1SendOptions,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Sent,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Server,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1ServerStats,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Terms,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  type V1Transfer,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  v1DiskBaselineId,
  /** @deprecated Import it from `@dwcp/core/v1`. */
  v1MemoryBaselineId,
} from './entries/v1.js'
export type { CoreErrorCode, DwcpErrorCode } from './errors.js'
export type { BackupAccess, CheckpointReport, CopyOptions, MachineBackups } from './extensions/backup-types.js'
export type { ArrivalOptions, Departure, HandOverAccess } from './extensions/hand-over-types.js'
export type { ImageAccess } from './extensions/image-types.js'
export type { NodeExtensions } from './extensions/node-extensions.js'
export type { FlagChanges, FlagOrder } from './flags/flag-orders.js'
export { FLAG_DEFAULTS, type FlaggedComponent, type Flags, parseFlags, rolloutBucket, usesV3 } from './flags/flags.js'
export type { FlagsStatus } from './flags/flags-file.js'
export type { OffWorkload, OffWorkloadStatus } from './fleet/disk-records.js'
export type { Feature } from './fleet/features.js'
export type { FlagsOfNode, FleetFlags } from './fleet/flag-exchange.js'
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
  ROLES,
  type Role,
} from './node/operation-types.js'
export { startNode } from './node/start-node.js'
export { allowedHosts } from './programs/calls/allowed-hosts.js'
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
export { SECRETS_PREFIX } from './programs/settings/secret-shelf.js'
export { hasUpgradedMethod } from './programs/upgraded-method.js'
export {
  backupInWords,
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
export type { CallCounts, FigurePoint, WorkloadFigures } from './workloads/figure-types.js'
export type {
  DiskFault,
  DiskStatus,
  DownWorkload,
  FindProblems,
  GroupHealth,
  Health,
  Problem,
  ReportedProblem,
} from './workloads/health-types.js'
export type { AnswerEvent, ArrivalEvent, MigrationTrace, NodeCounts } from './workloads/node-counts.js'
export type { EffectUse } from './workloads/owned-programs.js'
export type { RequestEvent } from './workloads/request-handler.js'
export { programOfShard, shardedModule, unshardedModule } from './workloads/shard-count.js'
export type {
  StandbyStatus,
  StatusFacts,
  WorkloadActivity,
  WorkloadState,
  WorkloadStatus,
  WorkloadStatusName,
} from './workloads/workload-status.js'
export { deriveStatus, statusInWords, WORKLOAD_STATUSES } from './workloads/workload-status.js'
