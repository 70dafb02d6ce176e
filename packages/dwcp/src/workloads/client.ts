import { randomUUID } from 'node:crypto'
import { LinkedAbort, SerialQueue, withoutUndefined } from '@dwcp/base'
import {
  type Clock,
  type CredentialSource,
  DwcpError,
  type Logger,
  type PeerTrust,
  silentLogger,
  systemClock,
  type TlsCredentials,
  type WorkloadId,
} from '@dwcp/interface'
import { CLIENT_NAME_PREFIX } from '../links/link-monitor.js'
import { parseAddress } from '../links/peer-directory.js'
import { KnownNodes, type NodeEvent } from './known-nodes.js'
import { Inbox, type KnownLocation, PendingRequest, sequenceAt, type WorkloadAnswer } from './pending-request.js'

/** The options of a client: the nodes to ask, its name and its security. */
export interface ClientOptions {
  /**
   * The addresses of nodes where a workload may run, as `host:port`. The client learns of further nodes when a workload moves there,
   * and of those that may take a durable workload over.
   */
  readonly nodes: readonly string[]
  /**
   * The client's name. Requests are told apart by it, so two clients must not share one. With `tls` it is the certificate's name.
   * @defaultValue a random one
   */
  readonly id?: string
  readonly tls?: TlsCredentials | CredentialSource
  readonly trust?: PeerTrust
  readonly plaintext?: boolean | 'trusted-network'
  readonly clock?: Clock
  readonly logger?: Logger
  /** How long to wait for an answer before the request is sent again, in ms. @defaultValue 100 */
  readonly resendMs?: number
}

/** Sends requests to workloads, wherever they run. It sends one at a time, and each is carried out exactly once, also across migrations. */
export interface WorkloadClient extends AsyncDisposable {
  /**
   * Sends a request and returns the workload's answer.
   * @throws `ERR_CORE_NO_ANSWER` (retryable; the request may have been carried out); `ERR_CORE_WORKLOAD_ENDED`,
   * `ERR_CORE_WORKLOAD_LOST` and `ERR_CORE_UNKNOWN_WORKLOAD` when the nodes have said so; the reason why this client is refused
   * (`ERR_AMST_*`); the workload's own `ERR_WORKLOAD_*`; `signal.reason`.
   */
  request(
    workload: WorkloadId,
    payload: Uint8Array,
    options?: { readonly signal?: AbortSignal /** @defaultValue 30000 */; readonly timeoutMs?: number },
  ): Promise<WorkloadAnswer>
  close(): Promise<void>
}

/** A node that is frozen or cut off must not hold up `close`. */
const LIMITS = { closeTimeoutMs: 500 }

/**
 * Creates a client for workloads, wherever they run. It tries nodes that are down again.
 *
 * @throws `ERR_CORE_ADDRESS`, `ERR_AMST_PLAINTEXT_REFUSED`.
 */
export async function connectClient(options: ClientOptions): Promise<WorkloadClient> {
  const { clock = systemClock, logger = silentLogger, resendMs = 100, id = `${CLIENT_NAME_PREFIX}${randomUUID()}` } = options
  const addresses = options.nodes.map(parseAddress)
  const security = withoutUndefined({ tls: options.tls, trust: options.trust, plaintext: options.plaintext })
  let inbox = new Inbox<NodeEvent>()
  const nodes = new KnownNodes(addresses, { nodeId: id, streams: 1, limits: LIMITS, clock, logger, ...security }, (event) =>
    inbox.push(event),
  )
  const knownLocations = new Map<WorkloadId, KnownLocation>()
  let sequence = sequenceAt(clock.nowMs())
  const queue = new SerialQueue()

  return {
    request(workload, payload, { signal, timeoutMs = 30_000 } = {}) {
      return queue.run(async () => {
        inbox = new Inbox()
        const next = (): PendingRequest =>
          new PendingRequest({ nodes, inbox, knownLocations, clock, resendMs }, { workload, sequence: ++sequence, payload })
        let request = next()
        const unanswered = (): DwcpError =>
          new DwcpError('ERR_CORE_NO_ANSWER', `no node answered for ${workload} within ${timeoutMs} ms: ${request.describe()}`, {
            retryable: true,
          })
        using ending = new LinkedAbort(signal).abortAfter(clock, timeoutMs, unanswered)
        // The clock's timers do not keep the process alive, but a pending request must.
        const hold = setInterval(() => undefined, 2 ** 30)
        try {
          return await request.answer(ending.signal)
        } catch (error) {
          // The clock of this client is behind that of its former run.
          const former = request.formerSequence(error)
          if (former === undefined) throw error
          sequence = former
          request = next()
          return await request.answer(ending.signal)
        } finally {
          clearInterval(hold)
        }
      })
    },
    close: () => nodes.close(),
    [Symbol.asyncDispose]: () => nodes.close(),
  }
}
