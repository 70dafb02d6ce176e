export { readBytes } from './amounts.js'
export type {
  ArchiveBytes,
  ArchiveChain,
  ArchiveOptions,
  ArchiveReport,
  ArchiveRestoreOptions,
  ArchiveSink,
  ArchiveStore,
  DiskExport,
  DiskExportOptions,
  ExportedBytes,
  Snapshot,
  SnapshotCare,
  SnapshotFile,
  SnapshotOrder,
  SnapshotStore,
} from './archives.js'
export { CLASS_REQUEST, type FeedWait, type FeedWaits, type SocketOrder, type SocketRequest } from './class-protocol.js'
export type { ClassOptions, ClassShare } from './class-shares.js'
export { type Clock, systemClock } from './clock.js'
export type { DecodeLimits, Decoder, Encoder, EncoderStats, StateCodec } from './codec.js'
export type { DiskStore, WorkloadDisks } from './disks.js'
export type {
  DriverCapabilities,
  Durability,
  DurabilitySite,
  DurableStart,
  HostingDriver,
  HostingTarget,
  HostTraits,
  ReplicaStore,
  WorkloadImage,
  WorkloadSpec,
} from './driver.js'
export type {
  AddDiskOptions,
  CopyCheck,
  CopyVerdict,
  DiskContent,
  DurableSettings,
  LogPosition,
  LogRecord,
  OutputGate,
  PrimaryReplica,
  ReplicaDisk,
  ReplicaStats,
  StoppedBy,
  StoredWorkload,
} from './durability.js'
export type { EndCause } from './ending.js'
export { DwcpError, type DwcpErrorOptions, isDwcpError } from './errors.js'
export type {
  FleetNode,
  FleetTask,
  FleetTraffic,
  GeoLocation,
  GpuDemand,
  GpuDevice,
  MaintenanceWindow,
  Resources,
  ServicePlace,
  Topology,
} from './fleet.js'
export type { DoorStatus, GuestNetwork, GuestNetworkSite, GuestPorts, PlacedGuest, PublishedPortStatus } from './guest-network.js'
export type {
  Action,
  ClusterId,
  CredentialSource,
  Decision,
  Digest,
  DigestAlgorithm,
  Evidence,
  EvidenceSink,
  Identity,
  KeyId,
  NodeId,
  PeerTrust,
  Principal,
  SignedItem,
  SigningDomain,
  TlsCredentials,
  TrustChange,
  TrustDomain,
  TrustStore,
} from './identity.js'
export type { ImageStatus } from './image-status.js'
export type { CommandId, LogPartition, LogStatus, ReplicatedLog, StateMachine } from './log.js'
export { type Logger, silentLogger } from './logger.js'
export type { MachineOrder, MachineProvider, RentedMachine } from './machine-provider.js'
export type { DurableOwnership, Grant, GrantChange, Ownership, OwnershipLedger, WorkloadId } from './ownership.js'
export type { BaselineImage, Lanes, LeftMemory, PagePipe, PageSink, PageSource, PipedPages } from './page-pipe.js'
export type { LinkForecast, LinkId, LinkSample, Quantiles, RateAdvisor } from './rate.js'
export type { MemberState, Roster, RosterEntry, Signer } from './roster.js'
export type { CarriedRun, PeerPipe, ReceiveRun, StateDisk } from './state-disk.js'
export type { FileHash, RunSender, StoredBytes } from './stored-bytes.js'
export type {
  Address,
  ByteSource,
  IncomingObject,
  MessageTransport,
  NetworkMode,
  ObjectProgress,
  ObjectReceipt,
  PeerChange,
  PeerDirectory,
  TrafficClass,
} from './transport.js'
export type { ClassMigration, UpgradeReport, UpgradeWork } from './upgrade-report.js'
export type {
  ExportControl,
  ExportSteering,
  ExportTarget,
  HostedEnd,
  HostedWorkload,
  LentMemory,
  PageCopy,
  Region,
  ReusedBytes,
  StandbyHold,
  StateChunk,
  Workload,
  WorkloadDriver,
  WorkloadManifest,
  WorkloadSleep,
  WorkloadTarget,
  WorkloadTiming,
} from './workload.js'
