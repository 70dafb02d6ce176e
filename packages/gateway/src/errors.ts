import { DwcpError } from '@dwcp/interface'

/** The error codes of this package. Its README explains the cause of each and what to do. */
export type GatewayErrorCode =
  | 'ERR_GATEWAY_BUSY'
  | 'ERR_GATEWAY_FORBIDDEN'
  | 'ERR_GATEWAY_KEY_REUSED'
  | 'ERR_GATEWAY_LISTEN'
  | 'ERR_GATEWAY_NAME_TAKEN'
  | 'ERR_GATEWAY_NOT_FOUND'
  | 'ERR_GATEWAY_RATE'
  | 'ERR_GATEWAY_REQUEST'
  | 'ERR_GATEWAY_TOKEN'
  | 'ERR_GATEWAY_TOO_LARGE'
  | 'ERR_GATEWAY_UNREACHABLE'

export function gatewayError(code: GatewayErrorCode, message: string, cause?: unknown): DwcpError<GatewayErrorCode> {
  const retryable = code === 'ERR_GATEWAY_BUSY' || code === 'ERR_GATEWAY_RATE'
  return new DwcpError(code, message, { retryable, ...(cause !== undefined && { cause }) })
}

export const tokenExpired = (message: string): DwcpError<GatewayErrorCode> =>
  new DwcpError('ERR_GATEWAY_TOKEN', message, { details: { reason: 'expired' } })
