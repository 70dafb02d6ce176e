import { DwcpError } from '@dwcp/interface'

/** The error codes of this package. Its README gives the cause and the remedy of each. */
export type FederationErrorCode =
  | 'ERR_FEDERATION_NOT_OFFERED'
  | 'ERR_FEDERATION_NOT_TAKEN'
  | 'ERR_FEDERATION_PROTOCOL'
  | 'ERR_FEDERATION_SETUP'
  | 'ERR_FEDERATION_UNKNOWN_NODE'

export function federationError(code: FederationErrorCode, message: string): DwcpError<FederationErrorCode> {
  return new DwcpError(code, message)
}
