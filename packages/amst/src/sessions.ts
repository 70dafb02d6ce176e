/** The part that a running node needs. It leaves out the transfer of file trees, which would take memory in each idle node. */
export type { DirectCarrierKind } from './carriers/carrier.js'
export { connect } from './connect/connect.js'
export type { ConnectOptions } from './connect/connect-options.js'
export { type Enroll, type EnrollmentOptions, requestEnrollment } from './connect/enrollment.js'
export { keyExchangeOptions } from './protocol/key-exchange.js'
export { defaultSecurity } from './protocol/user-key.js'
export type { Session } from './session/session-types.js'
export { createTransport } from './transport/transport.js'
export type { AmstTransport, TransportOptions } from './transport/transport-types.js'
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
