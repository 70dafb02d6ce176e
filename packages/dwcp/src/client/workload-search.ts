import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { specNameError } from '../rulebook.js'
import { handedOverError } from '../workloads/handed-over.js'
import { encodeMessage, type Fate, type LocationReply } from '../workloads/request-messages.js'
import type { KnownNode, KnownNodes } from './known-nodes.js'

/** The node that ran a workload when the client last heard of it. */
interface KnownLocation {
  readonly node: KnownNode
  readonly epoch: number
}

/** The requests on whose behalf a workload is looked for. */
export interface Seeker {
  location: KnownLocation | undefined
  /** Whether a node has the requests, as far as the client knows. */
  readonly isHeld: boolean
  /** Sends the requests to this node from now on. */
  aim(node: KnownNode): void
  /** Asks a node whether it runs the workload. */
  probe(node: KnownNode): void
  giveUp(error: Error): void
}

/** After this many silences in a row the client asks the other nodes too. */
const MAX_SILENCES = 3
/** The pauses between questions grow up to this multiple of the first one, to spare a busy node. */
const MAX_PAUSE_RATIO = 10
/** One of the nodes that are unlikely to know more is asked at every so many silences, since the likely ones may be cut off. */
const SILENCES_PER_BYSTANDER = 10
/** A node that may know of a failover is asked again after this share of the time that has passed, so a call learns of it hardly later. */
const PAUSE_SHARE = 1 / 50
/** While the node with the requests answers, it is probably only slow, and the others are asked this many times less often. */
const SLOW_OWNER_RATIO = 6

/** Looks for a workload, from the first request that is not answered at once until the next answer. */
export class WorkloadSearch {
  /** It is above the sequences of the requests that were made before the search began. Only those fail if the workload is gone. */
  readonly sequence: number
  /** How long to wait for a reply, as a multiple of `resendMs`. */
  pauseRatio = 1
  readonly #workload: WorkloadId
  readonly #nodes: KnownNodes
  readonly #seeker: Seeker
  /** The nodes that are asked again if no reply comes. */
  #asked = new Set<KnownNode>()
  readonly #tried = new Set<KnownNode>()
  /** The nodes that have replied. */
  readonly #heard = new Set<KnownNode>()
  /** What the nodes know that do not run the workload. The value is undefined if a node says that another one has it. */
  readonly #fates = new Map<KnownNode, Fate | undefined>()
  /** The nodes to which no link could be opened since the search began. */
  readonly #unreachable = new Set<KnownNode>()
  /** How many moves of the workload were reported. */
  #round = 0
  #silences = 0
  /** The silences while the location was lost, also those that were not in a row. */
  #lostSilences = 0
  #isLocationLost = false
  /** For how long the workload has been expected at its present location, and when each node was last asked, in multiples of `resendMs`. */
  #waited = 0
  readonly #askedAt = new Map<KnownNode, number>()
  /** Whether the node with the requests has answered the last question to it. */
  #isOwnerAnswering = false

  /** @param from - `node` has been asked already. */
  constructor(
    from: { readonly workload: WorkloadId; readonly sequence: number; readonly node: KnownNode | undefined },
    parts: { readonly nodes: KnownNodes; readonly seeker: Seeker },
  ) {
    this.#workload = from.workload
    this.sequence = from.sequence
    this.#nodes = parts.nodes
    this.#seeker = parts.seeker
    if (from.node !== undefined) this.#note(from.node)
  }

  /** Describes why there is no answer yet, node by node. */
  describe(): string {
    return this.#nodes.all.map((node) => describe(node, this.#fates.get(node))).join('; ')
  }

  onSilence(): void {
    this.#waited += this.pauseRatio
    const asked = [...this.#asked]
    const likely = this.#nodes.likely(this.#workload)
    const bystanders = this.#nodes
      .candidates(this.#workload)
      .filter((node) => !likely.includes(node) && node !== this.#seeker.location?.node)
    const isLong = ++this.#silences >= MAX_SILENCES
    if (isLong) {
      asked.push(...[...this.#tried].filter((node) => !this.#asked.has(node)))
      this.askAll()
    }
    const isSpared = (node: KnownNode): boolean => bystanders.includes(node) && (this.#fates.has(node) || this.#unreachable.has(node))
    const again = asked.filter((node) => this.#nodes.has(node) && !isSpared(node) && this.#isDue(node))
    // A node that is down is not busy, and its durable workload may be back at any moment.
    const isDown = this.#unreachable.size > 0 && this.#nodes.isDurable(this.#workload)
    if (isLong) this.pauseRatio = Math.min((again.length > 0 ? 2 : 1) * this.pauseRatio, isDown ? 1 : MAX_PAUSE_RATIO)
    for (const node of again) this.#ask(node)
    if (!this.#isLocationLost || ++this.#lostSilences % SILENCES_PER_BYSTANDER !== 0) return
    const due = bystanders[(this.#lostSilences / SILENCES_PER_BYSTANDER) % bystanders.length]
    if (due !== undefined) this.#ask(due)
  }

  /** Called when a link to `node` has been opened, or could not be opened. */
  onLink(node: KnownNode): void {
    this.#unreachable.delete(node)
    if (node.failure === undefined) return this.#ask(node)
    if (!this.#tried.has(node)) return
    this.#unreachable.add(node)
    this.askAll()
    this.#giveUpIfOver()
  }

  /** @returns whether the reply is news, after which the client waits anew. */
  onReply(node: KnownNode, reply: LocationReply): boolean {
    if (reply.kind === 'fate' && reply.sequence !== this.sequence) return false
    if (reply.kind !== 'fate') this.#fates.delete(node)
    this.#heard.add(node)
    if (reply.kind === 'here') {
      // A former owner that is cut off says so too. That is why it does not count as news, and the others are still asked.
      if (!this.#seeker.isHeld || reply.epoch >= (this.#seeker.location?.epoch ?? 0)) this.#goTo(node, reply.epoch)
      this.#isOwnerAnswering ||= node === this.#seeker.location?.node
      return false
    }
    // Without a group, a node may know only of an earlier move. If that counted as news, no other node would ever be asked.
    if (reply.kind === 'moved' && !this.#isLocationLost && reply.epoch < (this.#seeker.location?.epoch ?? 0)) return false
    this.#silences = 0
    this.pauseRatio = 1
    if (reply.kind === 'moved') this.#follow(node, reply)
    else if (reply.kind === 'wait') {
      const next = reply.toward === undefined ? undefined : this.#nodes.find(reply.toward, reply.address)
      // That node holds the requests until the workload runs. This one is still asked, in case the move fails.
      if (next !== undefined) this.#seeker.aim(this.#note(next))
    } else if (reply.kind === 'unknown') {
      this.#askFate(node)
      this.askAll(this.#nodes.candidates(this.#workload))
    } else if (reply.round === this.#round && !(node.isStandby && reply.state === 'unknown')) {
      this.#fates.set(node, reply)
      this.#giveUpIfOver()
    }
    return true
  }

  /** Asks all of these nodes: those that were not asked yet at once, and the others after the next pause. */
  askAll(nodes: readonly KnownNode[] = this.#nodes.likely(this.#workload)): void {
    this.#isLocationLost = true
    for (const node of nodes) {
      if (this.#tried.has(node)) this.#asked.add(node)
      else this.#ask(node)
    }
  }

  #follow(from: KnownNode, { owner: name, address, epoch }: Extract<LocationReply, { readonly kind: 'moved' }>): void {
    const owner = this.#nodes.find(name, address)
    if (owner === undefined) return this.askAll(this.#nodes.candidates(this.#workload))
    if (owner === from) return
    if (this.#awaitsTakeOver(owner)) return void this.#fates.set(from, undefined)
    this.#isLocationLost = false
    this.#round++
    this.#fates.set(from, undefined)
    this.#fates.delete(owner)
    this.#asked = new Set()
    this.#goTo(owner, epoch)
  }

  #goTo(node: KnownNode, epoch: number): void {
    if (node !== (this.#seeker.location?.node ?? node)) {
      this.#waited = 0
      this.#askedAt.clear()
      this.#isOwnerAnswering = false
    }
    this.#seeker.location = { node, epoch }
    this.#seeker.aim(this.#note(node))
  }

  #note(node: KnownNode): KnownNode {
    this.#asked.add(node)
    this.#tried.add(node)
    return node
  }

  /** A node that has the requests answers them without being asked, so its pauses double. Each question adds to what makes it slow. */
  #isDue(node: KnownNode): boolean {
    const { isHeld, location } = this.#seeker
    const askedAt = this.#askedAt.get(node)
    if (askedAt === undefined) return true
    const least = isHeld && this.#isOwnerAnswering ? SLOW_OWNER_RATIO : 1
    const pause = isHeld && node === location?.node ? askedAt : Math.max(least, Math.floor(PAUSE_SHARE * askedAt))
    return this.#waited - askedAt >= Math.min(pause, MAX_PAUSE_RATIO)
  }

  #ask(node: KnownNode): void {
    this.#askedAt.set(node, this.#waited)
    if (node === this.#seeker.location?.node) this.#isOwnerAnswering = false
    this.#seeker.probe(this.#note(node))
  }

  #askFate(node: KnownNode): void {
    node.send(encodeMessage({ kind: 'fate', workload: this.#workload, sequence: this.sequence, round: this.#round }))
  }

  /** Whether the owner of a durable workload is silent. The others name it until one has taken over, so the client goes on asking all. */
  #awaitsTakeOver(owner: KnownNode): boolean {
    const isSilent = this.#isLocationLost && (!this.#heard.has(owner) || this.#unreachable.has(owner))
    return isSilent && this.#nodes.isDurable(this.#workload) && owner === this.#seeker.location?.node
  }

  /**
   * Gives up when no node can answer any more. A node that cannot be reached may be restarting. Unless a group has agreed on the
   * workload's end, the client waits for such a node if it was the last to run the workload, or if no other node knows the workload.
   */
  #giveUpIfOver(): void {
    const workload = this.#workload
    const lastOwner = this.#seeker.location?.node
    const fates = [...this.#fates.values()].filter((fate) => fate !== undefined)
    const silent = this.#nodes.all.filter((node) => !this.#fates.has(node))
    if (silent.some((node) => !this.#unreachable.has(node))) return
    const refusal = silent.find(({ failure }) => !isDwcpError(failure) || !failure.retryable)?.failure
    const away = silent.filter(({ failure }) => isDwcpError(failure) && failure.retryable)
    const isAgreed = fates.some((fate) => fate.isAgreed)
    if (!isAgreed && lastOwner !== undefined && away.includes(lastOwner)) return
    const ofSpec = fates.find(({ state, reason }) => state === 'unknown' && reason)?.reason
    if (ofSpec !== undefined) return this.#seeker.giveUp(specNameError(workload, ofSpec))
    const over = fates.find(({ state }) => state !== 'unknown')
    if (over !== undefined) return this.#seeker.giveUp(endError(workload, over))
    if (!isAgreed && away.some(({ isFromUser }) => isFromUser)) return
    this.#seeker.giveUp(
      refusal ??
        new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${workload}: ${this.describe()}`, { details: { workload } }),
    )
  }
}

function endError(workload: WorkloadId, { state, reason = '' }: Fate): DwcpError {
  const details = { workload, reason }
  const handedOver = handedOverError(workload, reason)
  if (handedOver !== undefined) return handedOver
  return state === 'lost'
    ? new DwcpError('ERR_CORE_WORKLOAD_LOST', `workload ${workload} was ${reason}`, { details })
    : new DwcpError('ERR_CORE_WORKLOAD_ENDED', `workload ${workload} has ended: ${reason}`, { details })
}

function describe(node: KnownNode, fate: Fate | undefined): string {
  const name = node.name ?? `${node.address.host}:${node.address.port}`
  if (fate !== undefined) return `${name} ${fate.reason === undefined ? 'knows of none' : `says that it has ended: ${fate.reason}`}`
  return node.failure === undefined ? `${name} did not answer for it` : `${name}: ${node.failure.message}`
}
