// The requests that a program takes and the answers that it gives, for clients, gateways and the runner of effects.
export { type FeedWaits, MAX_MESSAGE_BYTES, SOCKETS_METHOD, type SocketNotice, type SocketOrder, type SocketRequest } from '@dwcp/interface'
export {
  decodeLogLine,
  type EnvChange,
  type EnvSecret,
  type EnvState,
  encodeEnv,
  LOGGED_NAME_LENGTH,
  type LoggedLine,
  type LogLevel,
  MAX_ENV_LENGTH,
  MAX_ENV_NAMES,
  whyEnvIsTooLarge,
  whyNoEnvName,
} from './messages/env.js'
export type { ProgramErrorCode } from './messages/failure.js'
export { decodeFieldWarning, type FieldWarning } from './messages/field-warnings.js'
export {
  type Call,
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
export { ProgramError } from './messages/program-error.js'
export { standInOf } from './messages/stand-in.js'
export { readValue, toJson, writeValue } from './messages/values.js'
