// The entry `@dwcp/program/internal/wire` adds what only the repository uses. It promises nothing.

export { MAX_MESSAGE_BYTES, SOCKETS_METHOD, type SocketNotice } from '@dwcp/interface/internal'
export {
  decodeLogLine,
  type EnvChange,
  type EnvSecret,
  type EnvState,
  encodeEnv,
  LOGGED_NAME_LENGTH,
  type LoggedLine,
  type LogLevel,
  MAX_ENV_NAMES,
  whyEnvIsTooLarge,
  whyNoEnvName,
} from './messages/env.js'
export { decodeFieldWarning } from './messages/field-warnings.js'
export {
  decodeEffects,
  decodeFeedEvents,
  decodeFeedWaits,
  decodeHttpResponse,
  decodePiece,
  decodeResult,
  type Effect,
  encodeBodyRead,
  encodeCall,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeError,
  encodeFeedRead,
  encodeFeedWaits,
  encodeHttpRequest,
  encodeHttpResponse,
  encodePiece,
  encodeResult,
  type FeedEvents,
  type FeedRead,
  type HttpRequest,
  type HttpResponse,
  streamLengthOf,
  streamOf,
} from './messages/frames.js'
export { encodeNamesRead, type NamesRead } from './messages/object-names.js'
export { standInOf } from './messages/stand-in.js'
export { readValue, toJson, writeValue } from './messages/values.js'
export * from './wire.js'
