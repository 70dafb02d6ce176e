import { Deferred, HANG_MS, invariant, messageOf, onAbort } from '@dwcp/base'
import type { Grant, NodeId } from '@dwcp/interface'
import { HEARTBEAT_MS, type KeepersContext, MAX_REPLICAS } from './context.js'
import { COMPARISON_LINK } from './copy-comparison.js'
import { type Message, post } from './messages.js'
import { RemoteDisk } from './remote-disk.js'
import type { ReplicatedWorkload } from './state-disk.js'

const KEEPER_SILENCE_MS = 1_000
/**
 * How much longer a large group waits for a silent replica that holds no answer back, and how many sleeping workloads a node copies at a
 * time. If that replica's host is only busy, each replacement makes further hosts busy.
 */
const PACED = { graceMs: 8_000, copies: 2 }
const LONGEST_RETRY_MS = 8_000
/** How long the owner's disk may be full before a keeper is asked to take over. An owner waits at least as long for its group. */
const STALL_MS = 2_000
/** How long the copies must have been sound before a better node is looked for. */
const SWAP_AFTER_MS = 10_000
/** After so many failures in a row, a node is tried as a better keeper only when it has connected anew. Each try may send the whole state. */
const SWAP_FAILURES_MAX = 3

interface Link {
  readonly disk: RemoteDisk
  /** Whether the keeper has everything that was answered, and further answers wait for it. */
  isReady: boolean
}

/** The nodes that have a copy of a workload, and how many should have one. Both include the owner. */
export interface KeepersStatus {
  readonly keepers: readonly NodeId[]
  readonly wanted: number
  /** Present while no answer goes out: for lack of copies with `whenFewer: 'wait'`, or since the group cannot drop a failed keeper. */
  readonly waitsFor?: 'copies' | 'group'
  /** Present while copies are missing: why the last attempt to write to a node has failed. */
  readonly failures?: ReadonlyMap<NodeId, string>
}

/**
 * Chooses, adds and drops the keepers of a workload that this node owns, for one epoch.
 *
 * Answers wait for every node that the group may take for a keeper: a node is named to the group only after answers have begun to wait for
 * it, and they stop waiting only after the group has confirmed a list without it.
 */
export class Replication {
  readonly #options: KeepersContext
  readonly #workload: ReplicatedWorkload
  readonly #grant: Grant
  readonly #links = new Map<NodeId, Link>()
  /** The nodes whose last link has failed, and that have not caught up since. */
  readonly #failures = new Map<NodeId, { readonly count: number; readonly retryAtMs: number; readonly reason: string }>()
  readonly #copied = new Deferred()
  /** The other keepers, as the group has confirmed them. */
  #confirmed: readonly NodeId[]
  /** Also has the nodes in proposals whose outcome is unknown. */
  #listed: Set<NodeId>
  /** The nodes for whose disks answers wait. */
  readonly #awaited = new Set<NodeId>()
  /** The last list of keepers that was proposed to the group. One that has failed is repeated at the next tick. */
  #proposal: 'confirmed' | 'pending' | 'failed' | 'to repeat' = 'confirmed'
  #lastLink = COMPARISON_LINK
  #diskFullMs = 0
  /** For how long the workload has been stuck, or this node's disk has counted as failed. */
  #stuckMs = 0
  #soundMs = 0
  /** The keeper that is dropped as soon as the better one has caught up. */
  #swap: { readonly from: NodeId; readonly to: NodeId } | undefined
  /** For how long answers have waited for a decision of the group, which has not been heard meanwhile. */
  #cutOffMs = 0
  #isAskingGroup = false
  #isClosed = false
  #lastReplicas: number
  #lastWaitsFor: KeepersStatus['waitsFor']
  /** The keepers that are silent, and are reported as failed, but whose links stay for the grace period. */
  #silent: readonly NodeId[] = []
  /** When each node has last answered as a keeper of this epoch. */
  readonly #heardMs = new Map<NodeId, number>()
  /** Why the keepers are being asked to take over. */
  #resignsFor: string | undefined

  /** @param gone - The former owner, if this node has taken over from it. It is dropped without waiting for its silence again. */
  constructor(options: KeepersContext, workload: ReplicatedWorkload, grant: Grant, gone: NodeId | undefined) {
    this.#options = options
    this.#workload = workload
    this.#grant = grant
    this.#confirmed = (grant.keepers ?? []).filter((node) => node !== grant.owner)
    this.#listed = new Set(this.#confirmed)
    this.#lastReplicas = this.#replicas
    for (const node of this.#listed) {
      this.#heardMs.set(node, options.clock.monotonicMs())
      workload.requireDisk(node)
      this.#awaited.add(node)
    }
    if (gone !== undefined) this.#noteFailure(gone, 'this node has taken over from it')
    this.#holdIfFewer()
    this.#reconcile()
  }

  /** The keepers that are not known to have failed, and how many there should be. Both include this node. */
  get status(): KeepersStatus {
    const sound = this.#confirmed.filter((node) => !this.#failures.has(node) && !this.#silent.includes(node))
    const replicas = this.#replicas
    const failures = sound.length < replicas && { failures: this.#reasons() }
    const status = { keepers: [this.#grant.owner, ...sound], wanted: replicas + 1, ...failures }
    if (this.#cutOffMs >= STALL_MS && [...this.#listed].some((node) => this.#failures.has(node))) return { ...status, waitsFor: 'group' }
    // A new number of replicas holds answers only from the next tick on.
    return this.#workload.settings.whenFewer === 'wait' && sound.length < this.#lastReplicas ? { ...status, waitsFor: 'copies' } : status
  }

  /** For how long a keeper has been silent. It may have taken over since, and have answers that this copy lacks. */
  get ageMs(): number {
    const nowMs = this.#options.clock.monotonicMs()
    const ageMs = Math.max(0, ...Array.from(this.#listed, (node) => nowMs - (this.#heardMs.get(node) ?? nowMs)))
    return ageMs < KEEPER_SILENCE_MS ? 0 : ageMs
  }

  get copied(): Promise<void> {
    return this.#copied.promise
  }

  get #replicas(): number {
    return Math.min(this.#options.replicasOf?.(this.#grant.workload) ?? this.#workload.settings.replicas, MAX_REPLICAS)
  }

  get #awaitsTurn(): boolean {
    const { healing, pacesHealing } = this.#options
    // Without its group, an owner could not name the new replica, and is probably being replaced itself.
    return pacesHealing?.() === true && (this.#cutOffMs > HEARTBEAT_MS || (healing.size >= PACED.copies && this.#isAsleep))
  }

  get #isAsleep(): boolean {
    return this.#workload.durableStats().isAsleep === true
  }

  receive(from: NodeId, message: Message): void {
    if (message.epoch === this.#grant.epoch && message.kind !== 'closed') this.#heardMs.set(from, this.#options.clock.monotonicMs())
    this.#links.get(from)?.disk.receive(message)
  }

  disconnected(node: NodeId): void {
    this.#links.get(node)?.disk.close('the connection has ended')
  }

  connected(node: NodeId): void {
    const failure = this.#failures.get(node)
    if (failure !== undefined) this.#failures.set(node, { ...failure, count: 0, retryAtMs: 0 })
  }

  tick(): void {
    const { hasFailedDisk, heartbeats, isStuck, logger, transport } = this.#options
    const noLink = { ...this.#grant, link: 0 }
    const { takeOverMs } = this.#workload.settings
    this.#tickLinks(Math.max(KEEPER_SILENCE_MS, takeOverMs / 3))
    for (const node of this.#listed) if (!this.#links.has(node)) heartbeats.send(node, noLink, 'heartbeat')
    const { isStoppedForMove, state } = this.#workload.durableStats()
    this.#diskFullMs = state === 'disk full' ? this.#diskFullMs + HEARTBEAT_MS : 0
    this.#stuckMs = hasFailedDisk?.(transport.self) || isStuck?.(this.#grant.workload) ? this.#stuckMs + HEARTBEAT_MS : 0
    const needsGroup = isStoppedForMove || [...this.#listed].some((node) => this.#failures.has(node))
    this.#cutOffMs = needsGroup ? this.#cutOffMs + HEARTBEAT_MS : 0
    if (this.#cutOffMs > HEARTBEAT_MS && !this.#isAskingGroup) void this.#askGroup()
    const reason = this.#confirmed.length === 0 ? undefined : this.#whyResign()
    if (reason !== undefined) {
      if (reason !== this.#resignsFor) logger.warn({ workload: this.#grant.workload, reason }, 'this node asks a replica to take over')
      for (const node of this.#confirmed) post(transport, node, noLink, { kind: 'resign' })
    }
    this.#resignsFor = reason
    if (this.#proposal === 'failed') this.#proposal = 'to repeat'
    if (this.#lastReplicas !== this.#replicas) {
      this.#lastReplicas = this.#replicas
      this.#holdIfFewer()
      this.#options.onChange(this.#grant.workload)
    }
    const { waitsFor } = this.status
    if (waitsFor !== this.#lastWaitsFor) this.#options.onChange(this.#grant.workload)
    this.#lastWaitsFor = waitsFor
    this.#improve()
    this.#reconcile()
  }

  /** Stops writing to the keepers. Answers go on waiting for them, which is what fences a former owner. */
  close(): void {
    this.#isClosed = true
    for (const { disk } of [...this.#links.values()]) disk.close('this node no longer runs the workload')
    this.#copied.resolve()
  }

  #whyResign(): string | undefined {
    const { hasFailedDisk, transport } = this.#options
    const { takeOverMs } = this.#workload.settings
    // What hangs has been silent for a while before that is known.
    if (this.#stuckMs > Math.max(0, takeOverMs - HANG_MS))
      return hasFailedDisk?.(transport.self) ? 'its disk has failed' : 'the workload hangs'
    if (this.#diskFullMs > STALL_MS) return 'its disk is full'
    return this.#cutOffMs >= Math.max(STALL_MS, takeOverMs) ? 'its group does not answer' : undefined
  }

  #tickLinks(silenceMs: number): void {
    const { hasFailedDisk, onChange } = this.#options
    const silent: NodeId[] = []
    for (const [node, { disk }] of [...this.#links]) {
      const hasGrace = disk.silentMs >= silenceMs && this.#hasGrace(node)
      if (hasGrace) silent.push(node)
      if (!this.#isMember(node)) disk.close('it is no longer a member of the group')
      else if (hasFailedDisk?.(node)) disk.close('its disk has failed')
      else disk.tick(silenceMs + (hasGrace ? PACED.graceMs : 0))
    }
    const isNews = silent.join() !== this.#silent.join()
    this.#silent = silent
    if (isNews) onChange(this.#grant.workload)
  }

  /** A listed keeper takes over if only its link is cut. That costs a sleeping workload nothing, but a machine would reboot. */
  #hasGrace(node: NodeId): boolean {
    if (this.#options.pacesHealing?.() !== true) return false
    return this.#isAsleep || (!this.#listed.has(node) && this.#workload.durableStats().unsafeBytes === 0)
  }

  #reasons(): ReadonlyMap<NodeId, string> {
    const reasons = new Map(this.#silent.map((node) => [node, 'it is silent']))
    for (const [node, { reason }] of this.#failures) reasons.set(node, reason)
    return reasons
  }

  /** If only the link to the group's leader has failed, the keepers still hear this owner, and would wait for it without end. */
  async #askGroup(): Promise<void> {
    this.#isAskingGroup = true
    if (await this.#options.ownership.current(this.#grant.workload).catch(() => undefined)) this.#cutOffMs = 0
    this.#isAskingGroup = false
  }

  /** Begins to copy to a node that is better than one of the keepers. */
  #improve(): void {
    if (this.#swap && (!this.#links.has(this.#swap.to) || this.#confirmed.includes(this.#swap.to))) this.#swap = undefined
    const isSettled = this.#proposal === 'confirmed' && this.#swap === undefined && this.#confirmed.every((node) => this.#isSound(node))
    this.#soundMs = isSettled && this.#confirmed.length === this.#replicas ? this.#soundMs + HEARTBEAT_MS : 0
    if (this.#soundMs < SWAP_AFTER_MS || this.#isClosed || this.#awaitsTurn) return
    this.#soundMs = 0
    const mayTry = (node: NodeId): boolean => (this.#failures.get(node)?.count ?? 0) < SWAP_FAILURES_MAX
    const swap = this.#options.betterKeeper?.(this.#grant.workload, this.#confirmed, mayTry)
    if (swap === undefined || !this.#mayConnect(swap.to) || !mayTry(swap.to)) return
    this.#swap = swap
    void this.#connect(swap.to)
  }

  /** Whether a node is catching up to take the place of a keeper. */
  #isSwappingTo(node: NodeId): boolean {
    return node === this.#swap?.to && this.#links.get(node)?.isReady === false && this.#isWanted(node)
  }

  #reconcile(): void {
    if (this.#isClosed) return
    // A keeper is tried again as long as it is listed, because it cannot be dropped while the group has no majority.
    for (const node of this.#listed) if (this.#mayConnect(node)) void this.#connect(node)
    const expectsMoreReplicas = this.#recruit()
    if (!expectsMoreReplicas || this.#proposal === 'failed' || this.#confirmed.length >= this.#replicas) this.#copied.resolve()
    if (this.#proposal === 'pending' || this.#proposal === 'failed') return
    const chosen = this.#choose(expectsMoreReplicas)
    if (this.#proposal === 'to repeat' || chosen.length !== this.#listed.size || chosen.some((node) => !this.#listed.has(node)))
      void this.#keep(chosen)
    else if (chosen.filter((node) => this.#isSound(node)).length >= this.#replicas)
      for (const node of [...this.#links.keys()]) if (!this.#listed.has(node) && !this.#isSwappingTo(node)) this.#drop(node)
  }

  /** Begins to copy to as many nodes as are missing. @returns false if no further keeper can be expected soon. */
  #recruit(): boolean {
    const useful = [...this.#links.keys()].filter((node) => this.#isWanted(node) && !(this.#listed.has(node) && this.#failures.has(node)))
    if (useful.length >= this.#replicas || this.#awaitsTurn) return true
    const failuresOf = (node: NodeId): number => this.#failures.get(node)?.count ?? 0
    const candidates = this.#options
      .candidates(this.#grant.workload)
      .filter((node) => node !== this.#grant.owner && !this.#listed.has(node))
    const free = candidates.filter((node) => this.#mayConnect(node)).toSorted((one, other) => failuresOf(one) - failuresOf(other))
    for (const node of free.slice(0, this.#replicas - useful.length)) void this.#connect(node)
    // The first attempt may fail only because the other node is still loading this code.
    return this.#proposal === 'pending' || candidates.some((node) => failuresOf(node) < 2)
  }

  /** The nodes that should be the other keepers now. */
  #choose(expectsMoreReplicas: boolean): readonly NodeId[] {
    const sound = [...new Set([...this.#listed, ...this.#links.keys()])].filter((node) => this.#isSound(node))
    const isSwapped = (node: NodeId): number => Number(node === this.#swap?.from)
    if (sound.length >= this.#replicas) return sound.sort((one, other) => isSwapped(one) - isSwapped(other)).slice(0, this.#replicas)
    // While answers wait, a failed keeper still has all of them, so it keeps its right to take over.
    const stays = (node: NodeId): boolean =>
      this.#workload.settings.whenFewer === 'wait' || (!this.#failures.has(node) && (expectsMoreReplicas || !this.#isLeaving(node)))
    return [...new Set([...sound, ...[...this.#listed].filter(stays)])].slice(0, MAX_REPLICAS)
  }

  async #keep(chosen: readonly NodeId[]): Promise<void> {
    const { logger, onChange, ownership } = this.#options
    const { owner, workload } = this.#grant
    this.#proposal = 'pending'
    try {
      invariant(
        chosen.every((node) => this.#awaited.has(node)),
        'a node is named to the group as a keeper only when answers wait for it',
      )
      for (const node of chosen) this.#listed.add(node)
      // A hang is known only after some seconds. An owner that dropped its replicas meanwhile could make no new ones, and none could take over.
      // The same holds for an owner that can send and hears nothing, so the group must answer it first.
      if (chosen.length < this.#confirmed.length)
        await Promise.all([this.#options.probeDisks?.(), this.#workload.probe?.(), ownership.current(workload)])
      if (!this.#isClosed) await ownership.keep(this.#grant, [owner, ...chosen])
    } catch (error) {
      this.#proposal = 'failed'
      if (!this.#isClosed) logger.warn({ workload, error }, 'the group has not confirmed the replicas of the workload; trying again')
      return
    }
    if (this.#isClosed) return
    const dropped = [...this.#listed].filter((node) => !chosen.includes(node))
    this.#proposal = 'confirmed'
    this.#confirmed = chosen
    this.#listed = new Set(chosen)
    this.#holdIfFewer()
    for (const node of dropped) this.#drop(node)
    logger.info({ workload, ...this.status }, 'the replicas of the workload have changed')
    onChange(workload)
    this.#reconcile()
  }

  async #connect(node: NodeId): Promise<void> {
    const disk = new RemoteDisk(this.#options, node, { ...this.#grant, link: ++this.#lastLink })
    const link = { disk, isReady: false }
    const onError = (error: unknown): void => disk.close(messageOf(error))
    this.#links.set(node, link)
    onAbort(disk.closed, () => this.#lose(node, link))
    if (!this.#listed.has(node) && this.#isAsleep) this.#options.healing.add(link)
    try {
      const content = await disk.open()
      disk.closed.throwIfAborted()
      await this.#workload.addDisk(node, disk, { content, onError })
      disk.closed.throwIfAborted()
    } catch (error) {
      return onError(error)
    } finally {
      this.#options.healing.delete(link)
    }
    link.isReady = true
    this.#awaited.add(node)
    disk.caughtUp()
    if (this.#failures.delete(node) && this.#listed.has(node)) this.#options.onChange(this.#grant.workload)
    this.#reconcile()
  }

  #lose(node: NodeId, link: Link): void {
    if (this.#links.get(node) !== link) return
    const { logger, onChange } = this.#options
    const { workload } = this.#grant
    this.#links.delete(node)
    if (!this.#listed.has(node)) this.#stopAwaiting(node)
    if (this.#isClosed) return
    const isNews = !this.#failures.has(node)
    this.#noteFailure(node, link.disk.whyClosed)
    if (isNews) logger.warn({ workload, node, error: link.disk.closed.reason }, 'a copy of the workload cannot be written')
    if (isNews) onChange(workload)
    this.#reconcile()
  }

  #drop(node: NodeId): void {
    const link = this.#links.get(node)
    this.#links.delete(node)
    this.#stopAwaiting(node)
    link?.disk.close('its copy is not needed')
  }

  #stopAwaiting(node: NodeId): void {
    invariant(!this.#listed.has(node), 'answers wait for each node that the group may take for a keeper')
    this.#awaited.delete(node)
    this.#workload.removeDisk(node)
  }

  #noteFailure(node: NodeId, reason: string): void {
    const count = this.#failures.get(node)?.count ?? 0
    const delayMs = Math.min(HEARTBEAT_MS * 2 ** count, this.#listed.has(node) ? KEEPER_SILENCE_MS : LONGEST_RETRY_MS)
    this.#failures.set(node, { count: count + 1, retryAtMs: this.#options.clock.monotonicMs() + delayMs, reason })
  }

  #mayConnect(node: NodeId): boolean {
    const isDue = (this.#failures.get(node)?.retryAtMs ?? 0) <= this.#options.clock.monotonicMs()
    // A node that is still listed, and can keep nothing, gets one link, whose failure has it replaced.
    const isAble = this.#isMember(node) && !this.#options.hasFailedDisk?.(node)
    return !this.#links.has(node) && isDue && (isAble || !this.#failures.has(node))
  }

  #isMember(node: NodeId): boolean {
    return this.#options.members?.().includes(node) ?? true
  }

  #isSound(node: NodeId): boolean {
    return this.#links.get(node)?.isReady === true && this.#isWanted(node)
  }

  #isWanted(node: NodeId): boolean {
    return !this.#isLeaving(node) && this.#options.isMisplaced?.(this.#grant.workload, node) !== true
  }

  /** While the owner itself is forbidden, the copies stay: a mistake in a rule that forbids all nodes must not cost them. */
  #isLeaving(node: NodeId): boolean {
    const { isForbidden } = this.#options
    const { owner, workload } = this.#grant
    return this.#links.get(node)?.disk.isDraining === true || (isForbidden?.(workload, node) === true && !isForbidden(workload, owner))
  }

  #holdIfFewer(): void {
    if (this.#workload.settings.whenFewer === 'wait') this.#workload.holdAnswers(this.#confirmed.length < this.#replicas)
  }
}
