import { asError, codeOf, detailsOf, similarWord } from '@dwcp/base'
import { DwcpError, isDwcpError, olderMessages } from '@dwcp/interface/internal'
import type { CodeWithReason, ErrorReason, NodeErrorCode } from './described.js'

/** The code of each error that a client throws. A node of a later version may have further ones. */
export type FleetErrorCode =
  NodeErrorCode | 'ERR_CLIENT_CLOSED' | 'ERR_CLIENT_OUTCOME_UNKNOWN' | 'ERR_CLIENT_TIMEOUT' | 'ERR_CLIENT_UNREACHABLE'

/** Whether `value` is an error of a client, and has `code` if that is given. Unlike with `isDwcpError`, a misspelt code or reason does not compile. */
export function isFleetError<Code extends FleetErrorCode = FleetErrorCode>(
  value: unknown,
  code?: Code,
): value is DwcpError<Code> & ([Code] extends [CodeWithReason] ? { readonly details: { readonly reason?: ErrorReason } } : unknown) {
  return isDwcpError(value, code)
}

/** The error for a call that has got no answer. */
export function noAnswer(message: string, cause: unknown, isOutcomeUnknown: boolean): DwcpError {
  if (!isOutcomeUnknown) return new DwcpError('ERR_CLIENT_UNREACHABLE', message, { cause, retryable: true })
  return new DwcpError('ERR_CLIENT_OUTCOME_UNKNOWN', `${message}. The call may have been carried out`, { cause })
}

/** Whether the node that was called has given the call up because it is closing, which says nothing of the outcome. */
export const isClosing = (error: unknown): boolean =>
  isDwcpError(error, 'ERR_GATEWAY_BUSY') || (isDwcpError(error, 'ERR_CORE_CLOSED') && error.details['node'] === undefined)

/** Whether a call was refused because the node, which is then one of 3.4.0, lacks the operation. */
export const isUnknownOperation = (error: unknown): boolean =>
  isDwcpError(error, 'ERR_CORE_OPERATION') && detailsOf(error.cause)['isUnknownOperation'] === true

/** Whether a member has refused to conclude anything, since it reaches no majority of its group. It has done nothing. */
export const isUnproven = (error: unknown): boolean => isDwcpError(error, 'ERR_CORE_BUSY') && error.details['reason'] === 'no-majority'

export const unproven = (message: string): DwcpError =>
  new DwcpError('ERR_CORE_BUSY', message, { retryable: true, details: { reason: 'no-majority' } })

/** Whether a node of 3.4.0 has refused what a newer one takes. It has done nothing. */
export const isTooNew = (error: unknown): boolean =>
  isDwcpError(error) && (error.details['isUnknownOperation'] === true || olderMessages.lacksArgument(error.message))

export const refusal = (message: string): DwcpError => new DwcpError('ERR_CORE_OPERATION', `${message}. Nothing was done`)

/** Checks the names of options. @throws `ERR_CORE_OPERATION` for one that is not `known`. */
export function checkOptions(owner: string, options: object, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null) throw refusal(`the options of ${owner} must be an object`)
  const unknown = Object.keys(options).find((key) => !known.includes(key))
  if (unknown === undefined) return
  const meant = similarWord(unknown, known)
  throw refusal(`${owner} has no option "${unknown}": ${meant === undefined ? `it takes ${known.join(', ')}` : `write "${meant}"`}`)
}

/** @throws `ERR_CORE_OPERATION` for a time that no timer takes. */
export function checkTimeout(timeoutMs: number | undefined): void {
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs < 2 ** 31))
    throw refusal(`"timeoutMs" must be a number above 0 and below ${2 ** 31}`)
}

/** The codes under which a wrong call arrives. They differ by the transport, and the released ones must stay. */
const WRONG_CALL = /^ERR_(CLI_(CONTROL|USAGE)|CORE_(ADDRESS|FILE)|GATEWAY_(NOT_FOUND|REQUEST))$/

const OF_SOCKET: Readonly<Record<string, string>> = {
  ERR_CLI_NO_NODE: 'ERR_CORE_UNREACHABLE',
  ERR_CLI_NODE_RUNNING: 'ERR_CORE_NODE_RUNNING',
}

/** Gives a node's error the code that it has on all transports. */
export function uniformError(error: unknown): DwcpError {
  const { message } = asError(error)
  const { isUnknownOperation: isLacking, ...details } = detailsOf(error)
  const { causeCode, reason } = details
  let code = OF_SOCKET[codeOf(error)] ?? codeOf(error)
  // A node that is asked by another says that it has no room for what it cannot run. Asked directly, it says why.
  if (code === 'ERR_CORE_NO_ROOM' && typeof causeCode === 'string') return new DwcpError(causeCode, message, { cause: error })
  if (WRONG_CALL.test(code) || reason === 'bad-argument')
    code = reason === 'already-there' || reason === 'unknown-node' ? 'ERR_CORE_ADDRESS' : 'ERR_CORE_OPERATION'
  if (isDwcpError(error) && error.code === code && isLacking === undefined) return error
  return new DwcpError(code, message, { cause: error, details, retryable: isDwcpError(error) && error.retryable })
}
