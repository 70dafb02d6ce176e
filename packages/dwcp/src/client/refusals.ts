import { DwcpError, isDwcpError } from '@dwcp/interface'

/** With these codes a node says that the workload cannot answer now. They say nothing of what became of an earlier send of the request. */
const UNAVAILABLE: readonly string[] = [
  'ERR_CORE_STORED_WORKLOAD',
  'ERR_WORKLOAD_CRASHED',
  'ERR_WORKLOAD_DAMAGED',
  'ERR_WORKLOAD_DISK_FAILED',
  'ERR_WORKLOAD_DISK_FULL',
  'ERR_WORKLOAD_DIVERGED',
  'ERR_WORKLOAD_STATE',
  'ERR_WORKLOAD_UNRESPONSIVE',
]

/** Whether a refusal is about the workload's node or disk, and not about the request, so that a later send may be answered. */
export const isUnavailable = (error: unknown): boolean => isDwcpError(error) && UNAVAILABLE.includes(error.code)

/**
 * The error of a search that has failed, for a request that a node may have taken before the workload was gone.
 *
 * @param countsOnce - Whether the request has a named caller, so that it is safe to repeat.
 */
export function withUnknownOutcome(error: Error, countsOnce: boolean): Error {
  if (!isDwcpError(error)) return error
  const { code, details, message, retryable } = error
  return new DwcpError(code, `${message}; the request may have been carried out`, {
    retryable,
    details: { ...details, isOutcomeUnknown: true, countsOnce },
  })
}
