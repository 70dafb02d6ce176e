import { randomBytes } from 'node:crypto'
import { checkInteger, checkNumber, checkObject, checkSignal, checkString, refuseUnknown, TIMER_MS_MAX, wrongType } from '@dwcp/base'
import { type Address, type Clock, DwcpError, type WorkloadId } from '@dwcp/interface'
import { MAX_NAME_LENGTH } from '../workloads/batch-messages.js'
import { MAX_PAYLOAD_BYTES } from '../workloads/batch-stream.js'
import type { NamedCaller, RequestLabels } from '../workloads/batch-types.js'
import { KnownNodes } from './known-nodes.js'
import type { OpenLink } from './node-link.js'
import type { OpenRequest, WorkloadAnswer } from './open-request.js'
import { RequestQueue, type RequestQueueParts } from './request-queue.js'

/** The options of one request to a workload. */
export interface WorkloadRequestOptions extends RequestLabels {
  readonly signal?: AbortSignal
  /** How long to wait for the answer from the call on, in ms. It may be `Infinity`. @defaultValue 30000 */
  readonly timeoutMs?: number
  /** Makes all requests with this name and sequence count as one, whichever clients send them. */
  readonly caller?: NamedCaller
  /** While this gives true, the request stays open although no node has the workload. @internal */
  readonly isExpected?: (absence?: Error) => boolean
  /** While this gives true, the request stays open although it is refused. `wasSent` says that an earlier send may have been taken. @internal */
  readonly outlasts?: (refusal: DwcpError, wasSent: boolean) => boolean
}

/** How the nodes of one cluster are reached. */
export interface ClusterLinks {
  readonly addresses: readonly Address[]
  readonly open: OpenLink
}

interface RequesterOptions {
  readonly open: OpenLink
  /** The clusters to which it follows a workload that was handed over, by their names. */
  readonly clusters?: ReadonlyMap<string, ClusterLinks>
  /** Whether it keeps a link to some node of its own cluster while it is idle. */
  readonly staysLinked?: boolean
  readonly clock: Clock
  readonly resendMs?: number | undefined
  readonly maxOpenRequests?: number | undefined
}

/** A workload lets 1,024 requests wait unless it is told otherwise, which eight clients can then use in full. */
const MAX_OPEN_REQUESTS = 128
/** Beyond this many workloads, those without open requests are forgotten. */
const MAX_QUEUES = 4096
const TRACEPARENT = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}(-[!-~]{0,200})?$/

/** What `connectClient` and `node.request` share: it takes requests, keeps their deadlines, and passes each to the queue of its workload. */
export class Requester {
  readonly #parts: RequestQueueParts
  readonly #queues = new Map<WorkloadId, RequestQueue>()
  /** One listener serves all requests of a signal, since Node warns of more than ten. */
  readonly #aborts = new Map<AbortSignal, Set<() => void>>()
  /** The clock's timers do not keep the process alive, but an open request must. */
  readonly #keepAlive = setInterval(() => undefined, TIMER_MS_MAX).unref()
  #openCount = 0
  #maxQueues = MAX_QUEUES
  #closed: DwcpError | undefined

  constructor(
    addresses: readonly Address[],
    { open, clusters, staysLinked, clock, resendMs = 100, maxOpenRequests = MAX_OPEN_REQUESTS }: RequesterOptions,
  ) {
    const instance = randomBytes(12).toString('base64url')
    const last = { sequence: 0, lane: 0 }
    this.#parts = {
      instance,
      nodes: this.#nodesOf({ addresses, open }, clock, staysLinked),
      clusters: new Map([...(clusters ?? [])].map(([name, links]) => [name, this.#nodesOf(links, clock)])),
      clock,
      resendMs,
      maxOpenRequests,
      nextSequence: () => ++last.sequence,
      nextLane: () => ++last.lane,
    }
  }

  request(workload: WorkloadId, payload: Uint8Array, options: WorkloadRequestOptions = {}): Promise<WorkloadAnswer> {
    return new Promise((resolve, reject) => {
      checkRequest(workload, payload, options)
      const { signal, timeoutMs = 30_000, tenant, traceparent, caller } = options
      signal?.throwIfAborted()
      if (this.#closed !== undefined) throw this.#closed
      const { clock } = this.#parts
      const queue = this.#queueOf(workload)
      const abort = (): void => queue.abandon(request, signal?.reason)
      const expire = (): void => {
        const message = `no node answered for ${workload} within ${timeoutMs} ms: ${queue.describe(request)}`
        queue.abandon(request, new DwcpError('ERR_CORE_NO_ANSWER', message, { retryable: true, details: { workload, timeoutMs } }))
      }
      const timer = timeoutMs > TIMER_MS_MAX ? undefined : clock.after(timeoutMs, expire)
      const end = (): void => {
        timer?.[Symbol.dispose]()
        if (signal) this.#unwatch(signal, abort)
        if (--this.#openCount === 0) this.#keepAlive.unref()
      }
      const request: OpenRequest = {
        sequence: this.#parts.nextSequence(),
        payload: Buffer.from(new Uint8Array(payload.buffer, payload.byteOffset, payload.byteLength)),
        tenant,
        traceparent,
        startedMs: clock.monotonicMs(),
        named: caller && { ...caller },
        isExpected: options.isExpected,
        outlasts: options.outlasts,
        lane: undefined,
        heldBy: undefined,
        isAside: false,
        sends: 0,
        doubts: 0,
        resolve(answer) {
          end()
          resolve(answer)
        },
        reject(reason) {
          end()
          reject(reason)
        },
      }
      if (signal) this.#watch(signal, abort)
      if (this.#openCount++ === 0) this.#keepAlive.ref()
      queue.add(request)
    })
  }

  /** Rejects the open requests and all later ones. @param what - Names what is closed. */
  async close(what: string): Promise<void> {
    this.#closed ??= new DwcpError('ERR_CORE_CLOSED', `${what} is closed; a request that was open may have been carried out`)
    for (const queue of this.#queues.values()) queue.abandonAll(this.#closed)
    clearInterval(this.#keepAlive)
    await Promise.all([this.#parts.nodes, ...this.#parts.clusters.values()].map((nodes) => nodes.close()))
  }

  #nodesOf({ addresses, open }: ClusterLinks, clock: Clock, staysLinked?: boolean): KnownNodes {
    const asking = (workload: WorkloadId): RequestQueue | undefined => {
      const queue = this.#queues.get(workload)
      return queue?.nodes === nodes ? queue : undefined
    }
    const nodes: KnownNodes = new KnownNodes(addresses, {
      open,
      clock,
      staysLinked,
      listener: {
        onLink: (node) => {
          for (const queue of this.#queues.values()) if (queue.nodes === nodes) queue.onLink(node)
        },
        onReply: (node, reply) => asking(reply.workload)?.onReply(node, reply),
        onResults: (node, { workload, results, mark }) => asking(workload)?.onResults(node, results, mark),
      },
    })
    return nodes
  }

  #queueOf(workload: WorkloadId): RequestQueue {
    const known = this.#queues.get(workload)
    if (known !== undefined) return known
    if (this.#queues.size >= this.#maxQueues) {
      for (const [name, { isIdle }] of this.#queues) if (isIdle) this.#queues.delete(name)
      this.#maxQueues = MAX_QUEUES + this.#queues.size
    }
    const queue = new RequestQueue(workload, this.#parts)
    this.#queues.set(workload, queue)
    return queue
  }

  #watch(signal: AbortSignal, abort: () => void): void {
    const aborts = this.#aborts.get(signal)
    if (aborts !== undefined) return void aborts.add(abort)
    this.#aborts.set(signal, new Set([abort]))
    signal.addEventListener('abort', this.#onAbort)
  }

  #unwatch(signal: AbortSignal, abort: () => void): void {
    const aborts = this.#aborts.get(signal)
    aborts?.delete(abort)
    if (aborts?.size !== 0) return
    this.#aborts.delete(signal)
    signal.removeEventListener('abort', this.#onAbort)
  }

  readonly #onAbort = (): void => {
    for (const [signal, aborts] of this.#aborts) if (signal.aborted) for (const abort of aborts) abort()
  }
}

function checkRequest(workload: WorkloadId, payload: Uint8Array, options: WorkloadRequestOptions): void {
  checkName('workload', workload)
  if (!ArrayBuffer.isView(payload)) throw wrongType('payload', 'a Uint8Array', payload)
  if (payload.byteLength > MAX_PAYLOAD_BYTES) {
    const message = `a request of ${payload.byteLength} bytes; a client sends at most ${MAX_PAYLOAD_BYTES}, and a node takes its maxRequestBytes`
    throw new DwcpError('ERR_WORKLOAD_LIMIT', message, { details: { workload } })
  }
  checkObject('options', options)
  const { signal, timeoutMs, tenant, traceparent, caller } = options
  // The options of a call to a class and of a feed come through here too.
  refuseUnknown('a request', options, ['signal timeoutMs tenant traceparent caller isExpected outlasts', 'encoding from'])
  checkSignal(signal)
  if (timeoutMs !== undefined) checkNumber('timeoutMs', timeoutMs, { min: 0, max: Infinity })
  if (tenant !== undefined) checkName('tenant', tenant)
  if (caller !== undefined) {
    checkObject('caller', caller)
    checkName('caller.name', caller.name)
    checkInteger('caller.sequence', caller.sequence, { min: 1 })
    checkInteger('caller.lane', caller.lane ?? 1, { min: 1 })
  }
  if (traceparent === undefined) return
  checkString('traceparent', traceparent)
  if (!TRACEPARENT.test(traceparent))
    throw new RangeError('traceparent must be a header of W3C Trace Context, such as 00-<32 hex>-<16 hex>-01')
}

export function checkName(what: string, name: string): void {
  checkString(what, name)
  if (name === '' || name.length > MAX_NAME_LENGTH)
    throw new RangeError(`${what} must have 1 to ${MAX_NAME_LENGTH} characters, not ${name.length}`)
}
