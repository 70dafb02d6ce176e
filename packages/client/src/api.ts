// Reaches the HTTP API. This file is also bundled for pages, which may lack `Symbol.dispose`, so it has no `using`.
import { LinkedAbort, messageOf, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import { ForeignRefusal, refusalOf, systemCodeOf, whyNoAnswer } from './api-errors.js'
import { isClosing, isTooNew, isUnproven } from './errors.js'
import { pause } from './pause.js'

/** How the nodes are called. */
export interface ApiAccess {
  /** The token, or a function that gives the current one. That is asked before each request, and must answer within `timeoutMs`. */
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
  /** Whether a node that has not been heard lately is asked a question before it gets an order. */
  readonly probes: boolean
  /** Makes the error for a call without an answer. */
  readonly failure: (message: string, cause: unknown, isOutcomeUnknown: boolean) => Error
}

/** A request to a path below `/v1/`. Without a body it is a GET. */
export interface ApiRequest {
  readonly path: string
  readonly body?: string | Uint8Array<ArrayBuffer>
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal | undefined
  /** Whether it changes nothing, so that it may be sent again. */
  readonly isRead?: boolean
  /** Whether it is carried out once, however often it is sent. */
  readonly hasKey?: boolean
  /** Whether a node may have carried it out already. */
  readonly wasSent?: boolean
}

/** An answer of which the head has come. Its reader must call `end`. */
export interface Exchange {
  readonly response: Response
  /** Waits for a part of the body, at most for the timeout. */
  readonly inTime: <T>(part: Promise<T>) => Promise<T>
  /** Gives the error to throw when reading has failed, and whether sending the request again is safe and may help. */
  failure(cause: unknown): { readonly error: unknown; readonly mayRepeat: boolean }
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
/** A single URL may be a load balancer, so it is asked this often for a member that has a majority. */
const BALANCED_TRIES = 6
/** A search for a majority may wait for silent URLs. After one that has failed, the next is put off for this many times as long. */
const SEARCH_PAUSE_RATIO = 5
/** Calls that are repeated in step would each meet the same member of a round robin again, so they first wait up to this long. */
const SCATTER_MS = 20
/** When all members that were asked have had 3.4.0, the first one is believed for this long. */
const ALL_OLDER_MS = 2000

/**
 * Calls the first of `urls` that answers and has a majority of its group, and stays with it. If none has a majority, any will do.
 * @throws RangeError if the token would leave this machine without TLS.
 */
export function openApi(urls: readonly string[], policy: ApiPolicy): Api {
  const { token, timeoutMs, probes, fetch: ownFetch } = policy
  const servers = urls.map((url) => serverAt(url, token !== undefined))
  const [first] = servers
  if (first === undefined) throw new RangeError('give at least one URL')
  let current = first
  let nextSearchMs = Number.NEGATIVE_INFINITY
  let allOlderUntilMs = Number.NEGATIVE_INFINITY
  const searchTries = servers.length > 1 ? servers.length : BALANCED_TRIES

  function turnFrom(server: Server): void {
    if (current === server) current = servers[(servers.indexOf(server) + 1) % servers.length] ?? server
  }

  /** Also turns to the next node, unless this one has answered or the caller has cancelled for another reason than its time limit. */
  function failureOf(server: Server, { signal }: ApiRequest, cause: unknown, isOutcomeUnknown: boolean): unknown {
    if (isAnswer(cause)) return cause
    if (signal?.aborted && signal.reason?.name !== 'TimeoutError') return signal.reason
    server.heardMs = Number.NEGATIVE_INFINITY
    turnFrom(server)
    if (signal?.aborted) return signal.reason
    return policy.failure(`the API at ${server.origin} has given no answer: ${whyNoAnswer(cause)}`, cause, isOutcomeUnknown)
  }

  async function inTimeOf<T>(abort: LinkedAbort, part: Promise<T>): Promise<T> {
    const late = (): void => abort.abort(new Error(`it has sent nothing for ${timeoutMs} ms`))
    const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs)
    return unlessAborted(abort.signal, part).finally(() => clearTimeout(timer))
  }

  async function authorization({ signal }: ApiRequest): Promise<object> {
    const abort = new LinkedAbort(signal)
    const failed = (cause: unknown): never => {
      signal?.throwIfAborted()
      throw new DwcpError('ERR_GATEWAY_TOKEN', `the function "token" has given no token: ${messageOf(cause)}`, { cause, retryable: true })
    }
    const asked = typeof token === 'function' ? inTimeOf(abort, Promise.resolve().then(token)).catch(failed) : Promise.resolve(token)
    const secret = await asked.finally(() => abort[Symbol.dispose]())
    if (secret === undefined) return {}
    // The error of fetch would repeat it.
    if (!/^[!-~]+$/.test(secret)) throw new DwcpError('ERR_GATEWAY_TOKEN', 'the token has characters that no token has')
    return { authorization: `Bearer ${secret}` }
  }

  async function send(server: Server, request: ApiRequest, common: object): Promise<Exchange> {
    const abort = new LinkedAbort(request.signal)
    const end = (): void => abort[Symbol.dispose]()
    const inTime = <T>(part: Promise<T>): Promise<T> => inTimeOf(abort, part)
    const failure: Exchange['failure'] = (cause) => ({
      error: failureOf(server, request, cause, !request.isRead),
      mayRepeat: isRepeatable(request) && !request.signal?.aborted && (!isAnswer(cause) || isDwcpError(cause, 'ERR_GATEWAY_TOKEN')),
    })
    try {
      const { path, body = null, headers } = request
      const init = { method: body === null ? 'GET' : 'POST', body, headers: { ...headers, ...common }, signal: abort.signal }
      const response = await inTime((ownFetch ?? fetch)(server.base + path, { ...init, redirect: 'manual' }))
      server.heardMs = performance.now()
      if (response.ok) return { response, inTime, end, failure }
      throw refusalOf(response, await inTime(response.text()))
    } catch (error) {
      end()
      throw error
    }
  }

  async function requireAnswer(server: Server, { signal }: ApiRequest, common: object): Promise<void> {
    try {
      const { response, inTime, end } = await send(server, { path: 'whoami', body: '{}', signal }, common)
      await inTime(response.json()).finally(end)
    } catch (error) {
      if (!isAnswer(error) && !(error instanceof ForeignRefusal)) throw error
    }
  }

  const sendToAny: Api = async (request) => {
    const startedMs = performance.now()
    let { wasSent = false } = request
    let needsMajority = startedMs >= nextSearchMs
    let cutOff: Server | undefined
    let isRenewed = typeof token !== 'function'
    // Bounded by FURTHER_TRIES and BALANCED_TRIES.
    for (let tries = 1; ; tries++) {
      const common = { ...(await authorization(request)), 'dwcp-majority': needsMajority ? 'required' : 'preferred' }
      const server = current
      let isSent = false
      try {
        if (probes && !isRepeatable(request) && performance.now() - server.heardMs > FRESH_MS) await requireAnswer(server, request, common)
        isSent = true
        return await send(server, request, common)
      } catch (cause) {
        // The token may have expired on its way.
        if (!isRenewed && isDwcpError(cause, 'ERR_GATEWAY_TOKEN')) {
          isRenewed = true
          tries--
          continue
        }
        const isCutOff = isDwcpError(cause, 'ERR_GATEWAY_BUSY') && cause.details['reason'] === 'no-majority'
        if (isCutOff) cutOff = server
        else wasSent ||= isSent && !(cause instanceof ForeignRefusal) && !NOT_CONNECTED.includes(systemCodeOf(cause))
        const error = failureOf(server, request, cause, wasSent && !request.isRead)
        if (isAnswer(cause) || request.signal?.aborted || (wasSent && !isRepeatable(request))) throw error
        if (needsMajority && cutOff !== undefined) {
          if (tries < searchTries) {
            await pause(Math.random() * SCATTER_MS, request.signal)
            continue
          }
          nextSearchMs = performance.now() + SEARCH_PAUSE_RATIO * (performance.now() - startedMs)
          needsMajority = false
          current = cutOff
          tries = 0
        }
        if (tries >= servers.length + FURTHER_TRIES) throw error
      }
      if (tries >= servers.length) await pause(PAUSE_MS, request.signal)
    }
  }

  // Another member may take what this one has refused.
  return async (request) => {
    let isSearchedAgain = false
    // Bounded by searchTries.
    for (let tries = 1; ; tries++) {
      try {
        return await sendToAny(request)
      } catch (error) {
        if (isUnproven(error) && !isSearchedAgain) {
          isSearchedAgain = true
          nextSearchMs = Number.NEGATIVE_INFINITY
        } else if (!isTooNew(error) || performance.now() < allOlderUntilMs) throw error
        else if (tries >= searchTries) {
          allOlderUntilMs = performance.now() + ALL_OLDER_MS
          throw error
        }
        turnFrom(current)
      }
      await pause(Math.random() * SCATTER_MS, request.signal)
    }
  }
}

const isAnswer = (cause: unknown): boolean => isDwcpError(cause) && !isClosing(cause)

const isRepeatable = ({ isRead = false, hasKey = false }: ApiRequest): boolean => isRead || hasKey

function serverAt(url: string, hasToken: boolean): Server {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) throw new RangeError(`${url} is no URL such as http://127.0.0.1:7480`)
  const { origin, pathname, protocol, hostname } = new URL(url)
  if (hasToken && protocol === 'http:' && !LOOPBACK.test(hostname))
    throw new RangeError(`${origin} would get the token without TLS: use https`)
  return { origin, base: `${origin}${pathname.replace(/\/?$/, '/')}v1/`, heardMs: Number.NEGATIVE_INFINITY }
}
