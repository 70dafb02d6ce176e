import { afterPromises, type ByteWriter } from '@dwcp/base'
import { type Clock, DwcpError, type WorkloadId } from '@dwcp/interface'
import { beginCalls, withMark, writeCall } from '../workloads/batch-messages.js'
import { BATCH_BYTES } from '../workloads/batch-stream.js'
import type { Refusal, Result } from '../workloads/batch-types.js'
import { encodeMessage, type LocationReply } from '../workloads/request-messages.js'
import { ClusterRoute } from './cluster-route.js'
import type { KnownNode, KnownNodes } from './known-nodes.js'
import type { NodeLink } from './node-link.js'
import type { OpenRequest } from './open-request.js'
import { isUnavailable, withUnknownOutcome } from './refusals.js'
import { type Seeker, WorkloadSearch } from './workload-search.js'

export interface RequestQueueParts {
  readonly nodes: KnownNodes
  /** The nodes of the clusters to which the client follows a workload, by their names. */
  readonly clusters: ReadonlyMap<string, KnownNodes>
  readonly instance: string
  readonly clock: Clock
  readonly resendMs: number
  readonly maxOpenRequests: number
  /** Each gives a number above 0 that it has not given before. */
  nextSequence(): number
  nextLane(): number
}

/** No further request is sent while the open ones have this many bytes, so that one workload does not fill a link. */
const MAX_OPEN_BYTES = 4 << 20
/** While the program holds all requests, silence is no bad sign, and the nodes are asked this many times less often. */
const ASIDE_PAUSE_RATIO = 10

/**
 * The requests of one client to one workload. Each open one has a lane, under whose name the workload keeps its answer, and names the
 * open request before it, without which it is not taken. So all of them can be sent again at any time, to any node.
 */
export class RequestQueue implements Seeker {
  location: Seeker['location']
  readonly #workload: WorkloadId
  readonly #parts: RequestQueueParts
  readonly #route: ClusterRoute
  /** Both are in the order of the calls. */
  readonly #open = new Map<number, OpenRequest>()
  readonly #waiting = new Set<OpenRequest>()
  readonly #freeLanes: number[] = []
  /** How many of the open requests the program has put aside, and the bytes of the others. */
  #aside = 0
  #openBytes = 0
  /** The node to which requests are sent. */
  #target: KnownNode | undefined
  /** Whether the target has given a request back. Nothing more is sent until there is a reason to think that it would be taken. */
  #isPaused = false
  #isFlushDue = false
  #search: WorkloadSearch | undefined
  /** How far the workload had come at its last results. A node that has gone back to an old disk learns that from it. */
  #mark: string | undefined
  #heardMs = 0
  #timer: Disposable | undefined

  constructor(workload: WorkloadId, parts: RequestQueueParts) {
    this.#workload = workload
    this.#parts = parts
    this.#route = new ClusterRoute(parts.nodes, parts.clusters)
  }

  /** The nodes of the cluster that is asked now. What others say is not for this queue. */
  get nodes(): KnownNodes {
    return this.#route.nodes
  }

  get isIdle(): boolean {
    return this.#open.size + this.#waiting.size === 0
  }

  get isHeld(): boolean {
    return !this.#isPaused && this.#target?.link !== undefined
  }

  get #isAllAside(): boolean {
    return this.#aside === this.#open.size + this.#waiting.size && this.isHeld
  }

  add(request: OpenRequest): void {
    if (this.isIdle) this.#begin(request.startedMs)
    else if (this.#isAllAside) this.#heardMs = request.startedMs
    this.#waiting.add(request)
    this.#flushSoon()
  }

  /** Gives a request up. It is never sent again. */
  abandon(request: OpenRequest, reason: unknown): void {
    // The workload may still have it, and then would take no other on its lane.
    if (request.doubts > 0) request.lane = undefined
    this.#remove(request)
    request.reject(reason)
  }

  abandonAll(reason: unknown): void {
    for (const request of [...this.#open.values(), ...this.#waiting]) this.abandon(request, reason)
  }

  /** Says why a request has no answer yet. */
  describe(request: OpenRequest): string {
    if (request.isAside && this.isHeld) return 'the program has taken it and not answered yet'
    if (request.refusal !== undefined) return `it may have been carried out, and its last send was refused: ${request.refusal}`
    const reason = this.#searching().describe()
    return this.#waiting.has(request) && this.#open.size > this.#aside
      ? `it was not sent, since ${this.#open.size - this.#aside} others are open: ${reason}`
      : reason
  }

  onLink(node: KnownNode): void {
    if (this.isIdle) return
    const isTarget = node === this.#target || (this.#target !== undefined && !this.nodes.has(this.#target))
    if (isTarget && node.failure === undefined) this.aim(node)
    else if (isTarget) this.#searching()
    this.#search?.onLink(node)
  }

  onReply(node: KnownNode, reply: LocationReply): void {
    if (!this.isIdle && this.#searching().onReply(node, reply)) this.#heard()
  }

  onResults(node: KnownNode, results: readonly Result[], mark?: string): void {
    this.#mark = mark ?? this.#mark
    const nowMs = this.#parts.clock.monotonicMs()
    let hasEnded = false
    for (const result of results) {
      const request = this.#open.get(result.sequence)
      if (request === undefined) continue
      if (result.kind === 'answer') {
        this.#remove(request)
        request.resolve({
          payload: new Uint8Array(result.payload),
          node: node.name ?? '',
          sends: request.sends,
          ms: nowMs - request.startedMs,
        })
        hasEnded = true
        continue
      }
      if (result.kind === 'held') {
        this.#putAside(request)
        continue
      }
      if (result.kind !== 'interrupted') request.doubts--
      if (request.heldBy === node.link) request.heldBy = undefined
      if (result.kind === 'refused') hasEnded = this.#refuse(node, request, result) || hasEnded
      else if (node === this.#target) this.#isPaused = true
    }
    if (!hasEnded || node !== this.#target) return
    node.isStandby = false
    this.#route.settle()
    if (this.location?.node !== node) this.location = { node, epoch: this.location?.epoch ?? 0 }
    this.#isPaused = false
    this.#endSearch()
  }

  aim(node: KnownNode): void {
    // That node may have been asked before it had the workload.
    if (node !== this.#target || this.#isPaused) node.askForStandbys(this.#workload, this.#parts.clock.monotonicMs(), true)
    this.#target = node
    this.#isPaused = false
    this.#flushSoon()
  }

  probe(node: KnownNode): void {
    node.send(encodeMessage({ kind: 'locate', workload: this.#workload }))
  }

  giveUp(error: Error): void {
    const former = this.nodes
    const lastSequence = this.#search?.sequence ?? Number.POSITIVE_INFINITY
    for (const request of this.#route.follow(error) ? [] : [...this.#open.values(), ...this.#waiting]) {
      if (request.sequence > lastSequence || request.isExpected?.(error)) continue
      this.abandon(request, request.doubts > 0 ? withUnknownOutcome(error, request.named !== undefined) : error)
    }
    if (this.nodes !== former) this.#changeCluster()
    if (!this.isIdle) this.#begin(this.#parts.clock.monotonicMs())
  }

  /** The open requests keep their lanes, whose answers have moved with the workload. Its epochs and its log begin anew in each cluster. */
  #changeCluster(): void {
    this.location = undefined
    this.#mark = undefined
    for (const request of this.#open.values()) request.heldBy = undefined
    this.#flushSoon()
  }

  #begin(nowMs: number): void {
    const { nodes } = this
    const known = this.location?.node
    this.#target = known !== undefined && nodes.has(known) ? known : nodes.all[0]
    this.#isPaused = false
    this.#endSearch(nowMs)
    this.#timer ??= this.#parts.clock.after(this.#parts.resendMs, this.#onTimer)
  }

  /** @returns whether the request has ended. */
  #refuse(node: KnownNode, request: OpenRequest, { code, message }: Refusal): boolean {
    const details = { node: node.name, workload: this.#workload }
    const error = new DwcpError(code, message, { retryable: code === 'ERR_WORKLOAD_DISK_FULL', details })
    // An earlier send may have been carried out, perhaps by a former owner. Only the workload can tell, when it answers again.
    const wasSent = request.doubts > 0
    if (request.outlasts?.(error, wasSent) || (wasSent && isUnavailable(error))) {
      request.refusal = message
      this.#isPaused ||= node === this.#target
      this.#searching().askAll()
      return false
    }
    this.abandon(request, error)
    return true
  }

  #putAside(request: OpenRequest): void {
    if (request.isAside) return
    request.isAside = true
    this.#aside++
    this.#openBytes -= request.payload.length
    if (this.#waiting.size > 0) this.#flushSoon()
  }

  #remove(request: OpenRequest): void {
    if (!this.#open.delete(request.sequence)) return void this.#waiting.delete(request)
    if (request.isAside) this.#aside--
    else this.#openBytes -= request.payload.length
    if (request.lane !== undefined) this.#freeLanes.push(request.lane)
    if (!this.isIdle) this.#flushSoon()
  }

  #flushSoon(): void {
    if (!this.#isFlushDue) afterPromises(this.#flush)
    this.#isFlushDue = true
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false
    for (const request of this.#waiting) {
      if (this.#open.size - this.#aside >= this.#parts.maxOpenRequests || this.#openBytes >= MAX_OPEN_BYTES) break
      this.#waiting.delete(request)
      this.#open.set(request.sequence, request)
      this.#openBytes += request.payload.length
      if (!request.named) request.lane = this.#freeLanes.pop() ?? this.#parts.nextLane()
    }
    const node = this.#isPaused || this.isIdle ? undefined : this.#target
    const link = node?.reach()
    if (node === undefined || link === undefined) return
    const nowMs = this.#parts.clock.monotonicMs()
    // The question goes first, so that a client which has an answer also knows the standbys.
    node.askForStandbys(this.#workload, nowMs, false)
    this.#sendBatches(node, link)
  }

  #sendBatches({ batches }: KnownNode, link: NodeLink): void {
    let batch: ByteWriter | undefined
    let previous = 0
    /** The highest sequence so far of each named caller. */
    let namedPrevious: Map<string, number> | undefined
    for (const request of this.#open.values()) {
      const { named } = request
      const before = named ? (namedPrevious?.get(named.name) ?? 0) : previous
      const isRepeated = request.doubts > 0
      if (request.heldBy !== link) {
        const { sequence, lane = 0, payload, tenant, traceparent } = request
        batch ??= withMark(beginCalls(this.#parts.instance, this.#workload), this.#mark)
        writeCall(batch, {
          sequence,
          lane: named ? (named.lane ?? 1) : lane,
          order: before < (named?.sequence ?? sequence) ? before : 0,
          isRepeated,
          tenant,
          traceparent,
          named,
          payload,
        })
        request.heldBy = link
        request.sends++
        request.doubts++
      }
      if (batch !== undefined && batch.length >= BATCH_BYTES) {
        batches?.send(batch.finishPooled())
        batch = undefined
      }
      if (named) (namedPrevious ??= new Map()).set(named.name, Math.max(before, named.sequence))
      else previous = request.sequence
    }
    if (batch !== undefined) batches?.send(batch.finishPooled())
  }

  #searching(): WorkloadSearch {
    const { nodes } = this
    this.#search ??= new WorkloadSearch(
      { workload: this.#workload, sequence: this.#parts.nextSequence(), node: this.#target },
      { nodes, seeker: this },
    )
    return this.#search
  }

  #endSearch(nowMs?: number): void {
    this.#heard(nowMs)
    this.#search = undefined
  }

  #heard(nowMs: number = this.#parts.clock.monotonicMs()): void {
    this.#heardMs = nowMs
    if (this.#search === undefined) return
    // The timer may be set for a longer pause than the one that holds from now on.
    this.#timer?.[Symbol.dispose]()
    this.#timer = this.#parts.clock.after(this.#parts.resendMs, this.#onTimer)
  }

  /** One timer serves all requests, and is left running when one is answered. */
  readonly #onTimer = (): void => {
    this.#timer = undefined
    if (this.isIdle) return
    const { clock, resendMs } = this.#parts
    const nowMs = clock.monotonicMs()
    const leftMs = (): number => this.#heardMs + resendMs * (this.#isAllAside ? ASIDE_PAUSE_RATIO : (this.#search?.pauseRatio ?? 1)) - nowMs
    if (leftMs() < 1) {
      this.#heardMs = nowMs
      this.#searching().onSilence()
    }
    this.#timer ??= clock.after(this.#isAllAside ? resendMs : leftMs(), this.#onTimer)
  }
}
