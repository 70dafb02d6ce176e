// This file runs in browsers too, so it uses only what they have.
import type { DryRun } from '@dwcp/core'
import { DwcpError, isDwcpError, olderMessages } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import type { ApiOperations, PreviewedOperation } from './api-operations.js'
import { callNameOf } from './strict-calls.js'

/** How a client reaches the API. */
export interface ApiClientOptions {
  /** The token, or a function that gives the current one. */
  readonly token?: string | (() => string | Promise<string>) | undefined
}

/** The options of a call to an operation. */
export interface ApiCallOptions {
  /** Cancels the operation. */
  readonly signal?: AbortSignal | undefined
  /** Gets the operation's events. The next one is read when the promise that it returns has settled. */
  readonly onEvent?: ((event: Readonly<Record<string, unknown>>) => unknown) | undefined
  /** Gets a warning for each argument that the node does not know, and has ignored. */
  readonly onWarning?: ((warning: string) => void) | undefined
}

/** The options of a call to a workload. */
export interface ApiWorkloadOptions {
  readonly signal?: AbortSignal | undefined
  /** A call that is repeated with this key is carried out once, at whichever node. */
  readonly idempotencyKey?: string | undefined
  /** The name of one of a program's many objects. */
  readonly object?: string | undefined
}

/** A client of the HTTP API. Each method throws the node's error with its code, `ERR_GATEWAY_UNREACHABLE`, or `signal.reason`. */
export interface ApiClient {
  /** Says what an operation would destroy. @throws `ERR_CORE_OLDER_NODE` if the node has no dry run of it. */
  call<Name extends PreviewedOperation>(
    name: Name,
    args: ApiOperations[Name]['args'] & { readonly dryRun: true },
    options?: ApiCallOptions,
  ): Promise<DryRun>
  /** Calls an operation. Those that an application has added have no types here. */
  call<Name extends keyof ApiOperations | (string & {})>(
    name: Name,
    args: Name extends keyof ApiOperations ? ApiOperations[Name]['args'] : object,
    options?: ApiCallOptions,
  ): Promise<Name extends keyof ApiOperations ? ApiOperations[Name]['result'] : unknown>
  /** Sends bytes to a workload, and gives its answer. */
  request(workload: string, payload: Uint8Array, options?: Omit<ApiWorkloadOptions, 'object'>): Promise<Uint8Array>
  /** Calls a method of a class. Arguments and result are JSON. */
  invoke(workload: string, method: string, args?: readonly unknown[], options?: ApiWorkloadOptions): Promise<unknown>
  /** Reads a feed of a class, by default from its oldest event. If the connection breaks, it throws: go on after the last `position`. */
  follow(
    workload: string,
    feed: string,
    options?: Omit<ApiWorkloadOptions, 'idempotencyKey'> & { readonly from?: number | 'oldest' | 'next' },
  ): AsyncIterable<{ readonly position: number; readonly event: unknown }>
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/
/** What OpenSSL makes of an answer in plain HTTP, depending on its version. */
const NOT_TLS = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']
const JSON_BODY = { 'content-type': 'application/json' }

/** Creates a client of the API at `url`. @throws RangeError if the token would leave this machine without TLS. */
export function createApiClient(url: string, options: ApiClientOptions = {}): ApiClient {
  if (typeof url !== 'string' || typeof options !== 'object' || options === null)
    throw new TypeError('give a URL as text, and an object of options')
  const { token } = options
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) throw new RangeError(`${url} is no URL such as http://127.0.0.1:7480`)
  const { origin, pathname, protocol, hostname } = new URL(url)
  if (token !== undefined && protocol === 'http:' && !LOOPBACK.test(hostname))
    throw new RangeError(`${origin} would get the token without TLS: use https`)
  const base = `${origin}${pathname.replace(/\/?$/, '/')}v1/`

  function failureOf(cause: unknown, signal: AbortSignal | null | undefined): unknown {
    if (isDwcpError(cause)) return cause
    if (signal?.aborted) return signal.reason
    const failure: Partial<Error> & { readonly cause?: Partial<NodeJS.ErrnoException> } = Object(cause)
    const why = NOT_TLS.includes(failure.cause?.code ?? '')
      ? 'that port speaks no TLS: on loopback write http://, or start its node with --https-cert'
      : failure.cause?.message || (failure.message ?? String(cause))
    return gatewayError('ERR_GATEWAY_UNREACHABLE', `the API at ${origin} has given no answer: ${why}`, cause)
  }

  async function ask<T>(
    path: string,
    init: Omit<RequestInit, 'headers'> & { readonly headers: Record<string, string> },
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const secret = typeof token === 'function' ? await token() : token
    // The error of fetch would repeat it.
    if (secret !== undefined && !/^[!-~]+$/.test(secret))
      throw gatewayError('ERR_GATEWAY_TOKEN', 'the token has characters that no token has')
    const headers = { ...init.headers, ...(secret !== undefined && { authorization: `Bearer ${secret}` }) }
    try {
      const response = await fetch(base + path, { method: 'POST', ...init, headers, redirect: 'manual' })
      if (response.ok) return await read(response)
      if (response.headers.get('content-type') === 'application/json') throw errorOf(await response.text())
      throw new Error(`it has answered with the status ${response.status}`)
    } catch (cause) {
      throw failureOf(cause, init.signal)
    }
  }
  const toWorkload = (workload: string, rest: string): string => `workloads/${encodeURIComponent(workload)}/${rest}`
  const keyOf = ({ idempotencyKey }: ApiWorkloadOptions): Record<string, string> =>
    idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }

  return {
    async call(operation: string, args: object, { signal, onEvent, onWarning }: ApiCallOptions = {}) {
      const { name, refusal } = callNameOf(operation, args ?? {})
      // The beats of a stream keep a long operation from timing out.
      const init = { body: JSON.stringify(args), headers: { ...JSON_BODY, accept: 'text/event-stream' }, signal: signal ?? null }
      return ask(refusal ? name : encodeURIComponent(name), init, async (response) => {
        for (const warning of JSON.parse(response.headers.get('dwcp-warnings') ?? '[]')) onWarning?.(warning)
        for await (const { event, data } of eventsOf(response)) {
          if (event === 'result') return JSON.parse(data)
          await onEvent?.(JSON.parse(data))
        }
        throw new Error('the connection has ended before the result')
      }).catch((error: unknown) => Promise.reject((isUnknownRoute(error) && refusal) || error))
    },
    request(workload, payload, given = {}) {
      const init = { body: Uint8Array.from(payload), headers: keyOf(given), signal: given.signal ?? null }
      return ask(toWorkload(workload, 'requests'), init, async (response) => new Uint8Array(await response.arrayBuffer()))
    },
    invoke(workload, method, args = [], given = {}) {
      const query = given.object === undefined ? '' : `?object=${encodeURIComponent(given.object)}`
      const init = { body: JSON.stringify(args), headers: { ...JSON_BODY, ...keyOf(given) }, signal: given.signal ?? null }
      return ask(toWorkload(workload, `calls/${encodeURIComponent(method)}${query}`), init, (response) => response.json())
    },
    async *follow(workload, feed, { object = '', from = 'oldest', signal = null } = {}) {
      const path = toWorkload(workload, `feeds/${encodeURIComponent(feed)}?from=${from}&object=${encodeURIComponent(object)}`)
      const events = await ask(path, { method: 'GET', headers: {}, signal }, async (response) => eventsOf(response))
      try {
        for await (const { id, data } of events) yield { position: Number(id), event: JSON.parse(data) }
        throw new Error('it has ended the feed')
      } catch (cause) {
        throw failureOf(cause, signal)
      }
    },
  }
}

const isUnknownRoute = (error: unknown): boolean =>
  isDwcpError(error) && (error.details['isUnknownOperation'] === true || olderMessages.lacksOperation(error.message))

function errorOf(text: string): Error {
  const { code, message, retryable, details: given, ...others } = JSON.parse(text).error
  const details = { ...given, ...others }
  if (typeof code !== 'string') return new Error('its answer is not one of this API')
  // The stack of what a class has thrown has the lines of its source, which say more than ours.
  const { stack } = details
  return Object.assign(
    new DwcpError(code, message, { retryable, details }),
    code === 'ERR_PROGRAM_THREW' && typeof stack === 'string' && { stack },
  )
}

/** Reads events as the gateway writes them, each with one line of data, and throws one that is an error. */
async function* eventsOf({ body }: Response): AsyncIterable<{ event: string | undefined; id: string | undefined; data: string }> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  try {
    for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
      const events = (rest + part.value).split('\n\n')
      rest = events.pop() ?? ''
      for (const text of events) {
        const [, event, id, data] = /^(?:event: (\w+)\n)?(?:id: (\d+)\n)?data: (.*)$/s.exec(text) ?? []
        if (data === undefined) continue
        if (event === 'error') throw errorOf(data)
        yield { event, id, data }
      }
    }
  } finally {
    await reader?.cancel().catch(() => undefined)
  }
}
