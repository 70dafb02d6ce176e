import { isDwcpError } from '@dwcp/interface'
import { type ApiAccess, openApi } from './api.js'
import { callOperation } from './api-calls.js'
import { checkOptions, checkTimeout, noAnswer, refusal, uniformError } from './errors.js'
import { type FleetClient, fleetClientOver } from './fleet-client.js'
import { linkedTo } from './linked-to.js'
import type { Json } from './resumptions.js'
import { type ApiWorkloadOptions, type WorkloadCalls, workloadCalls } from './workload-calls.js'

/** Where the HTTP API of a fleet is, and how it is called. */
export interface ConnectOptions extends ApiAccess {
  /** The APIs of one or more members of a group. The client stays with the first that answers and has a majority. */
  readonly urls: string | readonly string[]
}

/** A client over HTTP, which can also call workloads. */
export interface HttpFleetClient extends FleetClient, WorkloadCalls {}

const TIMEOUT_MS = 30_000

/**
 * Makes a client of a fleet's HTTP API. Nothing is sent before the first call. A read, a call with a key, or a call that has provably
 * reached no node is tried at each URL and twice more, and streams are resumed. Any other call without an answer is never repeated, and
 * fails with `ERR_CLIENT_OUTCOME_UNKNOWN`.
 *
 * @example
 * ```ts
 * import { connect } from '@dwcp/client'
 * await using fleet = connect({ urls: ['https://east.example:7480', 'https://west.example:7480'], token: process.env['DWCP_TOKEN'] })
 * await fleet.machines.get('db').migrate('west', { onProgress: ({ phase }) => console.log(phase) })
 * ```
 * @throws `ERR_CORE_OPERATION` for an option; RangeError for a URL, also if the token would leave this machine without TLS.
 */
export function connect(options: ConnectOptions): HttpFleetClient {
  checkOptions('connect', options, ['urls', 'token', 'fetch', 'timeoutMs'])
  const { urls, timeoutMs = TIMEOUT_MS, ...access } = options
  checkTimeout(timeoutMs)
  const api = openApi([urls].flat(), { ...access, timeoutMs, probes: true, failure: noAnswer })
  const calls = workloadCalls(api)
  const closing = new AbortController()
  return {
    ...fleetClientOver((name, json, given) => callOperation(api, `strict/${encodeURIComponent(name)}`, json, given), closing),
    async request(workload, payload, given = {}) {
      checkOptions('request', given, ['signal', 'idempotencyKey'])
      checkKey(given)
      using abort = linkedTo(closing.signal, given.signal)
      return await calls.request(workload, payload, { ...given, signal: abort.signal }).catch(asWrongCall)
    },
    async invoke(workload: string, method: string, args?: readonly unknown[], given: ApiWorkloadOptions = {}): Promise<Json> {
      checkOptions('invoke', given, ['signal', 'idempotencyKey', 'object'])
      checkKey(given)
      using abort = linkedTo(closing.signal, given.signal)
      return await calls.invoke(workload, method, args, { ...given, signal: abort.signal }).catch(asWrongCall)
    },
    async *follow(workload, feed, given = {}) {
      checkOptions('follow', given, ['signal', 'object', 'from'])
      using abort = linkedTo(closing.signal, given.signal)
      yield* calls.follow(workload, feed, { ...given, signal: abort.signal })
    },
  }
}

const asWrongCall = (error: unknown): Promise<never> =>
  Promise.reject(isDwcpError(error, 'ERR_GATEWAY_REQUEST') ? uniformError(error) : error)

/** `fetch` would refuse it in a way that cannot be told from a lost answer. */
function checkKey({ idempotencyKey = '' }: ApiWorkloadOptions): void {
  if (/[^ -\xff]/.test(idempotencyKey)) throw refusal('"idempotencyKey" travels in a header, so it must be Latin-1: use encodeURIComponent')
}
