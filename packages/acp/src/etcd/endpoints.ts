import * as http from 'node:http'
import * as https from 'node:https'
import { checkArray, checkObject, checkPositive, checkString, sleepUntilAborted, TIMER_MS_MAX } from '@dwcp/base'
import { type Clock, type CredentialSource, isDwcpError } from '@dwcp/interface'
import { KvError } from '../kv/kv-error.js'
import { integerIn, type Message, messageIn, parseMessage, textIn } from './message.js'
import { refusal, unanswered } from './refusal.js'

/** How to reach an etcd cluster, and as which user. */
export interface EtcdOptions {
  /** The URLs of the members, such as `https://etcd-1.example.org:2379`, with a path if a proxy needs one. If one does not answer, the next is asked. */
  readonly endpoints: readonly string[]
  /** A prefix for all keys, including those of locks and elections, so that several applications can share an etcd. @defaultValue none */
  readonly prefix?: string
  /**
   * For `https`, in PEM: the trusted authorities, and this client's certificate. A source is asked before each new connection, so that
   * certificates can be renewed.
   *
   * @defaultValue the authorities that Node.js trusts
   */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string } | Pick<CredentialSource, 'credentials'>
  /** The user and password, if the etcd requires them. */
  readonly user?: { readonly name: string; readonly password: string }
  /** How long to wait for an endpoint before the next one is asked, and how long to repeat a request. @defaultValue 10,000 */
  readonly timeoutMs?: number
}

/** This is longer than etcd waits for its own members, which is 7 s by default. */
const TIMEOUT_MS = 10_000
const FIRST_PAUSE_MS = 20
const LONGEST_PAUSE_MS = 1000
/** The longest answer, enough for 10,000 keys with 25 KiB each. A string in JavaScript cannot be much longer. */
const ANSWER_CHARACTERS = 2 ** 28

/** What a request changes if it is made twice: nothing, the same as once, or more. */
export type Effect = 'none' | 'once' | 'twice'

/** Sends requests to an etcd cluster. It uses one member as long as that answers, then the next. */
export class Endpoints {
  readonly #urls: readonly URL[]
  readonly #agents: { readonly http: http.Agent; readonly https: https.Agent }
  readonly #user: EtcdOptions['user']
  readonly #timeoutMs: number
  readonly #clock: Clock
  #at = 0
  #token: string | undefined

  constructor(options: EtcdOptions, clock: Clock) {
    checkObject('etcd', options)
    const { endpoints, prefix = '', tls, user, timeoutMs = TIMEOUT_MS } = options
    checkArray('etcd.endpoints', endpoints)
    checkString('etcd.prefix', prefix)
    checkPositive('etcd.timeoutMs', timeoutMs, { max: TIMER_MS_MAX })
    if (user !== undefined) for (const part of ['name', 'password'] as const) checkString(`etcd.user.${part}`, user?.[part])
    if (endpoints.length === 0) throw new RangeError('etcd.endpoints is empty: name one member at least')
    this.#urls = endpoints.map((endpoint) => new URL(endpoint))
    this.#agents = { http: new http.Agent({ keepAlive: true }), https: secureAgent(tls) }
    this.#user = user
    this.#timeoutMs = timeoutMs
    this.#clock = clock
  }

  close(): void {
    this.#agents.http.destroy()
    this.#agents.https.destroy()
  }

  /** Rejects with `ERR_KV_…` if etcd refuses the request, otherwise like a log with `ERR_LOG_REFUSED` or `ERR_LOG_OUTCOME_UNKNOWN`. */
  async ask(path: string, request: Message, effect: Effect, signal: AbortSignal): Promise<Message> {
    const endMs = this.#clock.monotonicMs() + this.#timeoutMs
    // This runs until each member was asked once and the time is up.
    for (let tries = 1, pauseMs = FIRST_PAUSE_MS; ; tries += 1) {
      try {
        return await this.#answer(this.#url, path, request, signal)
      } catch (error) {
        signal.throwIfAborted()
        const isUnknown = isDwcpError(error, 'ERR_LOG_OUTCOME_UNKNOWN')
        const isOpen = isDwcpError(error, 'ERR_LOG_REFUSED') || (isUnknown && effect !== 'twice')
        if (!isOpen || (tries >= this.#urls.length && this.#clock.monotonicMs() >= endMs)) {
          throw isUnknown && effect === 'none' ? unanswered(true, 'any endpoint', error.cause) : error
        }
      }
      if (tries % this.#urls.length !== 0) continue
      await sleepUntilAborted(this.#clock, pauseMs, signal)
      pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS)
    }
  }

  /** Yields the messages of one member. If that stops or loses the other members, this ends, or rejects like `ask`. */
  listen(path: string, request: Message, signal: AbortSignal): AsyncGenerator<Message, void, undefined> {
    const url = this.#url
    return this.#messages(url, path, request, signal, () => this.#isThere(url, signal))
  }

  /** Checks whether a silent member is still there. It is, even if it refuses to tell its status, which only root may ask for. */
  async #isThere(url: URL, signal: AbortSignal): Promise<void> {
    try {
      await this.#answer(url, '/v3/maintenance/status', {}, signal)
    } catch (error) {
      if (!(error instanceof KvError)) throw error
    }
  }

  get #url(): URL {
    const url = this.#urls[this.#at % this.#urls.length]
    if (url === undefined) throw new RangeError('no endpoints')
    return url
  }

  async #answer(url: URL, path: string, request: Message, signal: AbortSignal): Promise<Message> {
    let answer: Message | undefined
    // The answer is read to its end, so that the connection can be reused.
    for await (const message of this.#messages(url, path, request, signal)) answer ??= message
    if (answer === undefined) throw unanswered(false, url.host, new Error('an empty answer'))
    return answer
  }

  async *#messages(
    url: URL,
    path: string,
    request: Message,
    signal: AbortSignal,
    isAlive?: () => Promise<unknown>,
  ): AsyncGenerator<Message, void, undefined> {
    const sent = { isSent: false }
    try {
      const authorization = path === AUTHENTICATE ? undefined : await this.#authorization(url, signal)
      const headers = { 'grpc-metadata-hasleader': `${isAlive !== undefined}`, ...(authorization && { authorization }) }
      const response = await this.#post(
        new URL(url.pathname.replace(/\/$/, '') + path, url),
        JSON.stringify(request),
        { headers, signal },
        sent,
        isAlive,
      )
      for await (const line of linesOf(response)) {
        const message = parseMessage(line)
        const said =
          textIn(messageIn(message, 'error'), 'message') || (response.statusCode === 200 ? '' : textIn(message, 'message') || line)
        if (said !== '') throw refusal(said, url.host)
        const result = 'result' in message ? messageIn(message, 'result') : message
        // The caller handles a watch from a compacted revision.
        const isCompacted = integerIn(result, 'compact_revision') > 0
        if (result['canceled'] === true && !isCompacted)
          throw refusal(textIn(result, 'cancel_reason') || 'the watch was cancelled', url.host)
        yield result
      }
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof KvError) throw error
      if (url === this.#url) this.#at += 1
      this.#token = undefined
      // An error with a code before the request was sent came from asking for the token.
      throw isDwcpError(error) && sent.isSent ? error : unanswered(!sent.isSent, url.host, error)
    }
  }

  async #authorization(url: URL, signal: AbortSignal): Promise<string | undefined> {
    if (this.#user === undefined) return undefined
    this.#token ??= textIn(await this.#answer(url, AUTHENTICATE, this.#user, signal), 'token')
    return this.#token
  }

  /** @param sent - `isSent` becomes true once the request may have been applied. */
  #post(
    url: URL,
    body: string,
    options: { readonly headers: http.OutgoingHttpHeaders; readonly signal: AbortSignal },
    sent: { isSent: boolean },
    isAlive?: () => Promise<unknown>,
  ): Promise<http.IncomingMessage> {
    const isSecure = url.protocol === 'https:'
    const all = { ...options, method: 'POST', timeout: this.#timeoutMs }
    return new Promise((resolve, reject) => {
      const asked = isSecure
        ? https.request(url, { ...all, agent: this.#agents.https })
        : http.request(url, { ...all, agent: this.#agents.http })
      let isAnswered = false
      const silent = (): void => void asked.destroy(new Error(`silent for ${this.#timeoutMs} ms`))
      const look = (): void => {
        if (!isAnswered || isAlive === undefined) return silent()
        isAlive().then(() => asked.setTimeout(this.#timeoutMs), silent)
      }
      asked.on('socket', (socket) => {
        // The request's own event reports only the first timeout.
        socket.on('timeout', look)
        asked.once('close', () => socket.off('timeout', look))
        if (!socket.connecting) sent.isSent = true
        else socket.once(isSecure ? 'secureConnect' : 'connect', () => (sent.isSent = true))
      })
      asked.on('error', reject)
      asked.on('response', (response) => {
        isAnswered = true
        resolve(response)
      })
      asked.end(body)
    })
  }
}

function secureAgent(tls: EtcdOptions['tls'] = {}): https.Agent {
  // This overrides NODE_TLS_REJECT_UNAUTHORIZED=0 in the environment, with which any server would be accepted.
  const checked = { keepAlive: true, rejectUnauthorized: true }
  if (!('credentials' in tls)) return new https.Agent({ ...tls, ...checked })
  // A resumed session would go on with the former certificate.
  const agent = new https.Agent({ ...checked, maxCachedSessions: 0 })
  const connect = Reflect.get(agent, 'createConnection')
  const createConnection = (options: object, ...rest: unknown[]): unknown => {
    const { ca, cert, key } = tls.credentials()
    return Reflect.apply(connect, agent, [{ ...options, ca, cert, key }, ...rest])
  }
  return Object.assign(agent, { createConnection })
}

const AUTHENTICATE = '/v3/auth/authenticate'

async function* linesOf(response: http.IncomingMessage): AsyncGenerator<string, void, undefined> {
  response.setEncoding('utf8')
  let parts: string[] = []
  let length = 0
  for await (const chunk of response) {
    const [first = '', ...rest] = String(chunk).split('\n')
    parts.push(first)
    length += first.length
    if (length > ANSWER_CHARACTERS) {
      throw new KvError('ERR_KV_LIMIT', `etcd answers with more than ${ANSWER_CHARACTERS} characters: ask for less with \`limit\``, {
        limit: ANSWER_CHARACTERS,
      })
    }
    for (const next of rest) {
      yield parts.join('')
      parts = [next]
      length = next.length
    }
  }
  const last = parts.join('')
  if (last !== '') yield last
}
