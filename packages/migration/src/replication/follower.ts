import { codeOf, DISCONNECTED_MS, HEARTBEAT_MS, invariant, Notifier, STAGGER_MS, sleep, unlessAborted, untilAnswered } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import { encodeEnding, type Grant, type NodeId, type StoredWorkload, type WorkloadId } from '@dwcp/interface/internal'
import { awaitComparison } from './await-comparison.js'
import { MAX_REPLICAS, type ReplicatorContext } from './context.js'
import { CopyComparison } from './copy-comparison.js'
import { CopyWriter, type Write } from './copy-writer.js'
import { isLeftOver } from './left-over.js'
import { isHeartbeat, type Message, post } from './messages.js'
import { OwnerWatch } from './owner-watch.js'

const FIRST_RETRY_MS = 2_000
const LONGEST_RETRY_MS = 60_000
/** How long a copy that is not needed stays after the owner's last message. */
const SPARE_COPY_MS = 10_000

export interface NodeState {
  readonly closing: AbortSignal
  isDraining: boolean
  /** Which copies a draining node asks to be relieved of. By default, all. */
  mayLeave?: ((workload: WorkloadId) => boolean) | undefined
}

/**
 * What a follower is doing.
 * - `following`: it writes what the owner sends.
 * - `checking`: it does the same, and asks the group whether the owner's silence calls for more.
 * - `taking over`: it asks the group for the next epoch, compares the copies, and resumes the workload.
 * - `deleting`: it gives its copy up.
 *
 * In the last two it fences the owner: it acknowledges nothing and opens no link. Each leads back to `following`.
 */
type Step = 'following' | 'checking' | 'taking over' | 'deleting'

/**
 * What this process has done with the workload in the present epoch.
 * - `none`: nothing, or it has freed the workload and is to resume it.
 * - `runs`: it has started the workload. If that is then closed, that is on purpose.
 * - `failed`: it cannot go on from its copy, and asks the replicas to take over.
 * - `outdated`: its copy is too old, and no other is newer. It stays the owner, so that an operator knows where to give a command.
 */
type Role = 'none' | 'runs' | 'failed' | 'outdated'

/** This node's copy of one workload. It lets the owner write to it, takes the workload over when the owner is gone, and deletes it. */
export class Follower {
  /** The node from which this one is taking over. */
  previousOwner: NodeId | undefined
  /** Whether there is neither a copy nor a reason to expect one. */
  isGone = false
  readonly #options: ReplicatorContext
  readonly #node: NodeState
  /** The newest record of the group that this node has heard of. */
  #grant: Grant
  #step: Step = 'following'
  #role: Role = 'none'
  /** This node's end of the owner's last link. It may be closed. */
  #writer: CopyWriter | undefined
  /**
   * Whether this process knows that its copy has every answer: it has run the workload, or an owner has brought the copy up to date.
   * What an earlier process has left may have come back from a snapshot of the disk.
   */
  #isProven = false
  /** Present while a take-over asks the other nodes of the replica set what they have. */
  #comparison: CopyComparison | undefined
  /** Wakes that comparison at each answer, each heartbeat and each new record. */
  readonly #updates = new Notifier()
  readonly #watch: OwnerWatch
  /** When an owner has last said that this copy has every answer. */
  #currentMs: number | undefined
  /** When this node may try to resume the workload again, after a failure. */
  #retryAtMs = 0
  /** How long it waits after the next failure. */
  #retryMs = FIRST_RETRY_MS

  constructor(options: ReplicatorContext, node: NodeState, grant: Grant) {
    this.#options = options
    this.#node = node
    this.#grant = grant
    this.#watch = new OwnerWatch(options)
  }

  get keepsForOther(): boolean {
    return this.#isInReplicaSet && !this.#isOwner
  }

  get ageMs(): number | undefined {
    if (this.#watch.isIdleWithoutDoubt) return 0
    return this.#currentMs === undefined ? undefined : this.#nowMs - this.#currentMs
  }

  /** Until when it needs no tick, unless something changes. */
  get idleUntilMs(): number {
    return this.#watch.idleUntilMs ?? Number.NEGATIVE_INFINITY
  }

  get isOwnerOverdue(): boolean {
    const stored = this.#listed
    return this.keepsForOther && stored?.settings !== undefined && this.#watch.isInDoubt && this.#isTakeOverDue(stored)
  }

  get isLeftOver(): boolean {
    return this.#grant.ended !== undefined && isLeftOver(this.#grant, this.#listed)
  }

  /**
   * Whether the group's next record of this name may be of a workload that is not durable. No watcher hears of that, and it makes a
   * leftover copy obsolete.
   */
  get mustPoll(): boolean {
    return this.#grant.keepers === undefined || this.isLeftOver
  }

  get #isFencing(): boolean {
    return this.#step === 'taking over' || this.#step === 'deleting'
  }

  get #listed(): StoredWorkload | undefined {
    return this.#options.store.list(this.#grant.workload).find(({ id }) => id === this.#grant.workload)
  }

  /**
   * Whether this node can do without heartbeats. If not, the owner must keep sending them, to hear that something is wrong with this copy
   * or its node.
   */
  get #mayIdle(): boolean {
    const isFollowing = this.keepsForOther && this.#writer?.isClosed === false && this.#replicaSet.includes(this.#grant.owner)
    return isFollowing && !this.#node.isDraining && this.#options.membership !== undefined
  }

  get #otherNodes(): readonly NodeId[] {
    return this.#replicaSet.filter((node) => node !== this.#options.transport.self)
  }

  /** A node that was removed from the group is not in the replica set, although a record may still list it. */
  get #replicaSet(): readonly NodeId[] {
    const members = this.#options.members?.() ?? []
    return (this.#grant.keepers ?? []).filter((node) => members.length === 0 || members.includes(node))
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs()
  }

  get #isOwner(): boolean {
    return this.#grant.ended === undefined && this.#grant.owner === this.#options.transport.self
  }

  get #isInReplicaSet(): boolean {
    return this.#grant.ended === undefined && this.#grant.keepers?.includes(this.#options.transport.self) === true
  }

  update(grant: Grant): void {
    if (grant.epoch < this.#grant.epoch) return
    if (grant.epoch > this.#grant.epoch || grant.ended !== undefined) {
      void this.#writer?.close()
      this.#watch.beginEpoch(this.#role === 'runs' && grant.active && grant.ended === undefined)
      this.#role = 'none'
    }
    const wasInReplicaSet = this.#isInReplicaSet
    this.#grant = grant
    // An owner names a replica only when it has caught up. Owners of earlier versions send no heartbeat at that moment.
    if (!wasInReplicaSet && this.#isInReplicaSet && this.#writer !== undefined) this.#isProven = true
    // A machine arrives beside the copy, which stays as old as it was if the arrival fails.
    if (!wasInReplicaSet && this.#isOwner && this.#listed?.outlivesNode) this.#isProven = false
    this.isGone = false
    this.#updates.notify()
    this.review()
  }

  /** Whether this node and that one both have a copy. */
  sharesWith(node: NodeId): boolean {
    return this.#isInReplicaSet && this.#grant.keepers?.includes(node) === true
  }

  /** Stops idling if the time for that is over, or if it is no longer allowed. */
  review(): void {
    const { membership } = this.#options
    this.#watch.review(membership?.isGone(this.#grant.owner) === true, membership?.doubtedMs?.(this.#grant.owner))
    if (this.#watch.idleUntilMs !== undefined && !this.#mayIdle) this.#watch.endIdling()
  }

  called(): void {
    this.#watch.endIdling()
  }

  started(epoch: number): void {
    this.#isProven = true
    if (epoch === this.#grant.epoch) this.#role = 'runs'
  }

  /** Records that the workload was freed although this node still owns it, so that it is resumed. */
  released(): void {
    this.#role = 'none'
  }

  resign(): void {
    this.#role = 'failed'
  }

  /**
   * Leaves the workload to the other nodes of the replica set, unless its copy is outdated. If none of them takes it, this node tries again
   * later.
   */
  failed(epoch: number, error: unknown): void {
    this.#options.logger.error({ workload: this.#grant.workload, error }, 'the workload cannot resume from the disk of this node')
    this.#retryAtMs = this.#nowMs + this.#retryMs
    this.#retryMs = Math.min(2 * this.#retryMs, LONGEST_RETRY_MS)
    if (epoch === this.#grant.epoch) this.#role = this.#options.isOldCopy?.(error) ? 'outdated' : 'failed'
  }

  /** Ends a link whose owner counts on the copy. One that is about to replace the copy goes on. */
  refuse(damage: string): void {
    this.#isProven = false
    if (this.#writer?.hasCopy) void this.#writer.close(`its copy is bad: ${damage}`)
    this.review()
  }

  async retry(): Promise<void> {
    while (this.#step !== 'following') await sleep(this.#options.clock, HEARTBEAT_MS, this.#node.closing)
    this.#retryAtMs = 0
    await this.check()
  }

  receive(from: NodeId, message: Message): void {
    const { ended, epoch, owner } = this.#grant
    if (this.#comparison !== undefined) {
      this.#comparison.receive(from, message)
      this.#updates.notify()
    }
    if (from !== owner || message.epoch !== epoch || ended !== undefined) return
    if (message.kind === 'resign' || (isHeartbeat(message) && this.#options.members?.().includes(from) === false)) {
      this.#watch.resigned()
      return void this.check()
    }
    this.#watch.heard()
    const link = this.#writer?.id.epoch === epoch ? this.#writer.id.link : 0
    if (isHeartbeat(message) && message.link === link && link > 0) {
      this.#isProven = true
      this.#currentMs = this.#nowMs
      if (message.kind === 'rest' && this.#mayIdle && this.#watch.idle(message.wakesInMs)) {
        post(this.#options.transport, from, message, { kind: 'resting' })
        return this.review()
      }
    }
    const isLeaving = this.#node.isDraining && this.#node.mayLeave?.(this.#grant.workload) !== false
    if (message.link === link) this.#writer?.receive(message, isLeaving, this.#isProven)
    else if (message.kind === 'open' && message.link > link) this.#open(message)
  }

  async write(from: NodeId, message: Write, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    if (from !== this.#grant.owner || this.#writer === undefined) throw protocolError(`"${from}" has no link to this replica`)
    await this.#writer.write(message, bytes)
  }

  disconnected(node: NodeId): void {
    if (node !== this.#grant.owner) return
    this.#watch.disconnected()
    // Timers may fire a millisecond early.
    this.#options.clock.after(DISCONNECTED_MS + 2, () => void this.check())
  }

  /** Asks a silent owner for heartbeats, since it may think that this node is idle. */
  askOwner(): void {
    if (this.keepsForOther && !this.#isFencing && this.#watch.isSilent)
      this.#options.heartbeats.send(this.#grant.owner, { ...this.#grant, link: 0 }, 'alive')
  }

  /** Tells the replicas of a workload that this node owns, but does not run now, whether they should wait for it. */
  announce(): void {
    const { workload } = this.#grant
    const hasFailed = this.#role === 'failed' || this.#options.hasFailedDisk?.(this.#options.transport.self)
    const isLeaving = hasFailed || (this.#node.closing.aborted && !this.#listed?.outlivesNode)
    const isStaying = this.#role === 'runs' || this.#role === 'outdated'
    if (!this.#isOwner || !(isLeaving || isStaying || this.#isFencing || this.#options.isHere(workload))) return
    const noLink = { ...this.#grant, link: 0 }
    for (const node of this.#otherNodes)
      if (isLeaving) post(this.#options.transport, node, noLink, { kind: 'resign' })
      else this.#options.heartbeats.send(node, noLink, 'heartbeat')
    this.#comparison?.ask(this.#otherNodes)
    this.#updates.notify()
  }

  /** Takes the workload over, or deletes the copy, if it is time for that. */
  async check(): Promise<void> {
    const { logger, ownership, store } = this.#options
    const { workload } = this.#grant
    if (this.#step !== 'following' || !this.#isUnattended()) return
    this.#step = 'checking'
    try {
      const stored = await store.find(workload)
      if (!this.#isDue(stored)) return
      // This node may only lag behind. And without a majority, its silence would stop an owner that nobody can replace.
      const grant = await ownership.current(workload)
      if (grant !== undefined) this.update(grant)
      if (!this.#isUnattended() || !this.#isDue(stored)) return
      this.#step = this.#isInReplicaSet ? 'taking over' : 'deleting'
      await (this.#isInReplicaSet ? this.#takeOver(this.#grant) : this.#delete(stored))
    } catch (error) {
      if (!this.#node.closing.aborted) logger.warn({ workload, error }, 'the fate of a copy could not be settled; trying again')
    } finally {
      this.#step = 'following'
    }
  }

  async close(): Promise<void> {
    this.announce()
    await this.#writer?.close('it is closing')
  }

  #open(message: Message): void {
    const { isHere, transport } = this.#options
    const { owner, workload } = this.#grant
    if (this.#isFencing) return
    if (isHere(workload)) return this.#options.onKeptOut?.(workload)
    if (this.#node.isDraining && !this.#isInReplicaSet)
      return post(transport, owner, message, { kind: 'closed', reason: 'it is being drained' })
    this.isGone = false
    const follows = (epoch: number): boolean => !this.#isFencing && epoch === this.#grant.epoch && this.#grant.ended === undefined
    this.#writer = new CopyWriter({ ...this.#options, follows }, owner, message, this.#writer?.close())
  }

  #isUnattended(): boolean {
    if (this.#node.closing.aborted || this.#role === 'runs' || this.#options.isHere(this.#grant.workload)) return false
    return this.#isOwner || this.#grant.ended !== undefined || this.#watch.isInDoubt
  }

  #replicasOf(stored: StoredWorkload | undefined): number {
    return this.#options.replicasOf?.(this.#grant.workload) ?? stored?.settings?.replicas ?? 0
  }

  get #isForbidden(): boolean {
    return this.#options.isForbidden?.(this.#grant.workload, this.#options.transport.self) === true
  }

  #isDue(stored: StoredWorkload | undefined): boolean {
    return this.#isInReplicaSet ? this.#isTakeOverDue(stored) : this.#isDeletionDue(stored)
  }

  /** Asked only on a node that the group lists in the replica set. */
  #isTakeOverDue(stored: StoredWorkload | undefined): boolean {
    const { owner } = this.#grant
    if (this.#nowMs < this.#retryAtMs || (stored?.outlivesNode && this.#options.isHostGoingDown?.())) return false
    if (this.#isOwner) return true
    if (this.#isForbidden || this.#options.hasFailedDisk?.(this.#options.transport.self)) return false
    const rank = this.#replicaSet.filter((node) => node !== owner).indexOf(this.#options.transport.self)
    return this.#watch.isOverdue(stored, rank * STAGGER_MS)
  }

  /** Asked only on a node that the group does not list, or after the workload's end. */
  #isDeletionDue(stored: StoredWorkload | undefined): boolean {
    const { active, ended, epoch } = this.#grant
    // A record that is older than the copy cannot say that the copy is not needed: the group has gone on from an old log.
    if ((stored?.content?.ends.at(-1)?.term ?? 0) > epoch) return false
    if (ended !== undefined) return !isLeftOver(this.#grant, stored)
    // A start or a restore that has not come that far may still fail.
    if (!active) return false
    // While replicas are missing, this node may become one again, and then needs only what is new.
    return (this.#replicaSet.length > this.#replicasOf(stored) || this.#isForbidden) && this.#watch.silentMs >= SPARE_COPY_MS
  }

  async #takeOver(previous: Grant): Promise<void> {
    const { logger, ownership, resume, store, transport } = this.#options
    const { active, epoch, keepers = [], owner, workload } = previous
    await this.#writer?.close()
    const stored = await store.find(workload)
    if (stored === undefined && !active && keepers.length === 1 && this.#isOwner)
      return ownership.end(previous, encodeEnding('lost', 'the process that created it ended before it had stored it'))
    // The last node of the replica set tries a damaged copy all the same, so that its node can report what is wrong.
    const needsOther = stored?.content === undefined && keepers.length > 1
    // If no other node has taken over since the last try, none may have a copy. Only an owner can ask them, and report the loss.
    const mayAsk = this.#role === 'failed' && (this.#isOwner || !this.#replicaSet.includes(owner))
    if (needsOther && !mayAsk) return this.failed(epoch, new Error('its copy is missing or damaged'))
    const grant = await this.#succeed(previous)
    if (grant === undefined || this.#node.closing.aborted) return
    if ((needsOther || (!this.#isProven && !stored?.isRunning)) && !(await this.#isNewest(grant, stored))) return
    this.previousOwner = owner === transport.self ? undefined : owner
    if (this.previousOwner !== undefined) logger.warn({ workload, from: owner, epoch: grant.epoch }, 'the workload fails over to this node')
    if (this.previousOwner !== undefined) this.#options.onFailover?.(grant, owner)
    try {
      invariant(grant.epoch > epoch && grant.owner === transport.self, 'a workload is resumed only in a new epoch of this node')
      // A node of the replica set may have been declared dead meanwhile.
      await resume(this.#grant.epoch === grant.epoch ? this.#grant : grant)
      this.#retryMs = FIRST_RETRY_MS
    } catch (error) {
      // A node closes its workloads before its replicator.
      if (!this.#node.closing.aborted && codeOf(error) !== 'ERR_CORE_CLOSED') this.failed(grant.epoch, error)
    } finally {
      this.previousOwner = undefined
    }
  }

  /**
   * Resolves with true when no other node of the replica set can have a newer copy, and with false when this node no longer owns the
   * workload.
   */
  async #isNewest(grant: Grant, stored: StoredWorkload | undefined): Promise<boolean> {
    const { logger, members, onCompared, transport } = this.#options
    const { epoch, workload } = grant
    // A replica that has failed shortly before its owner is no longer listed, and may still have the newest copy.
    const isShort = this.#otherNodes.length < Math.min(this.#replicasOf(stored), MAX_REPLICAS)
    const others = isShort ? (members?.() ?? []).filter((node) => node !== transport.self) : []
    this.#comparison = new CopyComparison(transport, grant, stored?.content, others)
    const isNewest = await awaitComparison(this.#options, grant, this.#comparison, {
      isOwner: () => this.#isOwner && this.#grant.epoch === epoch,
      otherNodes: () => this.#otherNodes,
      update: (next) => this.update(next),
      nextUpdate: () => unlessAborted(this.#node.closing, this.#updates.wait()),
    }).finally(() => (this.#comparison = undefined))
    if (isNewest) onCompared?.(workload, stored?.content !== undefined)
    else if (this.#grant.ended === undefined)
      logger.warn({ workload, node: this.#grant.owner }, 'this node leaves the workload to a replica that may be newer')
    return isNewest
  }

  /** Settles only when the proposal can no longer take effect. If it did so unconfirmed, the next check goes on as after a restart. */
  async #succeed({ epoch, workload }: Grant): Promise<Grant | undefined> {
    const { clock, ownership } = this.#options
    const { closing } = this.#node
    const won = await ownership.succeed(workload, epoch).catch(() => undefined)
    const read = (): Promise<Grant | undefined> => unlessAborted(closing, ownership.current(workload))
    this.update(won ?? (await untilAnswered(read, { clock, pauseMs: HEARTBEAT_MS, signal: closing, mayPass: () => true })) ?? this.#grant)
    return won
  }

  async #delete(stored: StoredWorkload | undefined): Promise<void> {
    const grant = this.#grant
    await this.#writer?.close()
    if (grant !== this.#grant || this.#options.isHere(grant.workload)) return
    invariant(!this.#isInReplicaSet, 'a copy is deleted only when the group no longer lists its node as a keeper')
    invariant((stored?.content?.ends.at(-1)?.term ?? 0) <= grant.epoch, 'a copy is deleted only by a record that is as new as the copy')
    await this.#options.store.remove(grant.workload)
    this.isGone = grant === this.#grant
    if (stored === undefined) return
    const reason = grant.ended ?? `its copies are on ${grant.keepers?.join(', ')}`
    const { logger, transport } = this.#options
    const facts = { workload: grant.workload, reason }
    // A machine's disks stay, as its own or as an old copy.
    if (stored.outlivesNode) return logger.info(facts, 'this node no longer keeps the machine')
    // The owner deletes its own copy when it ends a workload. If that copy is still here, somebody else has ended it.
    logger[grant.owner === transport.self ? 'warn' : 'info'](facts, 'the copy of the workload on this node was deleted')
  }
}
