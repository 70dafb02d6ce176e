import { messageOf } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { KvError, type KvErrorCode } from '../kv/kv-error.js'

/** Parts of etcd's error messages (`rpctypes/error.go`). They are compared, because the gateway does not pass on error codes. */
const REFUSALS: readonly (readonly [string, KvErrorCode])[] = [
  ['revision has been compacted', 'ERR_KV_COMPACTED'],
  ['is a future revision', 'ERR_KV_FUTURE_REVISION'],
  ['lease not found', 'ERR_KV_LEASE_NOT_FOUND'],
  ['duplicate key given', 'ERR_KV_OVERLAP'],
  ['key is not provided', 'ERR_KV_LIMIT'],
  ['too many operations', 'ERR_KV_LIMIT'],
  ['too large', 'ERR_KV_LIMIT'],
  ['larger than max', 'ERR_KV_LIMIT'],
  ['database space exceeded', 'ERR_KV_FULL'],
  ['permission denied', 'ERR_KV_DENIED'],
  ['user name is empty', 'ERR_KV_DENIED'],
  ['authentication failed', 'ERR_KV_DENIED'],
  ['authentication is not enabled', 'ERR_KV_DENIED'],
]

/** Errors from before anything was proposed. An invalid token is one that has expired. */
const NOT_TRIED = [
  'no leader',
  'proposal dropped',
  'too many requests',
  'invalid auth token',
  'auth store is old',
  'not supported for learner',
]

/** The error for a refusal: `ERR_KV_…` if etcd decided, otherwise one that says whether the request may have been applied. */
export function refusal(said: string, endpoint: string): DwcpError {
  const code = REFUSALS.find(([part]) => said.includes(part))?.[1]
  if (code !== undefined) return new KvError(code, `etcd at ${endpoint} refused: ${said}`)
  const isRefused = NOT_TRIED.some((part) => said.includes(part))
  return unanswered(isRefused, endpoint, new Error(said))
}

export function unanswered(isRefused: boolean, endpoint: string, cause: unknown): DwcpError {
  const why = cause === undefined ? 'no answer' : messageOf(cause)
  if (isRefused)
    return new DwcpError('ERR_LOG_REFUSED', `etcd at ${endpoint} did not take the request (${why}): try again`, { retryable: true, cause })
  const text = `etcd at ${endpoint} may have applied the request or not (${why}): read to find out`
  return new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', text, { cause })
}
