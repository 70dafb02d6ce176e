import type { ServerResponse } from 'node:http'
import { asError, codeOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { publicDetails } from './public-details.js'

/** An error as a caller gets it. */
export interface Failure {
  readonly status: number
  readonly error: { readonly code: string; readonly message: string; readonly [field: string]: unknown }
}

/** Other errors of the SDK say that the order does not fit the state, or that it may be repeated. */
const STATUSES: Readonly<Record<number, RegExp>> = {
  400: /^ERR_(GATEWAY_REQUEST|CORE_(OPERATION|ADDRESS|FLAGS)|CONTROL_SPEC|PROGRAM_BAD_REQUEST)$/,
  401: /^ERR_GATEWAY_TOKEN$/,
  403: /^ERR_(GATEWAY_FORBIDDEN|CORE_DENIED)$/,
  404: /^ERR_(GATEWAY_NOT_FOUND|CORE_UNKNOWN_WORKLOAD|CONTROL_UNKNOWN|PROGRAM_NO_MEMBER)$/,
  410: /_(FEED_GAP|WORKLOAD_ENDED|HANDED_OVER)$/,
  413: /^ERR_(GATEWAY_TOO_LARGE|WORKLOAD_LIMIT)$/,
  422: /^ERR_GATEWAY_KEY_REUSED$/,
  429: /^ERR_GATEWAY_RATE$/,
  500: /_(PROGRAM_(THREW|STOPPED|INTERRUPTED)|WORKLOAD_(TRAPPED|FAILED))$/,
  503: /^ERR_CORE_(CLOSED|STOPPED)$/,
  504: /^ERR_CORE_NO_ANSWER$/,
}

export function failureOf(thrown: unknown): Failure {
  const { name, message } = asError(thrown)
  const details = publicDetails(thrown)
  if (isDwcpError(thrown, 'ERR_CORE_HANDED_OVER') && typeof thrown.details['location'] === 'string')
    return { status: 307, error: { code: thrown.code, message, retryable: false, ...thrown.details, details } }
  // An operation refuses an argument with these two. What a class has thrown may have the same name.
  const isRefusal = (name === 'TypeError' || name === 'RangeError') && (!isDwcpError(thrown) || thrown.code === 'ERR_CORE_ADDRESS')
  const code = isRefusal ? 'ERR_GATEWAY_REQUEST' : codeOf(thrown)
  // The program has not carried the request out, and can take it later.
  if (isDwcpError(thrown) && thrown.details['isFull'] === true) return { status: 503, error: { code, message, retryable: true, details } }
  const retryable = isDwcpError(thrown) && thrown.retryable
  const status = Object.entries(STATUSES).find(([, codes]) => codes.test(code))?.[0] ?? (retryable ? 503 : isDwcpError(thrown) ? 409 : 500)
  const ofProgram = code.endsWith('_PROGRAM_THREW') && { name, stack: asError(thrown).stack }
  const ofRoute = isDwcpError(thrown) && thrown.details['isUnknownOperation'] === true && { isUnknownOperation: true }
  return { status: Number(status), error: { code, message, retryable, details, ...ofProgram, ...ofRoute } }
}

export function sendFailure(response: ServerResponse, { status, error }: Failure): void {
  if (response.headersSent) return void response.end(`event: error\ndata: ${JSON.stringify({ error })}\n\n`)
  if (status === 307) response.setHeader('location', String(error['location']))
  if (status === 401) response.setHeader('www-authenticate', 'Bearer')
  if (status === 429 || status === 503) response.setHeader('retry-after', '1')
  send(response, status, JSON.stringify({ error }))
}

export function send(response: ServerResponse, status: number, body: string | Uint8Array, type = 'application/json'): void {
  const length = String(Buffer.byteLength(body))
  const headers = ['content-type', type, 'content-length', length, 'cache-control', 'no-store', 'x-content-type-options', 'nosniff']
  response.writeHead(status, headers).end(body)
}
