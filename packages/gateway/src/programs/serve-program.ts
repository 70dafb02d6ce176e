import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http'
import { checkBoolean, checkFields, checkObject, checkString, listOf, refuseUnknown } from '@dwcp/base'
import type { DwcpNode, ProgramClient, ProgramRequest, ProgramResponse } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { type Failure, failureOf, send } from '../http/answers.js'
import { MAX_CALL_BYTES, readBody, traceOf } from '../http/requests.js'
import { sendOn } from '../http/send-on.js'
import { type Gateway, type GatewayOptions, openServer, type Upgrades } from '../http/server.js'
import { TenantGate } from '../http/tenant-gate.js'
import { checkSocketOptions, clientScript, type SocketOptions, SocketRoutes, type Upgrade } from '../sockets/socket-routes.js'
import { failOrAskToComeBack } from './come-back.js'
import { Feeds } from './feeds.js'
import { decodeName, ObjectRoutes } from './object-routes.js'
import { sendPieces } from './send-pieces.js'

/** The options of a program's own port. */
export interface ProgramGatewayOptions extends GatewayOptions {
  /** The feeds that everyone who reaches the port may read, at `/feeds/<name>`. @defaultValue none */
  readonly feeds?: readonly string[]
  /**
   * The method that lets visitors in to named objects. With it, `/objects/<name>/…` reaches `fetch` of that object, and
   * `/objects/<name>/feeds/<feed>` one of its `feeds`. The method gets the request, and returns `true` to let it in. For any
   * other URL, that method of the main object is asked.
   *
   * @defaultValue every URL reaches the main object
   */
  readonly objects?: string
  /** Lets every visitor reach the main object without the method of `objects`. @defaultValue false */
  readonly publicMain?: boolean
  /** Serves WebSockets at `/sockets` and `/sockets/<name>`, and their client at `/sockets.js`. @defaultValue none */
  readonly sockets?: SocketOptions
}

/** These describe one connection, and do not pass a proxy (RFC 9110, 7.6.1). */
const HOP_BY_HOP = new Set(['connection', 'keep-alive', 'proxy-connection', 'te', 'trailer', 'transfer-encoding', 'upgrade'])
/** The header that tells a class where a connection comes from. A visitor's own is dropped. */
const CLIENT_ADDRESS = 'dwcp-client-address'
const SOCKET_PATH = /^\/sockets(?:\/([^/?]*)\/?)?(?:\?|$)/
const AUTHORITY = /^([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?$/i

/**
 * Serves the method `fetch` of a class and the named feeds over HTTP, wherever the workload runs. Nothing else of it can be reached.
 * `client` is a node or a client. A node holds the port of a tenant's workload to that tenant's rate.
 *
 * @throws `ERR_GATEWAY_LISTEN`; TypeError or RangeError for an option.
 */
export async function serveProgram(
  client: Pick<ProgramClient, 'programs'> & Partial<Pick<DwcpNode, 'id' | 'operations' | 'reportProblems' | 'rules'>>,
  workload: string,
  options: ProgramGatewayOptions = {},
): Promise<Gateway> {
  checkObject('client', client)
  checkObject('client.programs', client.programs, 'fetch')
  checkString('workload', workload)
  checkFields(
    'options',
    options,
    {},
    { feeds: listOf(checkString), objects: checkString, publicMain: checkBoolean, sockets: checkSocketOptions },
  )
  refuseUnknown('serveProgram', options, ['listen tls postQuantum hosts clock logger feeds objects publicMain sockets'])
  const { programs, rules } = client
  const prefix = workload.slice(0, Math.max(0, workload.indexOf('/')))
  const target = { workload }
  const feedsByPath = new Map(options.feeds?.map((feed) => [`/feeds/${encodeURIComponent(feed)}`, feed]))
  const scheme = options.tls ? 'https' : 'http'
  return openServer({ ...options, node: client }, (parts) => {
    const feeds = new Feeds(programs, parts)
    const tenants = rules && new TenantGate({ rules }, parts.clock)
    const { objects: check, publicMain = false } = options
    const objects =
      check === undefined ? undefined : new ObjectRoutes(programs, { workload, check, publicMain, feedsByPath, logger: parts.logger })

    async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
      const { method = 'GET', url = '' } = request
      const described = headOf(request, scheme)
      if (options.sockets && method === 'GET' && /^\/sockets\.js(\?|$)/.test(url))
        return send(response.setHeader('access-control-allow-origin', '*'), 200, await clientScript(), 'text/javascript')
      using _admitted = rules?.tenant(prefix) && (await tenants?.admit(prefix))
      const feed = method === 'GET' ? feedsByPath.get(url.split('?', 1)[0] ?? '') : undefined
      if (feed !== undefined) {
        if (/[?&]object=[^&]/.test(url))
          throw gatewayError(
            'ERR_GATEWAY_REQUEST',
            '/feeds/ has only the main object, and takes no ?object=: --objects serves the named ones',
          )
      }
      const route = objects?.find(request, feed)
      if (feed !== undefined && route === undefined) return await feeds.stream(request, response, { target, feed })
      const body = await readBody(request, MAX_CALL_BYTES)
      const sent = { ...described, body, streams: true }
      const traced = { traceparent: traceOf(request) }
      const given = await (route === undefined ? programs.fetch(target, sent, traced) : objects?.visit(route, sent, traced))
      if (given === undefined)
        return await feeds.stream(request, response, { target: { workload, object: route?.object }, feed: route?.feed ?? '' })
      const { rest } = given
      const head: string[] = []
      for (const [name, value] of given.headers) if (!HOP_BY_HOP.has(name) && name !== 'content-length') head.push(name, value)
      const length = contentLengthOf(given, method)
      if (length !== undefined) head.push('content-length', String(length))
      try {
        response.writeHead(given.status, given.statusText || STATUS_CODES[given.status], head)
      } catch (cause) {
        await rest?.cancel()
        response.statusMessage = ''
        throw new Error('the program has given a response that HTTP cannot carry', { cause })
      }
      if (rest !== undefined && method !== 'HEAD')
        return await sendPieces(response, { ...given, rest }, parts.clock).catch((error: unknown) => void describe(error))
      await rest?.cancel()
      response.end(given.body)
    }

    /** A visitor learns nothing of the program's source or of the fleet. The log has it. */
    function describe(thrown: unknown): Failure {
      const failure = failureOf(thrown)
      const { code, message, stack = message } = failure.error
      if (/^ERR_(GATEWAY_.*|PROGRAM_FEED_GAP)$/.test(code) || failure.status === 307)
        return { ...failure, error: { ...failure.error, details: undefined } }
      const isDown = /^ERR_CORE_(UNKNOWN_WORKLOAD|WORKLOAD_ENDED|WORKLOAD_LOST|HANDED_OVER)$/.test(code)
      const status = isDown ? 503 : failure.status === 409 ? 502 : failure.status
      if (status >= 500) parts.logger.warn({ workload, code }, `an HTTP request to ${workload} has failed: ${String(stack)}`)
      const { isHeapFull, isShardFull, limit: heapLimit } = isDwcpError(thrown) ? thrown.details : {}
      const limit = isShardFull
        ? 'the shard of this object is full'
        : isHeapFull
          ? `the memory of this program is full (${heapLimit === 'demand.memory' ? heapLimit : 'maxHeapBytes'})`
          : undefined
      return { status, error: { code, message: limit ?? STATUS_CODES[status] ?? '' } }
    }

    function upgradesTo(sockets: SocketRoutes): Upgrades {
      async function open(upgrade: Upgrade): Promise<void> {
        const sent = headOf(upgrade.request, scheme)
        const [, name = ''] = SOCKET_PATH.exec(upgrade.request.url ?? '') ?? []
        // The class must find the same name in its URL, which has no dot segments.
        if (/^(\.|%2e){1,2}$|[\\#]/i.test(name)) throw gatewayError('ERR_GATEWAY_REQUEST', 'a URL cannot have this name of an object')
        using _admitted = rules?.tenant(prefix) && (await tenants?.admit(prefix))
        await sockets.open(upgrade, decodeName(name), sent)
      }
      return {
        maxSockets: sockets.maxSockets,
        takes: ({ method, url = '', headers }) =>
          method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket' && SOCKET_PATH.test(url),
        open(request, stream, head) {
          const upgrade = { request, stream, head }
          return open(upgrade).catch((error: unknown) => sockets.refuse(upgrade, error))
        },
        describe: (error) => sockets.describe(error),
        close: () => sockets.close(),
      }
    }

    return {
      upgrades:
        options.sockets && upgradesTo(new SocketRoutes(programs, options.sockets, { ...parts, node: client.id, workload, describe })),
      answer: (request, response) =>
        answer(request, response).catch((error: unknown) => sendOn(error, client.operations, request, ({ sites }) => sites?.[workload])),
      describe,
      fail: failOrAskToComeBack,
    }
  })
}

/** What a class has set counts only for HEAD, since it is often copied from a response whose body the class then changes. */
function contentLengthOf({ status, headers, body, rest, lengthBytes }: ProgramResponse, method: string): number | undefined {
  if (status === 204 || status === 304) return undefined
  const known = rest === undefined ? body.length : lengthBytes
  if (method !== 'HEAD' || (known ?? 0) > 0) return known
  const declared = headers.find(([name]) => name === 'content-length')?.[1] ?? ''
  return /^\d{1,15}$/.test(declared) ? Number(declared) : undefined
}

/** The request as the class gets it, without its body. @throws `ERR_GATEWAY_REQUEST` */
function headOf(
  { method = 'GET', url = '', rawHeaders, socket, headers: { host = 'localhost' } }: IncomingMessage,
  scheme: string,
): ProgramRequest {
  if (!url.startsWith('/') || !AUTHORITY.test(host)) throw gatewayError('ERR_GATEWAY_REQUEST', 'the request needs a path and a host')
  const headers: [string, string][] = []
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]?.toLowerCase() ?? ''
    if (!HOP_BY_HOP.has(name) && name !== CLIENT_ADDRESS) headers.push([name, rawHeaders[at + 1] ?? ''])
  }
  headers.push([CLIENT_ADDRESS, socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? ''])
  return { method, url: `${scheme}://${host}${url}`, headers }
}
