import { randomUUID, X509Certificate } from 'node:crypto'
import { defaultSecurity, keyExchangeOptions } from '@dwcp/amst/sessions'
import {
  checkArray,
  checkInteger,
  checkNumber,
  checkObject,
  checkOneOf,
  checkString,
  completeLogger,
  credentialsOf,
  refuseUnknown,
  withoutUndefined,
} from '@dwcp/base'
import {
  type Address,
  type Clock,
  type CredentialSource,
  type Logger,
  type PeerTrust,
  systemClock,
  type TlsCredentials,
  type WorkloadId,
} from '@dwcp/interface'
import { sessionLinks } from './client/node-link.js'
import type { WorkloadAnswer } from './client/open-request.js'
import { type ClusterLinks, checkName, Requester, type WorkloadRequestOptions } from './client/requester.js'
import { CLIENT_NAME_PREFIX } from './links/link-monitor.js'
import { formatAddress, parseAddress } from './links/peer-directory.js'
import { createProgramClient } from './programs/calls/program-client.js'
import type { ProgramClient } from './programs/calls/program-types.js'
import { ShardRouter } from './programs/calls/shard-router.js'

/** The options of a client: the nodes to ask, its name and its security. */
export interface ClientOptions {
  /**
   * The addresses of nodes where a workload may run, as `host:port`. The client learns of further nodes when a workload moves there,
   * and of those that may take a durable workload over.
   */
  readonly nodes: readonly string[]
  /**
   * The client's name. Any number of clients may share one, once no node of a former version is left.
   * @defaultValue the certificate's name with `tls`, and otherwise a random one
   */
  readonly id?: string
  /** The credentials for mutual TLS 1.3. @defaultValue this user's key, which reaches the nodes of this user on loopback */
  readonly tls?: TlsCredentials | CredentialSource
  /** Decides which nodes are trusted. The client adds to a store of `openTrustStore` whom the authority admits and revokes later. */
  readonly trust?: PeerTrust
  /** Whether to connect without TLS, as the nodes must then do too. `true` allows it on loopback only. */
  readonly plaintext?: boolean | 'trusted-network'
  /** `'require'` allows only the post-quantum key exchange, as it does for a node. */
  readonly postQuantum?: 'require'
  readonly clock?: Clock
  readonly logger?: Logger
  /** How long to wait for an answer before the client asks where the workload is, in ms. @defaultValue 100 */
  readonly resendMs?: number
  /** How many requests to one workload are under way at once, 1 to 1024. Further ones wait in the client. @defaultValue 128 */
  readonly maxOpenRequests?: number
  /**
   * Other clusters by their names. The client follows a workload that was handed over to one of them, and its open requests still count
   * once. For any other cluster, requests fail with `ERR_CORE_HANDED_OVER`. @defaultValue none
   */
  readonly clusters?: Readonly<Record<string, ClusterAccess>>
}

/** How a client reaches another cluster. */
export interface ClusterAccess {
  /** The addresses of some of its nodes, as for the client's own cluster. */
  readonly nodes: readonly (Address | string)[]
  /** A certificate of that cluster. It must have the client's name, since the workload knows the open requests by that. */
  readonly tls: TlsCredentials | CredentialSource
  readonly trust?: PeerTrust
}

/** {@link ClientOptions}, where a node may also be given by its `address`. */
export interface ConnectClientOptions extends Omit<ClientOptions, 'nodes'> {
  readonly nodes: readonly (Address | string)[]
}

/**
 * Sends requests to workloads, wherever they run. Many may be under way at once. Those to one workload are carried out once and begin
 * in the order of their calls, also through moves, restarts and take-overs. Their answers may come in any order.
 */
export interface WorkloadClient extends AsyncDisposable {
  /**
   * Sends a request and returns the workload's answer. The payload is copied at the call. A request that is aborted or times out is not
   * sent any more, but may have been carried out.
   * @throws `ERR_CORE_NO_ANSWER` (retryable; the request may have been carried out); `ERR_CORE_WORKLOAD_ENDED`,
   * `ERR_CORE_WORKLOAD_LOST`, `ERR_CORE_HANDED_OVER` and `ERR_CORE_UNKNOWN_WORKLOAD` when the nodes have said so; the reason why this
   * client is refused (`ERR_AMST_*`); the workload's own `ERR_WORKLOAD_*`; `ERR_CORE_CLOSED`; `signal.reason`.
   */
  request(workload: WorkloadId, payload: Uint8Array, options?: WorkloadRequestOptions): Promise<WorkloadAnswer>
  /** Ends the connections. Requests that are still open reject with `ERR_CORE_CLOSED`. */
  close(): Promise<void>
}

/** What `connectClient` gives: it sends requests, and calls classes. */
export interface DwcpClient extends WorkloadClient, ProgramClient {}

/** A node that is frozen or cut off must not hold up `close`. */
const LIMITS = { closeTimeoutMs: 500 }

/**
 * Creates a client for workloads, wherever they run. It connects with the first request, and tries nodes that are down again.
 *
 * @throws `ERR_CORE_ADDRESS`, `ERR_AMST_TLS`; TypeError or RangeError for an option.
 */
export async function connectClient(options: ConnectClientOptions): Promise<DwcpClient> {
  checkOptions(options)
  const { clock = systemClock, maxOpenRequests, postQuantum, resendMs, tls } = options
  const logger = completeLogger(options.logger)
  refuseUnknown('connectClient', options, ['nodes id tls trust plaintext postQuantum clock logger resendMs maxOpenRequests clusters'])
  const { id = tls ? certifiedName(tls) : `${CLIENT_NAME_PREFIX}${randomUUID()}` } = options
  const byDefault = await defaultSecurity(id, options)
  const linksTo = ({ nodes, tls: own, trust, plaintext }: ConnectClientOptions): ClusterLinks => {
    const security = withoutUndefined({ tls: own || byDefault.tls, trust, plaintext, postQuantum })
    return { addresses: nodes.map(addressOf), open: sessionLinks({ nodeId: id, streams: 1, limits: LIMITS, clock, logger, ...security }) }
  }
  const { addresses, open } = linksTo(options)
  const requester = new Requester(addresses, {
    staysLinked: true,
    open,
    clusters: new Map(Object.entries(options.clusters ?? {}).map(([name, access]) => [name, linksTo(checkCluster(name, access, id))])),
    clock,
    resendMs,
    maxOpenRequests,
  })
  const close = (): Promise<void> => requester.close('the client')
  return {
    request: (workload, payload, given) => requester.request(workload, payload, given),
    ...createProgramClient(new ShardRouter(requester, clock), clock),
    close,
    [Symbol.asyncDispose]: close,
  }
}

function checkCluster(name: string, access: ClusterAccess, id: string): ClusterAccess {
  checkObject(`clusters.${name}`, access)
  checkObject(`clusters.${name}.tls`, access.tls)
  checkOptions(access)
  const certified = certifiedName(access.tls)
  if (certified === id) return access
  throw new RangeError(
    `this client is called ${id}, and its certificate for ${name} names ${certified}: enrol it there under the same name`,
  )
}

function checkOptions(options: ConnectClientOptions): void {
  checkObject('options', options)
  const { nodes, id, tls, trust, plaintext, clock, logger, resendMs, maxOpenRequests } = options
  checkArray('nodes', nodes)
  if (nodes.length === 0) throw new RangeError('nodes must name at least one node')
  if (id !== undefined) checkName('id', id)
  if (tls) checkObject('tls', tls)
  if (trust) checkObject('trust', trust, 'authenticate', 'changes')
  if (plaintext) checkOneOf('plaintext', plaintext, [true, false, 'trusted-network'])
  if (tls && plaintext) throw new TypeError('"tls" and "plaintext" exclude each other: give one')
  if (options.postQuantum && !tls) throw new TypeError('"postQuantum" needs "tls"')
  keyExchangeOptions(options.postQuantum)
  if (trust && !tls && !plaintext) throw new TypeError('"trust" needs "tls"')
  if (clock !== undefined) checkObject('clock', clock, 'nowMs', 'monotonicMs', 'after')
  if (logger) checkObject('logger', logger)
  if (options.clusters !== undefined) checkObject('clusters', options.clusters)
  if (resendMs !== undefined) checkNumber('resendMs', resendMs, { min: 0, max: Infinity })
  if (maxOpenRequests !== undefined) checkInteger('maxOpenRequests', maxOpenRequests, { min: 1, max: 1024 })
}

function addressOf(node: Address | string): Address {
  if (typeof node === 'string') return parseAddress(node)
  checkObject('each of nodes', node)
  checkString('the host of a node', node.host)
  checkInteger('the port of a node', node.port, { min: 1, max: 65_535 })
  return parseAddress(formatAddress(node))
}

function certifiedName(tls: TlsCredentials | CredentialSource): string {
  return /^CN=(.*)$/m.exec(new X509Certificate(credentialsOf(tls).cert).subject)?.[1] ?? ''
}
