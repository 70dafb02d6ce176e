// The control protocol was released as a part of the command, so its errors have the command's codes.

import { DwcpError, isDwcpError } from '@dwcp/interface'
import { detailsOf } from '../error-details.js'
import { asError, codeOf, messageOf } from '../error-text.js'

/** An error as it is sent to another process or printed as JSON. */
export interface ErrorRecord {
  readonly code: string
  readonly message: string
}

/** The codes of a node's errors that callers know by another name. */
const WIRE_CODES: Readonly<Record<string, string>> = {
  ERR_CORE_ADDRESS: 'ERR_CLI_USAGE',
  ERR_CORE_FILE: 'ERR_CLI_USAGE',
  ERR_CORE_NODE_RUNNING: 'ERR_CLI_NODE_RUNNING',
  ERR_CORE_OPERATION: 'ERR_CLI_CONTROL',
  ERR_CORE_UNREACHABLE: 'ERR_CLI_NO_NODE',
}

export function controlError(code: 'ERR_CLI_CONTROL' | 'ERR_CLI_INTERRUPTED', message: string, cause?: unknown): DwcpError {
  return new DwcpError(code, message, cause === undefined ? {} : { cause })
}

export const errorRecord = (error: unknown): ErrorRecord => ({
  code: WIRE_CODES[codeOf(error)] ?? codeOf(error),
  message: messageOf(error),
})

/** An operation refuses an argument with a TypeError or a RangeError, whose class does not get through the socket. */
export function operationErrorRecord(error: unknown): ErrorRecord & Pick<DwcpError, 'details' | 'retryable'> {
  const record = { ...errorRecord(error), retryable: isDwcpError(error) && error.retryable, details: detailsOf(error) }
  const isRefusal = record.code === 'ERR_UNKNOWN' && ['TypeError', 'RangeError'].includes(asError(error).name)
  return isRefusal ? { ...record, code: 'ERR_CLI_USAGE' } : record
}
