export type { ClassOptions, ClassShare } from '@dwcp/interface'
export type { CarrierKind, DirectCarrierKind } from './carriers/carrier.js'
export type { CarrierOptions } from './connect/carrier-negotiation.js'
export { connect } from './connect/connect.js'
export type { ConnectOptions, StreamCount } from './connect/connect-options.js'
export { type Enroll, type EnrollmentOptions, requestEnrollment } from './connect/enrollment.js'
export { listen } from './connect/listener.js'
export type { ListenOptions, Server } from './connect/server-types.js'
export type { DatagramStats } from './datagram/datagram-path.js'
export type { AmstError, AmstErrorCode, AmstFurtherErrorCode } from './errors.js'
export type { AmstLimits } from './limits.js'
export type { SendOptions } from './objects/outgoing-objects.js'
export type { Security, SecurityOptions } from './protocol/credentials.js'
export { keyExchangeOptions } from './protocol/key-exchange.js'
export { defaultSecurity } from './protocol/user-key.js'
export type { RelayLimits, RelayOptions } from './relay/relay-options.js'
export type { RateOptions } from './scheduling/rate-limit.js'
export type { ChannelHandler, RequestOptions } from './session/requests.js'
export type { NotifyOptions, Session } from './session/session-types.js'
export type { IncomingTransfer, ObjectReceiver, SavedObject, SaveOptions } from './storage/incoming-transfer.js'
export type { RangeSink, Sink } from './storage/sinks.js'
export { type BlockSource, type FileSourceOptions, fileSource, type SendSource } from './storage/sources.js'
export { openTransferJournal, type TransferJournal, type TransferJournalOptions } from './storage/transfer-journal.js'
export type { SessionMode } from './streams/path-mode.js'
export type { SessionStats, StreamStats } from './streams/stats.js'
export type { LinkAdvisor } from './transport/link-advice.js'
export { createTransport } from './transport/transport.js'
export type { AmstTransport, DialAddressOptions, TransportOptions } from './transport/transport-types.js'
export type { TreeLimits } from './tree/limits.js'
export { type SendTreeOptions, sendTree, type TreeOptions } from './tree/send-tree.js'
export { openTreeDirectory, type ServedTree, type TreeDirectory, type TreeDirectoryOptions } from './tree/tree-directory.js'
export type { TreeFailure, TreeProgress, TreeReport } from './tree/tree-report.js'
export type { V1Limits } from './v1/limits.js'
export { listenV1 } from './v1/listener.js'
export type { V1Plaintext } from './v1/plaintext.js'
export { sendV1, type V1SendOptions, type V1Sent } from './v1/send.js'
export type {
  V1ListenOptions,
  V1Progress,
  V1ReceiveOptions,
  V1Refusal,
  V1Saved,
  V1SaveOptions,
  V1Server,
  V1ServerStats,
  V1Terms,
  V1Transfer,
} from './v1/server.js'
