import { DwcpError, isDwcpError } from '@dwcp/interface'

/** The error codes of the command itself. The README of this package explains the cause of each and what to do. */
export type CliErrorCode =
  | 'ERR_CLI_USAGE'
  | 'ERR_CLI_CONTROL'
  | 'ERR_CLI_NODE_RUNNING'
  | 'ERR_CLI_NO_NODE'
  | 'ERR_CLI_NO_WORKLOAD'
  | 'ERR_CLI_NO_GROUP'
  | 'ERR_CLI_NO_KEY'
  | 'ERR_CLI_NO_ANSWER'
  | 'ERR_CLI_NO_LAB'
  | 'ERR_CLI_NO_GUEST'
  | 'ERR_CLI_NOT_VERIFIED'
  | 'ERR_CLI_LIBVIRT'
  | 'ERR_CLI_NOT_DRAINED'
  | 'ERR_CLI_UNHEALTHY'
  | 'ERR_CLI_CHILD'
  | 'ERR_CLI_SSH'
  | 'ERR_CLI_KUBE'
  | 'ERR_CLI_SERVICE'
  | 'ERR_CLI_INTERRUPTED'

export const EXIT = { done: 0, failed: 1, usage: 2, notHere: 3, notVerified: 4, interrupted: 130 } as const

const EXIT_BY_CODE: Readonly<Partial<Record<string, number>>> = {
  ERR_CLI_USAGE: EXIT.usage,
  ERR_CLI_NO_LAB: EXIT.notHere,
  ERR_CLI_NO_GUEST: EXIT.notHere,
  ERR_CLI_NOT_VERIFIED: EXIT.notVerified,
  ERR_CONTROL_BACKUP_DAMAGED: EXIT.notVerified,
  ERR_CLI_INTERRUPTED: EXIT.interrupted,
}

export function cliError(code: CliErrorCode, message: string, cause?: unknown): DwcpError<CliErrorCode> {
  return new DwcpError(code, message, cause === undefined ? {} : { cause })
}

export function usageError(message: string, cause?: unknown): DwcpError<CliErrorCode> {
  return cliError('ERR_CLI_USAGE', message, cause)
}

/** The error for an answer that this version of the command does not know. */
export const versionMismatch = (): DwcpError<CliErrorCode> =>
  cliError('ERR_CLI_CONTROL', 'the node runs another version of dwcp: use the same version for the node and the command')

export function exitCodeOf(error: unknown): number {
  return (isDwcpError(error) ? EXIT_BY_CODE[error.code] : undefined) ?? EXIT.failed
}

/** Throws the error again, as a usage error if a library has refused the value of an option. */
export function asUsageError(error: unknown): never {
  throw error instanceof RangeError ? usageError(error.message, error) : error
}
