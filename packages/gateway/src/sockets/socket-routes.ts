import { createHash, randomBytes, randomUUID } from 'node:crypto'
import { channel } from 'node:diagnostics_channel'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import type { Duplex } from 'node:stream'
import { checkFields, checkInteger, checkString, listOf, onAbort } from '@dwcp/base'
import type { ProgramCalls, ProgramRequest } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import { SOCKETS_METHOD, type SocketRequest } from '@dwcp/program/internal/wire'
import { WebSocketServer } from 'ws'
import { gatewayError } from '../errors.js'
import type { Failure } from '../http/answers.js'
import { isLoopback } from '../http/own-site.js'
import type { ServerParts } from '../http/server.js'
import { BEAT_MS, ENDED, PROTOCOL, RESTART, RESUME, SAYS_GOODBYE } from './protocol.js'
import { ShardLink } from './shard-link.js'
import { frameOf, Socket, type SocketLimits } from './socket.js'

/** How a port serves WebSockets. */
export interface SocketOptions {
  /** The method that gets the request of each new client, and returns its session or throws. */
  readonly method: string
  /** The origins of other sites whose pages may connect, or `*`. @defaultValue none */
  readonly origins?: readonly string[]
  /** How many messages of one socket are read in a second. Further ones wait. @defaultValue 1000 */
  readonly messagesPerSecond?: number
  /** The size of a client's largest message, up to 160 KiB. @defaultValue 128 KiB */
  readonly maxMessageBytes?: number
  /** How much may wait for a slow reader before its connection is closed. @defaultValue 1 MiB */
  readonly maxBufferedBytes?: number
  /** How many sockets the port holds. @defaultValue 20000 */
  readonly maxSockets?: number
}

/** A request that has asked for a WebSocket. */
export interface Upgrade {
  readonly request: IncomingMessage
  readonly stream: Duplex
  readonly head: Buffer
}

const DEFAULTS = { messagesPerSecond: 1000, maxMessageBytes: 128 << 10, maxBufferedBytes: 1 << 20, maxSockets: 20_000 }
/** JSON takes up to six bytes for one, and a request has at most 1 MiB. */
const MAX_MESSAGE_BYTES = 160 << 10
const CLOSE_MS = 2000
const BEAT = frameOf('["beat"]')

export function checkSocketOptions(name: string, options: unknown): void {
  const upTo = (max: number) => (field: string, value: unknown) => checkInteger(field, value, { min: 1, max })
  const checkOrigin = (field: string, value: unknown): void => {
    checkString(field, value)
    if (value !== '*' && originOf(value) === undefined)
      throw new RangeError(`${field} must be * or an origin such as https://example.com, not ${value}`)
  }
  const limits = { messagesPerSecond: upTo(1e9), maxMessageBytes: upTo(MAX_MESSAGE_BYTES), maxBufferedBytes: upTo(2 ** 40) }
  checkFields(name, options, { method: checkString }, { origins: listOf(checkOrigin), maxSockets: upTo(1e7), ...limits })
}

function originOf(text: string): URL | undefined {
  return /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : undefined
}

let script: Promise<Buffer> | undefined
/** The client for browsers, as one ES module. */
export function clientScript(): Promise<Buffer> {
  return (script ??= readFile(join(dirname(createRequire(import.meta.url).resolve('@dwcp/gateway/package.json')), 'dist', 'sockets.js')))
}

const counts = channel('dwcp:sockets')
const WARNING_MS = 60_000

const protocolsOf = ({ request }: Upgrade): string[] => String(request.headers['sec-websocket-protocol']).split(/\s*,\s*/)

/** Tells a workload from a former one of its name. The shard's id itself is a part of the keys of effects, which clients must not know. */
const lifeOf = (shard: string): string => createHash('sha256').update(shard).digest('base64url').slice(0, 12)

/** Takes the WebSockets of a port, asks the class who may join, and hands each to the link of its shard. */
export class SocketRoutes {
  readonly maxSockets: number
  readonly #id = randomUUID()
  readonly #programs: ProgramCalls
  readonly #parts
  readonly #options
  readonly #limits: SocketLimits
  readonly #server: WebSocketServer
  readonly #links = new Map<string, ShardLink>()
  readonly #sockets = new Set<Socket>()
  #joining = 0
  #quietUntilMs = 0
  #knowsSockets = false
  #beat: Disposable

  constructor(
    programs: ProgramCalls,
    options: SocketOptions,
    parts: ServerParts & { readonly node: string | undefined; readonly workload: string; readonly describe: (error: unknown) => Failure },
  ) {
    this.#programs = programs
    this.#parts = parts
    this.#options = { ...DEFAULTS, ...options }
    this.maxSockets = this.#options.maxSockets
    this.#limits = { ...this.#options, clock: parts.clock }
    this.#server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#options.maxMessageBytes,
      handleProtocols: (offered) => (offered.has(PROTOCOL) ? PROTOCOL : ([...offered][0] ?? false)),
    })
    this.#beat = parts.clock.after(0, () => this.#sendBeats())
  }

  /** Joins or resumes. */
  async open(upgrade: Upgrade, object: string, sent: ProgramRequest): Promise<void> {
    const offered = protocolsOf(upgrade)
    const isPlain = !offered.includes(PROTOCOL)
    const former = isPlain ? undefined : offered.find((one) => one.startsWith(RESUME))?.slice(RESUME.length)
    this.#checkOrigin(upgrade.request)
    if (!/^[+/\dA-Za-z]{22}==$/.test(upgrade.request.headers['sec-websocket-key'] ?? ''))
      throw gatewayError('ERR_GATEWAY_REQUEST', 'the request has no proper Sec-WebSocket-Key')
    this.#checkRoom()
    this.#joining++
    try {
      // A class of an older build would make an object of any name that it is asked for.
      if (!this.#knowsSockets) await this.#ask('', ['find', ''])
      this.#knowsSockets = true
      const found = former === undefined ? null : await this.#ask(object, ['find', former])
      const session = found === null || former === undefined ? randomBytes(18).toString('base64url') : former
      const shard = String(found ?? (await this.#ask(object, ['join', session, this.#options.method, isPlain, sent.url, sent.headers])))
      this.#parts.closing.throwIfAborted()
      this.#accept(upgrade, (socket) => {
        if (!isPlain) socket.webSocket.send(JSON.stringify(['hello', session, this.#options.maxMessageBytes, lifeOf(shard)]))
        this.#linkTo(shard, object).add(socket, session, offered.includes(SAYS_GOODBYE))
      })
    } finally {
      this.#joining--
    }
  }

  /** Tells our client of a refusal in a message, since a browser hides the status. @throws the error if the socket is a plain one. */
  refuse(upgrade: Upgrade, thrown: unknown): void {
    if (!protocolsOf(upgrade).includes(PROTOCOL)) throw thrown
    const { status, error } = this.describe(thrown)
    this.#accept(upgrade, (socket) => {
      socket.webSocket.send(JSON.stringify(['refused', { ...error, status }]))
      socket.close(status < 500 && status !== 429 ? ENDED : RESTART, '')
    })
  }

  /** What a client is told of an error. What the class has thrown is its refusal. */
  describe(thrown: unknown): Failure {
    const { workload, logger, describe } = this.#parts
    if (isDwcpError(thrown, 'ERR_PROGRAM_NO_MEMBER')) {
      const why = thrown.message.includes(SOCKETS_METHOD) ? 'it was built by an older DWCP, so upgrade it to a new build' : thrown.message
      logger.warn({ workload }, `no socket can join ${workload}: ${why}`)
    }
    if (!isDwcpError(thrown, 'ERR_PROGRAM_THREW')) return describe(thrown)
    const { status }: Record<string, unknown> = Object(thrown.details['thrown'])
    const isMeant = typeof status === 'number' && status >= 400 && status < 500
    if (!isMeant) logger.info({ workload }, `${this.#options.method} has refused a socket: ${String(thrown.stack)}`)
    return { status: isMeant ? status : 403, error: { code: thrown.code, name: thrown.name, message: thrown.message } }
  }

  async close(): Promise<void> {
    this.#beat[Symbol.dispose]()
    const late = new AbortController()
    using _timer = this.#parts.clock.after(CLOSE_MS, () => late.abort())
    using _end = onAbort(late.signal, () => {
      for (const link of this.#links.values()) link.destroy()
      for (const { webSocket } of this.#sockets) webSocket.terminate()
    })
    const closed = [...this.#sockets].map(({ webSocket }) => new Promise((resolve) => webSocket.once('close', resolve)))
    await Promise.all([...closed, ...[...this.#links.values()].map((link) => link.close())])
  }

  #checkRoom(): void {
    if (this.#sockets.size + this.#joining < this.maxSockets) return
    const { clock, logger, workload } = this.#parts
    if (clock.monotonicMs() >= this.#quietUntilMs) {
      this.#quietUntilMs = clock.monotonicMs() + WARNING_MS
      logger.warn({ workload }, `the port of ${workload} refuses sockets, since ${this.maxSockets} are open: raise --max-sockets`)
    }
    throw gatewayError('ERR_GATEWAY_BUSY', `${this.maxSockets} sockets are open already`)
  }

  #ask(object: string, request: SocketRequest): Promise<unknown> {
    const { workload, closing: signal } = this.#parts
    return this.#programs.call({ workload, object }, SOCKETS_METHOD, request, { encoding: 'json', signal })
  }

  #linkTo(shard: string, object: string): ShardLink {
    const { workload, clock } = this.#parts
    const onEnd = (): void => void this.#links.delete(shard)
    const link = this.#links.get(shard) ?? new ShardLink({ programs: this.#programs, target: { workload, object }, clock, onEnd })
    this.#links.set(shard, link)
    return link
  }

  #accept({ request, stream, head }: Upgrade, use: (socket: Socket) => void): void {
    this.#server.handleUpgrade(request, stream, head, (webSocket) => use(this.#register(new Socket(webSocket, stream, this.#limits))))
  }

  /** It is a method of its own, so that the listeners do not keep the request in memory. */
  #register(socket: Socket): Socket {
    this.#sockets.add(socket)
    this.#publish()
    // After an error `ws` closes the socket with a code that says why.
    socket.webSocket.on('error', ignore).on('pong', () => (socket.hasBeenHeard = true))
    socket.webSocket.on('close', () => {
      this.#sockets.delete(socket)
      this.#publish()
      socket.stopTimer()
    })
    return socket
  }

  #publish(): void {
    if (counts.hasSubscribers) counts.publish({ node: this.#parts.node, gateway: this.#id, open: this.#sockets.size })
  }

  #sendBeats(): void {
    for (const socket of this.#sockets) {
      const { webSocket } = socket
      if (!socket.hasBeenHeard && !webSocket.isPaused) webSocket.terminate()
      if (webSocket.readyState !== webSocket.OPEN) continue
      socket.hasBeenHeard = false
      webSocket.ping()
      // A page cannot see pings.
      if (!socket.isPlain && socket.add(BEAT)) socket.flush()
    }
    this.#beat = this.#parts.clock.after(BEAT_MS, () => this.#sendBeats())
  }

  /** A browser sends its cookies with a socket from any site, and no other rule stops that. */
  #checkOrigin(request: IncomingMessage): void {
    const { origin, host = '' } = request.headers
    if (origin === undefined) return
    const from = originOf(origin)
    if (this.#options.origins?.some((one) => one === '*' || (from !== undefined && originOf(one)?.origin === from.origin))) return
    // Anybody on the path can forge a page of plain HTTP, so it does not count as the site that has TLS.
    if (from !== undefined && from.origin === originOf(`${isOverTls(request) ? 'https:' : from.protocol}//${host}`)?.origin) return
    if (from !== undefined && this.#parts.isPrivate && isLoopback(from.hostname.replace(/^\[|\]$/g, ''))) return
    throw gatewayError('ERR_GATEWAY_FORBIDDEN', 'this port takes no sockets from pages of that site: name it with --socket-origin')
  }
}

/** Whether the browser is known to use TLS. A proxy that ends it may not say so. A page cannot set these headers. */
function isOverTls({ headers, socket }: IncomingMessage): boolean {
  const told = headers['x-forwarded-proto'] ?? /(?:^|[;,\s])proto="?(\w+)/i.exec(headers.forwarded ?? '')?.[1]
  return told === undefined ? 'encrypted' in socket : /^(https|wss)\b/i.test(String(told))
}

function ignore(): void {}
