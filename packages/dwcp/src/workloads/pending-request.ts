import { type Clock, DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { KnownNode, KnownNodes, NodeEvent } from './known-nodes.js'
import { encodeMessage, type Fate, type WorkloadReply } from './request-messages.js'

/** The answer of a workload, and how long and how many attempts it took. */
export interface WorkloadAnswer {
  readonly payload: Uint8Array
  /** The node that answered. */
  readonly node: NodeId
  /** How often the request was sent, to all nodes together. It was carried out once. */
  readonly sends: number
  readonly ms: number
}

/** The node that ran a workload when the client last heard of it. */
export interface KnownLocation {
  readonly node: KnownNode
  readonly epoch: number
}

interface PendingRequestParts {
  readonly nodes: KnownNodes
  readonly inbox: Inbox<NodeEvent>
  readonly knownLocations: Map<WorkloadId, KnownLocation>
  readonly clock: Clock
  readonly resendMs: number
}

/** After this many unanswered requests the client asks the other nodes too. */
const MAX_UNANSWERED = 3
/** The pauses between requests grow up to this multiple of the first one, to spare a busy node. */
const MAX_PAUSE_RATIO = 10

/**
 * One request, from its first sending to its answer. It is sent to several nodes if necessary, even while the workload moves: at most
 * one of them runs the workload, which carries the request out once.
 */
export class PendingRequest {
  readonly #parts: PendingRequestParts
  readonly #workload: WorkloadId
  readonly #sequence: number
  readonly #message: Uint8Array
  /** The nodes to which the request is sent again if no answer comes. */
  #asked = new Set<KnownNode>()
  readonly #tried = new Set<KnownNode>()
  /** The nodes that have replied to this request. */
  readonly #heard = new Set<KnownNode>()
  /** What the nodes know that do not run the workload. The value is undefined if a node says that another one has it. */
  readonly #fates = new Map<KnownNode, Fate | undefined>()
  /** The nodes with which no session could be opened since the request began. */
  readonly #unreachable = new Set<KnownNode>()
  /** How many moves of the workload were reported. */
  #round = 0
  #sends = 0
  #isLocationLost = false

  constructor(
    parts: PendingRequestParts,
    request: { readonly workload: WorkloadId; readonly sequence: number; readonly payload: Uint8Array },
  ) {
    this.#parts = parts
    const { workload, sequence } = request
    this.#workload = workload
    this.#sequence = sequence
    this.#message = encodeMessage({ kind: 'ask', ...request })
  }

  async answer(signal: AbortSignal): Promise<WorkloadAnswer> {
    const startedMs = this.#parts.clock.monotonicMs()
    const first = this.#parts.knownLocations.get(this.#workload)?.node ?? this.#parts.nodes.all[0]
    if (first !== undefined) this.#send(first)
    let pauseMs = this.#parts.resendMs
    let silences = 0
    let dueMs = startedMs + pauseMs
    // Ends when the request is answered or refused, or with its signal, which has a deadline.
    for (;;) {
      const news = await this.#parts.inbox.next(this.#parts.clock, Math.max(0, dueMs - this.#parts.clock.monotonicMs()), signal)
      if (news === undefined) {
        silences++
        if (silences >= MAX_UNANSWERED) {
          this.#askAll()
          // A node that is down is not busy, and its durable workload may be back at any moment.
          const isDown = this.#unreachable.size > 0 && this.#parts.nodes.isDurable(this.#workload)
          pauseMs = Math.min(2 * pauseMs, (isDown ? 1 : MAX_PAUSE_RATIO) * this.#parts.resendMs)
        }
        for (const node of this.#asked) this.#send(node)
        dueMs = this.#parts.clock.monotonicMs() + pauseMs
      } else if (news.reply === undefined) this.#handleSession(news.node)
      else if (news.reply.workload === this.#workload && (news.reply.kind === 'moved' || news.reply.sequence === this.#sequence)) {
        silences = 0
        pauseMs = this.#parts.resendMs
        const payload = this.#handleReply(news.node, news.reply)
        if (payload !== undefined)
          return { payload, node: news.node.name ?? '', sends: this.#sends, ms: this.#parts.clock.monotonicMs() - startedMs }
      }
    }
  }

  /**
   * The last sequence number of a former client of this name, if `error` says that it is ahead of this request's. Undefined if this
   * request may have been carried out, and then overtaken by that of a client which shares the name.
   */
  formerSequence(error: unknown): number | undefined {
    if (!isDwcpError(error, 'ERR_WORKLOAD_STALE_REQUEST')) return undefined
    // Nodes of all versions say the number in the message. Clients of former versions would drop a refusal with another field.
    const newest = Number(/ after (\d+);[^;]*$/.exec(error.message)?.[1])
    if (!Number.isSafeInteger(newest + 1) || newest < this.#sequence) return undefined
    return this.#sends === 1 || newest > sequenceAt(this.#parts.clock.nowMs() + 1) ? newest : undefined
  }

  /** Describes why there is no answer yet, node by node. */
  describe(): string {
    return this.#parts.nodes.all.map((node) => describe(node, this.#fates.get(node))).join('; ')
  }

  #send(node: KnownNode): void {
    this.#asked.add(node)
    this.#tried.add(node)
    // The question goes first, so that a client which has an answer also knows the standbys.
    node.askForStandbys(this.#workload, this.#parts.clock.monotonicMs(), this.#sends > 0)
    if (node.send(this.#message)) this.#sends++
  }

  /** Asks all nodes: those that were not asked yet at once, and the others after the next pause. */
  #askAll(): void {
    this.#isLocationLost = true
    for (const node of this.#parts.nodes.candidates(this.#workload)) {
      if (this.#tried.has(node)) this.#asked.add(node)
      else this.#send(node)
    }
  }

  /** Called when a session with `node` has been opened, or could not be opened. */
  #handleSession(node: KnownNode): void {
    this.#unreachable.delete(node)
    if (node.failure === undefined) return this.#send(node)
    this.#unreachable.add(node)
    this.#askAll()
    this.#giveUpIfOver()
  }

  /** Handles a reply. @returns the answer if the reply contains it */
  #handleReply(node: KnownNode, reply: WorkloadReply): Uint8Array | undefined {
    if (reply.kind !== 'fate') this.#fates.delete(node)
    this.#heard.add(node)
    switch (reply.kind) {
      case 'answer':
        node.isStandby = false
        this.#parts.knownLocations.set(this.#workload, { node, epoch: this.#parts.knownLocations.get(this.#workload)?.epoch ?? 0 })
        return new Uint8Array(reply.payload)
      case 'refused':
        // An earlier send may have been carried out, perhaps by a former owner. Then the caller must not be told to try again.
        if (reply.code === 'ERR_WORKLOAD_DISK_FULL' && this.#sends > 1) {
          this.#askAll()
          return undefined
        }
        throw new DwcpError(reply.code, reply.message, {
          retryable: reply.code === 'ERR_WORKLOAD_DISK_FULL',
          details: { node: node.name, workload: this.#workload },
        })
      case 'wait': {
        const nextNode = reply.toward === undefined ? undefined : this.#parts.nodes.find(reply.toward, reply.address)
        // Both nodes are asked from now on: the workload carries the request out only once, wherever it then runs.
        if (nextNode !== undefined && !this.#asked.has(nextNode)) this.#send(nextNode)
        return undefined
      }
      case 'moved': {
        const owner = this.#parts.nodes.find(reply.owner, reply.address)
        if (owner === undefined) this.#askAll()
        else if (this.#awaitsTakeOver(owner)) this.#fates.set(node, undefined)
        else if (this.#isLocationLost || reply.epoch >= (this.#parts.knownLocations.get(this.#workload)?.epoch ?? 0)) {
          this.#parts.knownLocations.set(this.#workload, { node: owner, epoch: reply.epoch })
          this.#isLocationLost = false
          this.#round++
          this.#fates.set(node, undefined)
          this.#fates.delete(owner)
          this.#asked = new Set()
          this.#send(owner)
        }
        return undefined
      }
      case 'unknown':
        node.send(encodeMessage({ kind: 'fate', workload: this.#workload, sequence: this.#sequence, round: this.#round }))
        this.#askAll()
        return undefined
      case 'fate':
        if (reply.round !== this.#round || (node.isStandby && reply.state === 'unknown')) return undefined
        this.#fates.set(node, reply)
        this.#giveUpIfOver()
        return undefined
    }
  }

  /** Whether the owner of a durable workload is silent. The others name it until one has taken over, so the client goes on asking all. */
  #awaitsTakeOver(owner: KnownNode): boolean {
    const { knownLocations, nodes } = this.#parts
    const isSilent = this.#isLocationLost && !this.#heard.has(owner)
    return isSilent && nodes.isDurable(this.#workload) && owner === knownLocations.get(this.#workload)?.node
  }

  /**
   * Gives up when no node can answer any more. A node that cannot be reached may be restarting. Unless a group has agreed on the
   * workload's end, the client waits for such a node if it was the last to run the workload, or if no other node knows the workload.
   */
  #giveUpIfOver(): void {
    const lastOwner = this.#parts.knownLocations.get(this.#workload)?.node
    const fates = [...this.#fates.values()].filter((fate) => fate !== undefined)
    const silent = this.#parts.nodes.all.filter((node) => !this.#fates.has(node))
    if (silent.some((node) => !this.#unreachable.has(node))) return
    const refusal = silent.find(({ failure }) => !isDwcpError(failure) || !failure.retryable)?.failure
    const away = silent.filter(({ failure }) => isDwcpError(failure) && failure.retryable)
    const isAgreed = fates.some((fate) => fate.isAgreed)
    if (!isAgreed && lastOwner !== undefined && away.includes(lastOwner)) return
    const over = fates.find(({ state }) => state !== 'unknown')
    if (over !== undefined) throw endError(this.#workload, over)
    if (!isAgreed && away.some(({ isFromUser }) => isFromUser)) return
    throw (
      refusal ??
      new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${this.#workload}: ${this.describe()}`, {
        details: { workload: this.#workload },
      })
    )
  }
}

/** Sequences start from the time of day, so that a restarted client of the same name does not get an answer to its former run. */
export function sequenceAt(nowMs: number): number {
  return Math.floor(nowMs) * 1000
}

function endError(workload: WorkloadId, { state, reason = '' }: Fate): DwcpError {
  const details = { workload, reason }
  return state === 'lost'
    ? new DwcpError('ERR_CORE_WORKLOAD_LOST', `workload ${workload} was ${reason}`, { details })
    : new DwcpError('ERR_CORE_WORKLOAD_ENDED', `workload ${workload} has ended: ${reason}`, { details })
}

function describe(node: KnownNode, fate: Fate | undefined): string {
  const name = node.name ?? `${node.address.host}:${node.address.port}`
  if (fate !== undefined) return `${name} ${fate.reason === undefined ? 'knows of none' : `says that it has ended: ${fate.reason}`}`
  return node.failure === undefined ? `${name} did not answer for it` : `${name}: ${node.failure.message}`
}

/** A queue with one reader, who can wait for the next item. */
export class Inbox<T> {
  readonly #items: T[] = []
  #wake: () => void = () => undefined

  push(item: T): void {
    this.#items.push(item)
    this.#wake()
  }

  /** Returns the next item, or undefined after `timeoutMs`. Rejects with `signal.reason`. */
  async next(clock: Clock, timeoutMs: number, signal: AbortSignal): Promise<T | undefined> {
    signal.throwIfAborted()
    if (this.#items.length === 0) {
      await new Promise<void>((resolve) => {
        const timer = clock.after(timeoutMs, resolve)
        this.#wake = () => {
          timer[Symbol.dispose]()
          resolve()
        }
        signal.addEventListener('abort', this.#wake, { once: true })
      })
      signal.removeEventListener('abort', this.#wake)
      this.#wake = () => undefined
      signal.throwIfAborted()
    }
    return this.#items.shift()
  }
}
