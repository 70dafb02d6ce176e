import { lookup } from 'node:dns/promises'
import { once, setMaxListeners } from 'node:events'
import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http'
import { createServer as createTlsServer, Server as TlsServer } from 'node:https'
import { Socket } from 'node:net'
import {
  checkFields,
  checkFunction,
  checkInteger,
  checkString,
  completeLogger,
  listOf,
  messageOf,
  objectOf,
  withMethods,
  writeAddress,
} from '@dwcp/base'
import type { DwcpNode } from '@dwcp/core'
import { keyExchangeOptions } from '@dwcp/core/transfer'
import { type Clock, type Logger, systemClock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { type Failure, failureOf, sendFailure } from './answers.js'
import { isLoopback, requireOwnSite } from './own-site.js'
import { type GatewayCertificate, tendCertificate } from './served-certificate.js'

/** Where and how a gateway listens. */
export interface GatewayOptions {
  /** @defaultValue 127.0.0.1, and any free port */
  readonly listen?: { readonly host?: string; readonly port?: number }
  /** @defaultValue plain HTTP */
  readonly tls?: GatewayCertificate
  /** `'require'` allows only the post-quantum key exchange with `tls`, as it does for a node. */
  readonly postQuantum?: 'require'
  /** The names under which a proxy passes requests on to a loopback port, which refuses other names. @defaultValue none */
  readonly hosts?: readonly string[]
  readonly clock?: Clock
  readonly logger?: Logger
}

/** An HTTP server that listens. */
export interface Gateway extends AsyncDisposable {
  /** Its address, such as `http://127.0.0.1:8080`. */
  readonly url: string
  /** Ends the streams, and gives other requests five seconds to be answered. */
  close(): Promise<void>
}

/** What the routes of a server can use. */
export interface ServerParts {
  readonly clock: Clock
  readonly logger: Logger
  /** Aborts when the server begins to close. */
  readonly closing: AbortSignal
  /** Whether only this machine can reach the port. */
  readonly isPrivate: boolean
}

/** Answers the requests of a server. */
export interface Routes {
  readonly answer: (request: IncomingMessage, response: ServerResponse) => Promise<void>
  /** What the caller is told of an error. @defaultValue all of it */
  readonly describe?: (error: unknown) => Failure
  /** Answers a request that has failed. @defaultValue with the failure's status */
  readonly fail?: (request: IncomingMessage, response: ServerResponse, failure: Failure) => void
  readonly upgrades?: Upgrades | undefined
}

/** Takes the requests for WebSockets. It checks their `Origin` itself. */
export interface Upgrades {
  readonly maxSockets: number
  readonly takes: (request: IncomingMessage) => boolean
  readonly open: (request: IncomingMessage, stream: Socket, head: Buffer) => Promise<void>
  readonly describe: (error: unknown) => Failure
  readonly close: () => Promise<void>
}

const MAX_CONNECTIONS = 10_000
/** Counts requests whose callers have left too, since their workloads still have them. */
const MAX_OPEN_REQUESTS = 10_000
const CLOSE_MS = 5000
/** A connection outlasts the ten minutes for which some load balancers keep theirs, so that none is reused while it closes. */
const TIMES = { headersTimeout: 10_000, keepAliveTimeout: 620_000, connectionsCheckingInterval: 5000 }

/** Opens the one kind of server that this package has. @throws `ERR_GATEWAY_LISTEN` */
export async function openServer(
  options: GatewayOptions & { readonly needsTls?: boolean; readonly node?: Partial<Pick<DwcpNode, 'reportProblems'>> },
  routesOf: (parts: ServerParts) => Routes,
): Promise<Gateway> {
  checkOptions(options)
  if (options.postQuantum && !options.tls) throw new TypeError('"postQuantum" needs "tls"')
  let upgrades: Upgrades | undefined
  // Node serves any other request for an upgrade, such as one for h2c, in the ordinary way, with its body.
  const plain = { ...TIMES, shouldUpgradeCallback: (request: IncomingMessage) => isTaken(request, upgrades) }
  const secure = { ...plain, ...options.tls, ...keyExchangeOptions(options.postQuantum), handshakeTimeout: TIMES.headersTimeout }
  const { listen: { host = '127.0.0.1', port = 0 } = {}, tls, clock = systemClock } = options
  const hosts = (options.hosts ?? []).map((name) => name.toLowerCase())
  const logger = completeLogger(options.logger)
  const closing = new AbortController()
  setMaxListeners(0, closing.signal)
  let openRequests = 0
  let server: Server
  try {
    const { address } = await lookup(host)
    const isLocal = isLoopback(address)
    if (options.needsTls && !isLocal && tls === undefined) throw new Error('beyond loopback the API needs a certificate and its key')
    const isPrivate = isLocal && hosts.length === 0
    const routes = routesOf({ clock, logger, closing: closing.signal, isPrivate })
    const { answer, describe = failureOf } = routes
    upgrades = routes.upgrades
    const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
      try {
        if (++openRequests > MAX_OPEN_REQUESTS) throw gatewayError('ERR_GATEWAY_BUSY', `${MAX_OPEN_REQUESTS} requests are open already`)
        if (isLocal) requireOwnSite(request, hosts)
        await answer(request, response)
      } catch (error) {
        if (routes.fail === undefined) sendFailure(response, describe(error))
        else routes.fail(request, response, describe(error))
      }
      openRequests--
      if (closing.signal.aborted) setImmediate(() => server.closeIdleConnections())
    }
    server = tls === undefined ? createServer(plain) : createTlsServer(secure)
    server.on('request', (request, response) => void serve(request, response)).maxConnections =
      MAX_CONNECTIONS + (upgrades?.maxSockets ?? 0)
    if (upgrades !== undefined) takeUpgrades(server, upgrades, isLocal ? hosts : undefined)
    await once(server.listen(port, address), 'listening')
  } catch (cause) {
    await upgrades?.close()
    throw gatewayError('ERR_GATEWAY_LISTEN', `${writeAddress({ host, port })} cannot be served: ${messageOf(cause)}`, cause)
  }
  // A connection that cannot be accepted, as for lack of descriptors, must not end the node.
  server.on('error', (error) => logger.warn({ error }, 'a connection could not be accepted'))
  const bound = server.address()
  const url = `${tls ? 'https' : 'http'}://${writeAddress({ host, port: typeof bound === 'object' ? (bound?.port ?? port) : port })}`
  const serve = ({ cert, key }: GatewayCertificate): void => {
    if (server instanceof TlsServer) server.setSecureContext({ ...secure, cert, key })
  }
  const tended = tls && tendCertificate(tls, { url, clock, logger, closing: closing.signal, node: options.node, serve })
  let closed: Promise<void> | undefined
  const end = async (): Promise<void> => {
    closing.abort(gatewayError('ERR_GATEWAY_BUSY', 'the gateway is closing'))
    tended?.[Symbol.dispose]()
    using _late = clock.after(CLOSE_MS, () => server.closeAllConnections())
    await Promise.all([once(server.close(), 'close'), upgrades?.close()])
  }
  const close = (): Promise<void> => (closed ??= end())
  return { url, close, [Symbol.asyncDispose]: close }
}

/** @param hosts - The further names of a loopback port. */
function takeUpgrades(server: Server, upgrades: Upgrades, hosts: readonly string[] | undefined): void {
  const take = async (request: IncomingMessage, stream: Socket, head: Buffer): Promise<void> => {
    stream.on('error', destroyStream)
    try {
      if (hosts !== undefined) requireOwnSite({ headers: { host: request.headers.host } }, hosts)
      await upgrades.open(request, stream, head)
    } catch (error) {
      const response = new ServerResponse(request)
      response.shouldKeepAlive = false
      response.assignSocket(stream)
      sendFailure(response, upgrades.describe(error))
      stream.destroySoon()
    }
  }
  const lastResponses = new WeakMap<object, ServerResponse>()
  server.on('request', ({ socket }, response) => lastResponses.set(socket, response))
  server.on('upgrade', (request, stream, head) => {
    // The socket of a pipelined request still belongs to an earlier response, and to answer on it would throw.
    if (lastResponses.get(stream)?.closed === false || !(stream instanceof Socket)) return void stream.destroy()
    void take(request, stream, head)
  })
}

/** A handshake has no body. With one, Node 26 would not hand the socket over. */
function isTaken(request: IncomingMessage, upgrades: Upgrades | undefined): boolean {
  const { 'content-length': length = '0', 'transfer-encoding': encoding } = request.headers
  return Number(length) === 0 && encoding === undefined && (upgrades?.takes(request) ?? false)
}

function destroyStream(this: Socket): void {
  this.destroy()
}

function checkOptions(options: GatewayOptions): void {
  checkFields(
    'options',
    options,
    {},
    {
      listen: objectOf({}, { host: checkString, port: (name, port) => checkInteger(name, port, { min: 0, max: 65_535 }) }),
      tls: objectOf({ cert: checkString, key: checkString }, { rotations: checkFunction }),
      hosts: listOf(checkString),
      clock: withMethods('nowMs', 'monotonicMs', 'after'),
    },
  )
}
