// Reaches the HTTP API. This file is also bundled for pages, which may lack `Symbol.dispose`, so it has no `using`.
import { LinkedAbort, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import { isClosing } from './errors.js'
import { pause } from './pause.js'

/** How the nodes are called. */
export interface ApiAccess {
  /** The token, or a function that gives the current one. */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /** Sends the requests, as through a proxy or with a private authority. It must not repeat them. @defaultValue the global one */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /**
   * How long a node may send nothing during a call. It sends a sign every 10 s during an operation or a feed, which may therefore take any
   * time. `request` and `invoke` must be answered within this. @defaultValue 30000
   */
  readonly timeoutMs?: number | undefined
}

/** The options of {@link openApi}. Without `timeoutMs` there is no limit. */
export interface ApiPolicy extends ApiAccess {
  /** Whether reads, and calls that have reached no node, are sent again. */
  readonly repeats: boolean
  /** Makes the error for a call without an answer. */
  readonly failure: (message: string, cause: unknown, isOutcomeUnknown: boolean) => Error
}

/** A request to a path below `/v1/`. Without a body it is a GET. */
export interface ApiRequest {
  readonly path: string
  readonly body?: string | Uint8Array<ArrayBuffer>
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal | undefined
  readonly isRead?: boolean
}

/** An answer of which the head has come. Its reader must call `end`. */
export interface Exchange {
  readonly response: Response
  /** Waits for a part of the body, at most for the timeout. */
  readonly inTime: <T>(part: Promise<T>) => Promise<T>
  /** Gives the error to throw when reading has failed. */
  failure(cause: unknown): unknown
  readonly end: () => void
}

/** Sends a request to one of the nodes. @throws the node's error, that of `failure`, or `signal.reason`. */
export type Api = (request: ApiRequest) => Promise<Exchange>

interface Server {
  readonly origin: string
  readonly base: string
  heardMs: number
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/
/** What OpenSSL makes of an answer in plain HTTP, depending on its version. */
const NOT_TLS = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']
/** The codes by which Node and Bun say that there was no connection. */
const NOT_CONNECTED = ['ECONNREFUSED', 'ConnectionRefused']
/** How many more tries a call has than there are URLs, and the pause before each of them. */
const FURTHER_TRIES = 2
const PAUSE_MS = 250
/**
 * Few failures of `fetch` prove that nothing was sent, and in a browser none does. So a node that has not been heard for this long is
 * asked a question first, and gets an order only when it has answered.
 */
const FRESH_MS = 1_000

/** Calls the first of `urls` that answers, and stays with it. @throws RangeError if the token would leave this machine without TLS. */
export function openApi(urls: readonly string[], policy: ApiPolicy): Api {
  const { token, timeoutMs, repeats, fetch: ownFetch } = policy
  const servers = urls.map((url) => serverAt(url, token !== undefined))
  const [first] = servers
  if (first === undefined) throw new RangeError('give at least one URL')
  let current = first

  const isAnswer = (cause: unknown): boolean => isDwcpError(cause) && !(repeats && isClosing(cause))

  /** Also turns to the next node, unless this one has answered or the caller has cancelled. */
  function failureOf(server: Server, { signal }: ApiRequest, cause: unknown, isOutcomeUnknown: boolean): unknown {
    if (isAnswer(cause)) return cause
    if (signal?.aborted) return signal.reason
    server.heardMs = Number.NEGATIVE_INFINITY
    if (current === server) current = servers[(servers.indexOf(server) + 1) % servers.length] ?? server
    return policy.failure(`the API at ${server.origin} has given no answer: ${whyNoAnswer(cause)}`, cause, isOutcomeUnknown)
  }

  async function send(server: Server, request: ApiRequest, authorization: object): Promise<Exchange> {
    const abort = new LinkedAbort(request.signal)
    const end = (): void => abort[Symbol.dispose]()
    const inTime = async <T>(part: Promise<T>): Promise<T> => {
      const late = (): void => abort.abort(new Error(`it has sent nothing for ${timeoutMs} ms`))
      const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs)
      return unlessAborted(abort.signal, part).finally(() => clearTimeout(timer))
    }
    try {
      const { path, body = null, headers } = request
      const init = { method: body === null ? 'GET' : 'POST', body, headers: { ...headers, ...authorization }, signal: abort.signal }
      const response = await inTime((ownFetch ?? fetch)(server.base + path, { ...init, redirect: 'manual' }))
      server.heardMs = performance.now()
      if (response.ok) return { response, inTime, end, failure: (cause) => failureOf(server, request, cause, !request.isRead) }
      if (response.headers.get('content-type') === 'application/json') throw errorOf(await inTime(response.text()))
      await response.body?.cancel()
      throw new Error(`it has answered with the status ${response.status}`)
    } catch (error) {
      end()
      throw error
    }
  }

  async function requireAnswer(server: Server, { signal }: ApiRequest, authorization: object): Promise<void> {
    try {
      const { response, inTime, end } = await send(server, { path: 'whoami', body: '{}', signal }, authorization)
      await inTime(response.json()).finally(end)
    } catch (error) {
      if (!isAnswer(error)) throw error
    }
  }

  return async (request) => {
    const secret = typeof token === 'function' ? await token() : token
    // The error of fetch would repeat it.
    if (secret !== undefined && !/^[!-~]+$/.test(secret))
      throw new DwcpError('ERR_GATEWAY_TOKEN', 'the token has characters that no token has')
    const authorization = secret === undefined ? {} : { authorization: `Bearer ${secret}` }
    // Bounded by FURTHER_TRIES.
    for (let tries = 1; ; tries++) {
      const server = current
      let isSent = false
      try {
        if (repeats && !request.isRead && performance.now() - server.heardMs > FRESH_MS) await requireAnswer(server, request, authorization)
        isSent = true
        return await send(server, request, authorization)
      } catch (cause) {
        const isOutcomeUnknown = isSent && !request.isRead && !NOT_CONNECTED.includes(systemCodeOf(cause))
        const error = failureOf(server, request, cause, isOutcomeUnknown)
        if (!repeats || isOutcomeUnknown || isAnswer(cause) || request.signal?.aborted || tries === servers.length + FURTHER_TRIES)
          throw error
      }
      if (tries >= servers.length) await pause(PAUSE_MS, request.signal)
    }
  }
}

/** Reads the body of an answer that is an error. */
export function errorOf(text: string): Error {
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

function serverAt(url: string, hasToken: boolean): Server {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) throw new RangeError(`${url} is no URL such as http://127.0.0.1:7480`)
  const { origin, pathname, protocol, hostname } = new URL(url)
  if (hasToken && protocol === 'http:' && !LOOPBACK.test(hostname))
    throw new RangeError(`${origin} would get the token without TLS: use https`)
  return { origin, base: `${origin}${pathname.replace(/\/?$/, '/')}v1/`, heardMs: Number.NEGATIVE_INFINITY }
}

const systemCodeOf = (error: unknown): string => Object(error).cause?.code ?? Object(error).code ?? ''

function whyNoAnswer(error: unknown): string {
  if (NOT_TLS.includes(systemCodeOf(error)))
    return 'that port speaks no TLS: on loopback write http://, or start its node with --https-cert'
  return Object(error).cause?.message || (Object(error).message ?? String(error))
}
