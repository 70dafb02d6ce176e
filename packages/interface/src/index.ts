export { readBytes, readCores, readDuration } from './amounts.js'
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
export { decodeBounded } from './bounded-msgpack.js'
export {
  BODY_METHOD,
  BODY_POLL_MS,
  CLASS_ANSWER,
  CLASS_REQUEST,
  DOWNLOAD_FUNCTION,
  EFFECT_NUMBERS_BYTES,
  type FeedWait,
  type FeedWaits,
  isCallerId,
  isFeedWaits,
  isLinkRequest,
  isObjectName,
  KEY_LANE,
  LINK_SILENT_SWEEPS,
  LINK_SWEEP_MS,
  MAX_ANSWER_LENGTH,
  MAX_EFFECTS_BYTES,
  MAX_MESSAGE_BYTES,
  MAX_OBJECT_NAME_LENGTH,
  MAX_PIECE_BYTES,
  MAX_STREAM_BYTES,
  MAX_UNCONFIRMED_LENGTH,
  nodeRequestHead,
  noEffectsAnswer,
  SOCKETS_METHOD,
  type SocketNotice,
  type SocketOrder,
  type SocketRequest,
  STREAM_TIMEOUT_MS,
} from './class-protocol.js'
export { type ClassOptions, type ClassShare, type ClassShares, checkRate, DEFAULT_CLASSES, resolveClasses } from './class-shares.js'
export { type Clock, type Random, systemClock } from './clock.js'
export type { DecodeLimits, Decoder, Encoder, EncoderStats, StateCodec } from './codec.js'
export { type BootOrder, type DiskStore, uidOfDisks, type WorkloadDisks } from './disks.js'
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
export { decodeEnding, type EndCause, type Ending, encodeEnding, LOST_WITH_PROCESS } from './ending.js'
export { DwcpError, type DwcpErrorOptions, isDwcpError } from './errors.js'
export type {
  FleetLink,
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
export { POOL_LABEL, SPOT_LABEL } from './fleet.js'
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
export { type OlderMessages, olderMessages } from './older-messages.js'
export type { DurableOwnership, Grant, GrantChange, Ownership, OwnershipLedger, WorkloadId } from './ownership.js'
export type { BaselineImage, Lanes, LeftMemory, PagePipe, PageSink, PageSource, PipedPages, PipeRun } from './page-pipe.js'
export type { Parser, RequestClient } from './questions.js'
export type { LinkForecast, LinkId, LinkSample, Quantiles, RateAdvisor } from './rate.js'
export type { MemberState, Roster, RosterEntry, Signer } from './roster.js'
export type { CarriedRun, Copies, PeerPipe, ReceiveRun, ReplicatedWorkload, StateDisk } from './state-disk.js'
export type { FileHash, RunSender, StoredBytes } from './stored-bytes.js'
export {
  type Address,
  type ByteSource,
  type IncomingObject,
  type MessageTransport,
  type NetworkMode,
  type ObjectProgress,
  type ObjectReceipt,
  type PeerChange,
  type PeerDirectory,
  TRAFFIC_CLASSES,
  type TrafficClass,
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
