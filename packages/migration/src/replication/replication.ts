import { GRACE_MS, LATE_MS, messageOf, onAbort, replicaSilenceMs } from '@dwcp/base'
import type { Grant, NodeId, ReplicatedWorkload } from '@dwcp/interface/internal'
import { MAX_REPLICAS, type ReplicatorContext, type Stopwatch } from './context.js'
import { COMPARISON_LINK } from './copy-comparison.js'
import { DropCheck } from './drop-check.js'
import { type Message, post } from './messages.js'
import { RemoteDisk } from './remote-disk.js'
import { Replica } from './replica.js'
import { Resignation } from './resignation.js'

/** How long the copies must have been sound before the owner searches for a better node. */
const SWAP_AFTER_MS = 10_000
/**
 * After so many failures in a row, a node is tried as a better replica only when it has connected anew. Each try may send the whole state.
 */
const SWAP_FAILURES_MAX = 3

/** The nodes that have a copy of a workload, and how many should have one. Both include the owner. */
export interface ReplicaSetStatus {
  readonly keepers: readonly NodeId[]
  readonly wanted: number
  /** Present while no answer goes out: for lack of copies with `whenFewer: 'wait'`, or since the group cannot drop a failed replica. */
  readonly waitsFor?: 'copies' | 'group'
  /** Present while copies are missing: why the last attempt to write to a node has failed. */
  readonly failures?: ReadonlyMap<NodeId, string>
}

/**
 * Chooses, adds and drops the replicas of a workload that this node owns, for one epoch.
 *
 * Answers wait for every node that the group may count in the replica set: a node is named to the group only after answers have begun to
 * wait for it, and they stop waiting only after the group has confirmed a list without it.
 */
export class Replication {
  readonly #options: ReplicatorContext
  readonly #workload: ReplicatedWorkload
  readonly #grant: Grant
  /** The nodes that are listed, have a link, or have failed. The confirmed ones are in the order of the group's record. */
  readonly #replicas = new Map<NodeId, Replica>()
  readonly #resignation: Resignation
  readonly #dropCheck: DropCheck
  readonly #copied = Promise.withResolvers<void>()
  readonly #closing = new AbortController()
  /** The last replica set that was proposed to the group. One that has failed is repeated at the next tick. */
  #proposal: 'confirmed' | 'pending' | 'failed' | 'to repeat' = 'confirmed'
  #lastLink = COMPARISON_LINK
  /** Runs while all copies are sound. */
  #soundness: Stopwatch | undefined
  /** Whether a copy waits in the node's queue. */
  #isQueued = false
  /** Whether the last tick has left nothing to do, and nothing has happened since. */
  #isIdle = false
  /** How many candidates were given up as silent since a node has last caught up. */
  #silentCandidates = 0
  #lastWanted: number
  /** What the last tick has seen of the parts of `status` that time alone changes. */
  #lastSeen = ''

  /** @param gone - The previous owner, if this node has taken over from it. It is dropped without waiting for its silence again. */
  constructor(options: ReplicatorContext, workload: ReplicatedWorkload, grant: Grant, gone: NodeId | undefined) {
    const tickSoon = (): void => {
      this.#isIdle = false
      options.tickSoon()
    }
    this.#options = { ...options, tickSoon }
    this.#workload = workload
    this.#grant = grant
    this.#resignation = new Resignation(options, workload, grant)
    this.#dropCheck = new DropCheck(options, grant.workload, this.#closing.signal, () => this.#reconcile())
    this.#lastWanted = this.#wanted
    for (const node of (grant.keepers ?? []).filter((member) => member !== grant.owner)) {
      this.#replicas.set(node, new Replica(node, 'confirmed', this.#nowMs))
      workload.requireDisk(node)
    }
    if (gone !== undefined) this.#replicaOf(gone).failed('this node has taken over from it', this.#nowMs)
    const changes = workload.onChange?.(tickSoon)
    onAbort(this.#closing.signal, () => changes?.[Symbol.dispose]())
    this.#holdIfFewer()
    this.#reconcile()
  }

  /** The nodes of the replica set that are not known to have failed, and how many there should be. Both include this node. */
  get status(): ReplicaSetStatus {
    const sound = this.#confirmed.flatMap(({ fault, node }) => (fault === undefined ? [node] : []))
    const wanted = this.#wanted
    const faults = this.#all.flatMap(({ fault, node }) => (fault === undefined ? [] : [[node, fault] as const]))
    const failures = sound.length < wanted && { failures: new Map(faults) }
    const status = { keepers: [this.#grant.owner, ...sound], wanted: wanted + 1, ...failures }
    if (this.#resignation.isCutOff && this.#mustDrop) return { ...status, waitsFor: 'group' }
    // A new number of replicas holds answers only from the next tick on.
    return this.#workload.settings.whenFewer === 'wait' && sound.length < this.#lastWanted ? { ...status, waitsFor: 'copies' } : status
  }

  /** For how long a replica has been silent. It may have taken over since, and have answers that this copy lacks. */
  get ageMs(): number {
    const ageMs = Math.max(0, ...this.#listed.map(({ heardMs, link }) => (link?.phase === 'idle' ? 0 : this.#nowMs - heardMs)))
    return ageMs < LATE_MS ? 0 : ageMs
  }

  get copied(): Promise<void> {
    return this.#copied.promise
  }

  /** Until when it needs no tick, unless something changes. */
  get idleUntilMs(): number {
    return this.#isIdle ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY
  }

  /** How many replicas there should be. */
  get #wanted(): number {
    return Math.min(this.#options.replicasOf?.(this.#grant.workload) ?? this.#workload.settings.replicas, MAX_REPLICAS)
  }

  get #all(): readonly Replica[] {
    return [...this.#replicas.values()]
  }

  get #confirmed(): readonly Replica[] {
    return this.#all.filter(({ standing }) => standing === 'confirmed')
  }

  get #listed(): readonly Replica[] {
    return [...this.#confirmed, ...this.#all.filter(({ standing }) => standing === 'proposed')]
  }

  /** The replicas that have a link, and are not listed. */
  get #newcomers(): readonly Replica[] {
    return this.#all.filter(({ isListed, link }) => !isListed && link !== undefined)
  }

  /** Whether answers wait for a replica that has failed. */
  get #mustDrop(): boolean {
    return this.#all.some(({ hasFailed, isListed }) => isListed && hasFailed)
  }

  /** Whether there are as many sound replicas as there should be, and no change is under way. */
  get #isSettled(): boolean {
    const confirmed = this.#confirmed
    const isSteady = this.#proposal === 'confirmed' && !this.#isQueued && this.#newcomers.length === 0
    return isSteady && confirmed.length === this.#wanted && confirmed.every((replica) => this.#isSound(replica))
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs()
  }

  receive(from: NodeId, message: Message): void {
    const replica = this.#replicas.get(from)
    if (replica !== undefined && message.epoch === this.#grant.epoch && message.kind !== 'closed') replica.heardMs = this.#nowMs
    replica?.link?.receive(message)
  }

  disconnected(node: NodeId): void {
    this.#replicas.get(node)?.link?.close('the connection has ended')
  }

  connected(node: NodeId): void {
    this.#replicas.get(node)?.reconnected()
  }

  tick(): void {
    const { heartbeats, onChange, transport } = this.#options
    const noLink = { ...this.#grant, link: 0 }
    const { isAsleep = false, wakesInMs } = this.#workload.durableStats()
    const resigns = this.#resignation.tick(this.#mustDrop, this.#confirmed.length > 0)
    // A workload that does not say when it has woken would stay without heartbeats.
    const mayIdle = isAsleep && (wakesInMs ?? 0) > 0 && this.#workload.onChange !== undefined && this.#resignation.isUntroubled
    for (const replica of this.#all) this.#tickLink(replica, isAsleep, mayIdle ? wakesInMs : undefined)
    for (const { link, node } of this.#listed) if (link === undefined) heartbeats.send(node, noLink, 'heartbeat')
    if (resigns) for (const { node } of this.#confirmed) post(transport, node, noLink, { kind: 'resign' })
    if (this.#proposal === 'failed') this.#proposal = 'to repeat'
    if (this.#lastWanted !== this.#wanted) {
      this.#lastWanted = this.#wanted
      this.#holdIfFewer()
      onChange(this.#grant.workload)
    }
    const seen = [this.status.waitsFor, ...this.#all.flatMap(({ link, node }) => (link?.isSilent ? [node] : []))].join()
    if (seen !== this.#lastSeen) onChange(this.#grant.workload)
    this.#lastSeen = seen
    this.#improve()
    this.#reconcile()
    this.#isIdle = mayIdle && this.#isSettled && this.#confirmed.every(({ link }) => link?.phase === 'idle')
  }

  /** Stops writing to the replicas. Answers go on waiting for them, which is what fences a previous owner. */
  close(): void {
    this.#closing.abort()
    for (const { link } of this.#all) link?.close('this node no longer runs the workload')
    this.#copied.resolve()
  }

  #tickLink({ hasFailed, link, node, standing }: Replica, isAsleep: boolean, wakesInMs: number | undefined): void {
    const { hasFailedDisk, membership } = this.#options
    if (link === undefined) return
    if (!this.#isMember(node)) return link.close('it is no longer a member of the group')
    if (hasFailedDisk?.(node)) return link.close('its disk has failed')
    // A listed replica takes over if only its link is cut. That costs a sleeping workload nothing, but a machine would reboot.
    const hasGrace = isAsleep && (link.phase !== 'opening' || (standing === 'confirmed' && !hasFailed))
    const silenceMs = replicaSilenceMs(this.#workload.settings.takeOverMs)
    // If one candidate after the other is late, their hosts are busy, and each attempt makes them busier. So each gets twice as long.
    const doublings = standing === 'candidate' && link.phase === 'opening' ? this.#silentCandidates : 0
    const limit = { silenceMs, graceMs: hasGrace ? GRACE_MS : Math.min(silenceMs * (2 ** doublings - 1), GRACE_MS) }
    const mayIdle = wakesInMs !== undefined && standing === 'confirmed' && membership?.isGone(node) === false
    link.tick(limit, mayIdle ? wakesInMs : undefined)
  }

  /** Begins to copy to a node that is better than one of the replicas. */
  #improve(): void {
    this.#soundness = this.#isSettled ? (this.#soundness ?? this.#options.time.stopwatch()) : undefined
    if (this.#soundness === undefined || this.#soundness.elapsedMs < SWAP_AFTER_MS) return
    this.#soundness.reset()
    const mayTry = (node: NodeId): boolean => this.#failuresOf(node) < SWAP_FAILURES_MAX
    const replicas = this.#confirmed.map(({ node }) => node)
    const swap = this.#options.betterKeeper?.(this.#grant.workload, replicas, mayTry)
    if (swap === undefined || !this.#mayConnect(swap.to) || !mayTry(swap.to)) return
    this.#queueCopy(() => {
      if (!this.#isSettled || !this.#mayConnect(swap.to)) return []
      this.#replicaOf(swap.to).replaces = swap.from
      return [swap.to]
    })
  }

  #reconcile(): void {
    if (this.#isClosed) return
    // A replica is tried again as long as it is listed, because it cannot be dropped while the group has no majority.
    for (const { node } of this.#listed) if (this.#mayConnect(node)) void this.#connect(node)
    const expectsMore = this.#recruit()
    if (!expectsMore || this.#proposal === 'failed' || this.#confirmed.length >= this.#wanted) this.#copied.resolve()
    if (this.#proposal === 'pending' || this.#proposal === 'failed') return
    const best = this.#choose(expectsMore)
    // A replica that has failed or is behind holds answers up, so it waits for no comparison.
    const leaving = this.#listed.filter((one) => one.link?.isCaughtUp === true && !one.link.isSilent && !best.includes(one))
    const isHeld = !this.#dropCheck.allows(best, leaving)
    const chosen = isHeld ? this.#besides(leaving, best) : best
    const isSwapping = (one: Replica): boolean => one.replaces !== undefined && one.link?.isCaughtUp === false && this.#isWanted(one)
    if (this.#proposal === 'to repeat' || chosen.length !== this.#listed.length || chosen.some(({ isListed }) => !isListed))
      void this.#keep(chosen)
    else if (!isHeld && chosen.filter((replica) => this.#isSound(replica)).length >= this.#wanted)
      for (const replica of this.#newcomers) if (!isSwapping(replica)) this.#drop(replica)
  }

  /** Begins to copy to as many nodes as are missing. @returns false if no further replica can be expected soon. */
  #recruit(): boolean {
    const isUseful = (one: Replica): boolean => one.link !== undefined && this.#isWanted(one) && !(one.isListed && one.hasFailed)
    const missing = (): number => Math.max(0, this.#wanted - this.#all.filter(isUseful).length)
    // Without its group, an owner could not name the new replica, and is probably being replaced itself.
    if (missing() === 0 || this.#isQueued || this.#resignation.isAskingGroup) return true
    const { owner, workload } = this.#grant
    const candidates = (): readonly NodeId[] =>
      this.#options.candidates(workload).filter((node) => node !== owner && !this.#replicas.get(node)?.isListed)
    const present = candidates()
    if (present.some((node) => this.#mayConnect(node)))
      this.#queueCopy(() =>
        candidates()
          .filter((node) => this.#mayConnect(node))
          .toSorted((one, other) => this.#failuresOf(one) - this.#failuresOf(other))
          .slice(0, missing()),
      )
    // The first attempt may fail only because the other node is still loading this code.
    return this.#proposal === 'pending' || present.some((node) => this.#failuresOf(node) < 2)
  }

  /** @param choose - Names the nodes when the queue starts the copy, since much may have changed by then. */
  #queueCopy(choose: () => readonly NodeId[]): void {
    const copy = async (): Promise<unknown> => {
      this.#isQueued = false
      return this.#isClosed || Promise.all(choose().map((node) => this.#connect(node)))
    }
    const { inQueue = copy, logger } = this.#options
    const { workload } = this.#grant
    const isUrgent = this.#workload.settings.whenFewer === 'wait' && this.status.keepers.length <= this.#wanted
    this.#isQueued = true
    inQueue(workload, copy, { signal: this.#closing.signal, isUrgent }).catch(
      (error: unknown) => this.#isClosed || logger.warn({ workload, error }, 'a copy of the workload cannot be written'),
    )
  }

  /** The nodes that should be the replicas now. */
  #choose(expectsMore: boolean): readonly Replica[] {
    const sound = [...this.#listed, ...this.#newcomers].filter((replica) => this.#isSound(replica))
    const isReplaced = ({ node }: Replica): number => Number(sound.some(({ replaces }) => replaces === node))
    if (sound.length >= this.#wanted) return sound.toSorted((one, other) => isReplaced(one) - isReplaced(other)).slice(0, this.#wanted)
    // While answers wait, a failed replica still has all of them, so it keeps its right to take over.
    const stays = (replica: Replica): boolean =>
      this.#workload.settings.whenFewer === 'wait' || (!replica.hasFailed && (expectsMore || !this.#isLeaving(replica)))
    return [...new Set([...sound, ...this.#listed.filter(stays)])].slice(0, MAX_REPLICAS)
  }

  /**
   * Chooses the replicas while some of them cannot leave yet. A newcomer is listed only if one is missing, since its copy may repeat the
   * owner's damage.
   */
  #besides(leaving: readonly Replica[], best: readonly Replica[]): readonly Replica[] {
    const listed = this.#listed.filter((one) => leaving.includes(one) || best.includes(one))
    return [...new Set([...listed, ...best])].slice(0, Math.max(listed.length, this.#wanted))
  }

  async #keep(chosen: readonly Replica[]): Promise<void> {
    const { logger, onChange, ownership } = this.#options
    const { owner, workload } = this.#grant
    this.#proposal = 'pending'
    try {
      for (const replica of chosen) replica.proposed()
      // A hang is known only after some seconds. An owner that dropped its replicas meanwhile could make no new ones, and none could take over.
      // The same holds for an owner that can send and hears nothing, so the group must answer it first.
      if (chosen.length < this.#confirmed.length)
        await Promise.all([this.#options.probeDisks?.(), this.#workload.probe?.(), ownership.current(workload)])
      if (!this.#isClosed) await ownership.keep(this.#grant, [owner, ...chosen.map(({ node }) => node)])
    } catch (error) {
      this.#proposal = 'failed'
      if (!this.#isClosed) logger.warn({ workload, error }, 'the group has not confirmed the replicas of the workload; trying again')
      return
    }
    if (this.#isClosed) return
    const dropped = this.#listed.filter((replica) => !chosen.includes(replica))
    this.#proposal = 'confirmed'
    for (const replica of this.#listed) replica.decided(chosen.includes(replica))
    for (const replica of chosen) this.#putLast(replica)
    this.#holdIfFewer()
    for (const replica of dropped) this.#drop(replica)
    logger.info({ workload, ...this.status }, 'the replicas of the workload have changed')
    onChange(workload)
    this.#reconcile()
  }

  async #connect(node: NodeId): Promise<void> {
    const replica = this.#replicaOf(node)
    const link = new RemoteDisk(this.#options, node, { ...this.#grant, link: ++this.#lastLink })
    const onError = (error: unknown): void => link.close(messageOf(error))
    replica.linked(link)
    if (!replica.isListed) this.#putLast(replica)
    onAbort(link.closed, () => this.#lose(replica, link))
    try {
      const content = await link.open()
      link.closed.throwIfAborted()
      await this.#workload.addDisk(node, link, { content, onError })
      link.closed.throwIfAborted()
    } catch (error) {
      return onError(error)
    }
    const isBack = replica.hasFailed && replica.isListed
    this.#silentCandidates = 0
    replica.caughtUp()
    link.caughtUp()
    if (isBack) this.#options.onChange(this.#grant.workload)
    this.#reconcile()
  }

  #lose(replica: Replica, link: RemoteDisk): void {
    if (replica.link !== link) return
    const { logger, onChange, tickSoon } = this.#options
    const { workload } = this.#grant
    const isFirstFailure = !replica.hasFailed
    if (replica.standing === 'candidate' && link.isSilent) this.#silentCandidates++
    if (!replica.isListed) this.#dismiss(replica)
    if (this.#isClosed) return
    replica.failed(link.whyClosed, this.#nowMs)
    if (isFirstFailure) logger.warn({ workload, node: replica.node, error: link.closed.reason }, 'a copy of the workload cannot be written')
    if (isFirstFailure) onChange(workload)
    tickSoon()
    this.#reconcile()
  }

  #drop(replica: Replica): void {
    const { link } = replica
    this.#dismiss(replica)
    if (!replica.hasFailed) this.#replicas.delete(replica.node)
    link?.close('its copy is not needed')
  }

  #dismiss(replica: Replica): void {
    replica.dismissed()
    this.#workload.removeDisk(replica.node)
  }

  #replicaOf(node: NodeId): Replica {
    const replica = this.#replicas.get(node) ?? new Replica(node, 'candidate', this.#nowMs)
    this.#replicas.set(node, replica)
    return replica
  }

  #putLast(replica: Replica): void {
    this.#replicas.delete(replica.node)
    this.#replicas.set(replica.node, replica)
  }

  #failuresOf(node: NodeId): number {
    return this.#replicas.get(node)?.failures ?? 0
  }

  #mayConnect(node: NodeId): boolean {
    const replica = this.#replicas.get(node)
    if (replica === undefined) return true
    // A node that is still listed, and can keep nothing, gets one link, whose failure has it replaced.
    return replica.mayLink(this.#nowMs) && (!replica.hasFailed || (this.#isMember(node) && !this.#options.hasFailedDisk?.(node)))
  }

  #isMember(node: NodeId): boolean {
    return this.#options.members?.().includes(node) ?? true
  }

  #isSound(replica: Replica): boolean {
    return replica.link?.isCaughtUp === true && this.#isWanted(replica)
  }

  #isWanted(replica: Replica): boolean {
    return !this.#isLeaving(replica) && this.#options.isMisplaced?.(this.#grant.workload, replica.node) !== true
  }

  /** While the owner itself is forbidden, the copies stay: a mistake in a rule that forbids all nodes must not cost them. */
  #isLeaving({ link, node }: Replica): boolean {
    const { isForbidden } = this.#options
    const { owner, workload } = this.#grant
    return link?.isDraining === true || (isForbidden?.(workload, node) === true && !isForbidden(workload, owner))
  }

  #holdIfFewer(): void {
    if (this.#workload.settings.whenFewer === 'wait') this.#workload.holdAnswers(this.#confirmed.length < this.#wanted)
  }
}
