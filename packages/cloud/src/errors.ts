import { DwcpError } from '@dwcp/interface'

/** The error codes of this package. Its README gives the cause and the remedy of each. */
export type CloudErrorCode = 'ERR_CLOUD_PROVIDER' | 'ERR_CLOUD_IN_USE'

export const cloudError = (code: CloudErrorCode, message: string): DwcpError<CloudErrorCode> => new DwcpError(code, message)
