// The entry `@dwcp/interface/internal` adds what only the repository uses. It promises nothing.

export { readCores, readDuration } from './amounts.js'
export { decodeBounded } from './bounded-msgpack.js'
export {
  BODY_METHOD,
  BODY_POLL_MS,
  CLASS_ANSWER,
  DOWNLOAD_FUNCTION,
  EFFECT_NUMBERS_BYTES,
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
  STREAM_TIMEOUT_MS,
} from './class-protocol.js'
export { type ClassShares, checkRate, DEFAULT_CLASSES, resolveClasses } from './class-shares.js'
export type { Random } from './clock.js'
export { type BootOrder, uidOfDisks } from './disks.js'
export { decodeEnding, encodeEnding, LOST_WITH_PROCESS } from './ending.js'
export { POOL_LABEL, SPOT_LABEL } from './fleet.js'
export * from './index.js'
export { olderMessages } from './older-messages.js'
export type { PipeRun } from './page-pipe.js'
export type { Parser, RequestClient } from './questions.js'
export type { Copies, ReplicatedWorkload } from './state-disk.js'
export { TRAFFIC_CLASSES } from './transport.js'
