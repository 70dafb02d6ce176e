import { DwcpError, type DwcpErrorOptions } from '@dwcp/interface'

/** The error codes of this package. Its README gives the cause and remedy of each. */
export type AssErrorCode =
  | 'ERR_ASS_BUSY'
  | 'ERR_ASS_CLOSED'
  | 'ERR_ASS_DENIED'
  | 'ERR_ASS_DISK_FULL'
  | 'ERR_ASS_DOCUMENT_LIMIT'
  | 'ERR_ASS_EXCLUDED'
  | 'ERR_ASS_FULL'
  | 'ERR_ASS_GROUP_OUTDATED'
  | 'ERR_ASS_MALFORMED'
  | 'ERR_ASS_NO_GROUP'
  | 'ERR_ASS_NOT_OWNER'
  | 'ERR_ASS_STORAGE'
  | 'ERR_ASS_TIMEOUT'
  | 'ERR_ASS_TOO_LARGE'

export const stateError = (code: AssErrorCode, message: string, options?: DwcpErrorOptions): DwcpError<AssErrorCode> =>
  new DwcpError(code, message, options)
