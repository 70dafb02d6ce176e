import { lookup } from 'node:dns/promises'
import { once, setMaxListeners } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { checkFields, checkInteger, checkString, completeLogger, listOf, messageOf, objectOf, withMethods, writeAddress } from '@dwcp/base'
import { keyExchangeOptions } from '@dwcp/core/transfer'
import { type Clock, type Logger, systemClock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { type Failure, failureOf, sendFailure } from './answers.js'
import { isLoopback, requireOwnSite } from './own-site.js'

/** Where and how a gateway listens. */
export interface GatewayOptions {
  /** @defaultValue 127.0.0.1, and any free port */
  readonly listen?: { readonly host?: string; readonly port?: number }
  /** The certificate with its chain, and its key, both as PEM. @defaultValue plain HTTP */
  readonly tls?: { readonly cert: string; readonly key: string }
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
}

const MAX_CONNECTIONS = 10_000
/** Counts requests whose callers have left too, since their workloads still have them. */
const MAX_OPEN_REQUESTS = 10_000
const CLOSE_MS = 5000
/** A connection outlasts the minute for which load balancers keep theirs, so that none is reused while it closes. */
const TIMES = { headersTimeout: 10_000, keepAliveTimeout: 65_000, connectionsCheckingInterval: 5000 }

/** Opens the one kind of server that this package has. @throws `ERR_GATEWAY_LISTEN` */
export async function openServer(
  options: GatewayOptions & { readonly needsTls?: boolean },
  routesOf: (parts: ServerParts) => Routes,
): Promise<Gateway> {
  checkOptions(options)
  if (options.postQuantum && !options.tls) throw new TypeError('"postQuantum" needs "tls"')
  const secure = { ...TIMES, ...options.tls, ...keyExchangeOptions(options.postQuantum), handshakeTimeout: TIMES.headersTimeout }
  const { listen: { host = '127.0.0.1', port = 0 } = {}, tls, clock = systemClock } = options
  const hosts = (options.hosts ?? []).map((name) => name.toLowerCase())
  const closing = new AbortController()
  setMaxListeners(0, closing.signal)
  let openRequests = 0
  let server: Server
  try {
    const { address } = await lookup(host)
    const isLocal = isLoopback(address)
    if (options.needsTls && !isLocal && tls === undefined) throw new Error('beyond loopback the API needs a certificate and its key')
    const isPrivate = isLocal && hosts.length === 0
    const { answer, describe = failureOf } = routesOf({ clock, logger: completeLogger(options.logger), closing: closing.signal, isPrivate })
    const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
      try {
        if (++openRequests > MAX_OPEN_REQUESTS) throw gatewayError('ERR_GATEWAY_BUSY', `${MAX_OPEN_REQUESTS} requests are open already`)
        if (isLocal) requireOwnSite(request, hosts)
        await answer(request, response)
      } catch (error) {
        sendFailure(response, describe(error))
      }
      openRequests--
      if (closing.signal.aborted) setImmediate(() => server.closeIdleConnections())
    }
    server = tls === undefined ? createServer(TIMES) : createTlsServer(secure)
    server.on('request', (request, response) => void serve(request, response)).maxConnections = MAX_CONNECTIONS
    await once(server.listen(port, address), 'listening')
  } catch (cause) {
    throw gatewayError('ERR_GATEWAY_LISTEN', `${writeAddress({ host, port })} cannot be served: ${messageOf(cause)}`, cause)
  }
  // A connection that cannot be accepted, as for lack of descriptors, must not end the node.
  server.on('error', (error) => completeLogger(options.logger).warn({ error }, 'a connection could not be accepted'))
  let closed: Promise<void> | undefined
  const end = async (): Promise<void> => {
    closing.abort(gatewayError('ERR_GATEWAY_BUSY', 'the gateway is closing'))
    using _late = clock.after(CLOSE_MS, () => server.closeAllConnections())
    await once(server.close(), 'close')
  }
  const close = (): Promise<void> => (closed ??= end())
  const bound = server.address()
  const url = `${tls ? 'https' : 'http'}://${writeAddress({ host, port: typeof bound === 'object' ? (bound?.port ?? port) : port })}`
  return { url, close, [Symbol.asyncDispose]: close }
}

function checkOptions(options: GatewayOptions): void {
  checkFields(
    'options',
    options,
    {},
    {
      listen: objectOf({}, { host: checkString, port: (name, port) => checkInteger(name, port, { min: 0, max: 65_535 }) }),
      tls: objectOf({ cert: checkString, key: checkString }),
      hosts: listOf(checkString),
      clock: withMethods('nowMs', 'monotonicMs', 'after'),
    },
  )
}
