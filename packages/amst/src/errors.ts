import { DwcpError, type DwcpErrorOptions } from '@dwcp/interface'

/** The error codes of this package, without each {@link AmstFurtherErrorCode}. Its README lists causes and remedies. */
export const AMST_ERROR_CODES = [
  'ERR_AMST_CANCELLED',
  'ERR_AMST_CLOSED',
  'ERR_AMST_CORRUPT',
  'ERR_AMST_HANDSHAKE',
  'ERR_AMST_IDENTITY',
  'ERR_AMST_INCOMPLETE',
  'ERR_AMST_LIMIT',
  'ERR_AMST_LOCKED',
  'ERR_AMST_NO_HANDLER',
  'ERR_AMST_PATH',
  'ERR_AMST_PEER_LOST',
  'ERR_AMST_PLAINTEXT_REFUSED',
  'ERR_AMST_PROTOCOL',
  'ERR_AMST_READ_ONLY',
  'ERR_AMST_REFUSED',
  'ERR_AMST_REJECTED',
  'ERR_AMST_REQUEST_FAILED',
  'ERR_AMST_SECURITY_MISMATCH',
  'ERR_AMST_SINK',
  'ERR_AMST_SOURCE_CHANGED',
  'ERR_AMST_SOURCE_LENGTH',
  'ERR_AMST_TIMEOUT',
  'ERR_AMST_TLS',
  'ERR_AMST_UNREACHABLE',
  'ERR_AMST_UNTRUSTED',
  'ERR_AMST_VERSION',
] as const
/** One of {@link AMST_ERROR_CODES}. @public */
export type AmstErrorCode = (typeof AMST_ERROR_CODES)[number]

const FURTHER_CODES = [
  'ERR_AMST_NAME_ALIAS',
  'ERR_AMST_NAME_CHARACTER',
  'ERR_AMST_NAME_DEVICE',
  'ERR_AMST_NAME_ENCODING',
  'ERR_AMST_NAME_ENDING',
  'ERR_AMST_NAME_TAKEN',
  'ERR_AMST_RELAY',
] as const
/**
 * What goes wrong with relays, and with the names of files on Windows and macOS. It is a type of its own, because programs may handle
 * every {@link AmstErrorCode}. @public
 */
export type AmstFurtherErrorCode = (typeof FURTHER_CODES)[number]
export const ALL_CODES: readonly (AmstErrorCode | AmstFurtherErrorCode)[] = [...AMST_ERROR_CODES, ...FURTHER_CODES]

/** The errors that this package throws and rejects with. @public */
export type AmstError = DwcpError<AmstErrorCode | AmstFurtherErrorCode>

export const amstError = (code: AmstError['code'], message: string, options?: DwcpErrorOptions): AmstError =>
  new DwcpError(code, message, options)

export const messageTooLong = (payload: Uint8Array, limitBytes: number): RangeError =>
  new RangeError(`a message of ${payload.byteLength} bytes is past the limit of ${limitBytes}: send it as an object`)
