import { checkFields, checkFunction, GRACE_MS, HEARTBEAT_MS, LinkedAbort, OwnTime, sleep, withMethods } from '@dwcp/base'
import { protocolError, readFrames } from '@dwcp/base/moves'
import type { Grant, IncomingObject, NodeId, ReplicatedWorkload, WorkloadId } from '@dwcp/interface/internal'
import type { ReplicatorContext, ReplicatorOptions } from './context.js'
import { Follower, type NodeState } from './follower.js'
import { Heartbeats } from './heartbeats.js'
import { CHANNEL, decodeMessage, decodePulse, MAX_FRAME_BYTES, type Message } from './messages.js'
import { type ReplicaSetStatus, Replication } from './replication.js'

export type { ReplicaSetStatus }

/** The copies on the disk are listed at every so many heartbeats. A node may have thousands. */
const TICKS_PER_LISTING = 4
/** Even while all workloads are idle, they are reviewed this often, since starved membership reports no change. That sends no message. */
const REVIEW_MS = GRACE_MS

/** The options that are checked at once. Most are first used by a timer, where a missing one would end the process. */
const REQUIRED = {
  transport: withMethods('send', 'receive', 'receiveObject'),
  ownership: withMethods('watchDurable', 'allKnown'),
  store: withMethods('disk', 'find', 'list', 'remove'),
  clock: withMethods('after', 'monotonicMs'),
  logger: withMethods('warn', 'error'),
  candidates: checkFunction,
  isHere: checkFunction,
  resume: checkFunction,
  onChange: checkFunction,
}

/**
 * All that a member of a group does for durable workloads besides running them. It copies its own to other members, keeps copies of
 * theirs, and resumes a workload when its owner is gone, which may be an earlier process of this node.
 *
 * One timer serves all workloads. It skips the sleeping workloads that are idle, and does not fire while all are.
 */
export class Replicator implements AsyncDisposable {
  readonly #options: ReplicatorContext
  readonly #closing = new AbortController()
  readonly #node: NodeState = { closing: this.#closing.signal, isDraining: false }
  readonly #followers = new Map<WorkloadId, Follower>()
  readonly #led = new Map<WorkloadId, { readonly epoch: number; readonly replication: Replication }>()
  readonly #subscriptions: readonly Disposable[]
  /** This process's time without its stalls, of which it learns from the ticks. */
  readonly #time: OwnTime
  #timer: Disposable
  #ticks = 0
  /** When the last tick was, and when the next one is due. */
  #tickedMs: number
  #dueMs: number
  /** From when on a tick also reviews the idle workloads. */
  #reviewAtMs = Number.NEGATIVE_INFINITY

  constructor(options: ReplicatorOptions) {
    checkFields('options', options, REQUIRED, { members: checkFunction, onWaiting: checkFunction })
    const { clock, ownership, transport } = options
    const isMember = (node: NodeId): boolean => options.members?.().includes(node) ?? true
    const heartbeats = new Heartbeats({ transport, isMember, deliver: (from, beat) => this.#deliver(from, beat) })
    this.#time = new OwnTime(clock)
    this.#options = { ...options, heartbeats, time: this.#time, tickSoon: () => this.#tickSoon() }
    this.#tickedMs = this.#dueMs = clock.monotonicMs()
    this.stopDraining()
    this.#subscriptions = [
      transport.receive(CHANNEL, (from, payload) => this.#receive(from.nodeId, payload)),
      transport.receiveObject(CHANNEL, (from, object) => this.#receiveObject(from.nodeId, object)),
      ownership.watchDurable((workload) => this.#update(workload)),
    ]
    for (const { workload } of ownership.allKnown()) this.#update(workload)
    this.#timer = this.#time.after(0, () => this.#tick())
    this.#followPeers().catch((error: unknown) => {
      if (!this.#node.closing.aborted) options.logger.warn({ error }, 'replicas no longer hear of ended connections, and wait for silence')
    })
  }

  /** Makes the workload's answers wait for its replicas. Call it once, with the active grant, before the workload gets requests. */
  lead(workload: ReplicatedWorkload, grant: Grant): void {
    const { epoch, workload: id } = grant
    this.#stopLeading(id)
    const follower = this.#followerOf(id)
    const replication = new Replication(this.#options, workload, grant, follower?.previousOwner)
    this.#led.set(id, { epoch, replication })
    follower?.started(epoch)
    this.#update(id)
    this.#tickSoon()
    if (this.#node.closing.aborted) this.#stopLeading(id)
    void this.#followWorkload(workload, grant)
  }

  /** Makes the next tick review the idle workloads too. Call it when membership, a disk, the group's members or the rules have changed. */
  review(): void {
    this.#reviewAtMs = Number.NEGATIVE_INFINITY
    this.#tickSoon()
  }

  /** Says that a call waits for a workload of another node. If that sleeps, this node makes sure that its owner lives. */
  called(workload: WorkloadId): void {
    const follower = this.#followers.get(workload)
    follower?.called()
    if (follower !== undefined) this.#tickSoon()
  }

  /** Whether that node has a copy of a workload that this one has too. Each then learns of the other's end from their connection. */
  sharesCopiesWith(node: NodeId): boolean {
    for (const follower of this.#followers.values()) if (follower.sharesWith(node)) return true
    return false
  }

  /** Resolves when a workload that this node runs has had all its copies, or no further member takes one. */
  async copied(workload: WorkloadId): Promise<void> {
    await this.#led.get(workload)?.replication.copied
  }

  /** Tries at once to resume a workload that could not be resumed here. */
  async retry(workload: WorkloadId): Promise<void> {
    await this.#followers.get(workload)?.retry()
  }

  /** Asks the replicas to take over a workload that has ended here. */
  resign(workload: WorkloadId): void {
    this.#stopLeading(workload)
    this.#followers.get(workload)?.resign()
    this.#tickSoon()
  }

  /** Undefined unless this node runs the workload. */
  status(workload: WorkloadId): ReplicaSetStatus | undefined {
    return this.#led.get(workload)?.replication.status
  }

  /** Tells the owner that this node's copy no longer counts. The store must list it without content, so that nobody takes over from it. */
  refuse(workload: WorkloadId, damage: string): void {
    this.#followers.get(workload)?.refuse(damage)
    this.#tickSoon()
  }

  /** How long ago this node's copy was last known to have every answer. Undefined if this process has never known that. */
  ageMsOf(workload: WorkloadId): number | undefined {
    return this.#led.get(workload)?.replication.ageMs ?? this.#followers.get(workload)?.ageMs
  }

  /** Whether this node would take the workload over now, if it were not arriving here. */
  isOwnerOverdue(workload: WorkloadId): boolean {
    return this.#followers.get(workload)?.isOwnerOverdue ?? false
  }

  /**
   * Whether this node has a copy of a workload that has ended only because the last node of its replica set was declared dead. The copy
   * waits for an operator's command.
   */
  isLeftOver(workload: WorkloadId): boolean {
    return this.#followers.get(workload)?.isLeftOver ?? false
  }

  /**
   * Takes no further copies, and resolves when no other owner needs this node's disk.
   *
   * @param mayLeave - Says which copies to give up, until `stopDraining`. An owner drops those also if nobody else takes them.
   * @throws `signal.reason`
   */
  async drain(signal?: AbortSignal, mayLeave?: (workload: WorkloadId) => boolean): Promise<void> {
    using ending = new LinkedAbort(signal, this.#node.closing)
    this.#node.isDraining = true
    if (!this.#options.keepsNoCopies) this.#node.mayLeave = mayLeave
    this.review()
    while ([...this.#followers.values()].some(({ keepsForOther }) => keepsForOther))
      await sleep(this.#options.clock, HEARTBEAT_MS / 5, ending.signal)
  }

  /** Takes copies again after {@link Replicator.drain}. */
  stopDraining(): void {
    this.#node.isDraining = this.#options.keepsNoCopies === true
  }

  /** Tells owners and replicas that this node leaves, so that none waits for its silence. Close the workloads first. */
  async close(): Promise<void> {
    if (this.#node.closing.aborted) return
    this.#closing.abort()
    for (const one of [this.#timer, ...this.#subscriptions]) one[Symbol.dispose]()
    for (const workload of this.#led.keys()) this.#stopLeading(workload)
    await Promise.all([...this.#followers.values()].map((follower) => follower.close()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #tickSoon(): void {
    const dueMs = this.#tickedMs + HEARTBEAT_MS
    if (dueMs < this.#dueMs) this.#tickAt(dueMs)
  }

  #tickAt(dueMs: number): void {
    if (this.#node.closing.aborted) return
    this.#dueMs = dueMs
    this.#timer[Symbol.dispose]()
    this.#timer = this.#time.after(Math.max(0, dueMs - this.#options.clock.monotonicMs()), () => this.#tick())
  }

  #tick(): void {
    const { clock, heartbeats, store } = this.#options
    const nowMs = clock.monotonicMs()
    const isReview = nowMs >= this.#reviewAtMs
    const hasWaitedLong = nowMs >= this.#tickedMs + TICKS_PER_LISTING * HEARTBEAT_MS
    if (isReview) this.#reviewAtMs = nowMs + REVIEW_MS
    this.#tickedMs = nowMs
    this.#tickAt(nowMs + HEARTBEAT_MS)
    heartbeats.gather('owner', () => this.#tickWorkloads(isReview ? Number.POSITIVE_INFINITY : nowMs))
    // A restart or a failed migration may have left a copy that no record names.
    if (this.#ticks++ % TICKS_PER_LISTING === 0 || hasWaitedLong) for (const { id } of store.list()) this.#followerOf(id)
    let nextMs = this.#reviewAtMs
    for (const { replication } of this.#led.values()) nextMs = Math.min(nextMs, replication.idleUntilMs)
    for (const [workload, follower] of this.#followers) if (!this.#led.has(workload)) nextMs = Math.min(nextMs, follower.idleUntilMs)
    if (nextMs > this.#dueMs) this.#tickAt(nextMs)
  }

  /** Ticks all workloads but those that stay idle beyond `untilMs`. */
  #tickWorkloads(untilMs: number): void {
    for (const { replication } of this.#led.values()) if (replication.idleUntilMs <= untilMs) replication.tick()
    for (const [workload, follower] of this.#followers) {
      if (follower.isGone) this.#followers.delete(workload)
      else if (!this.#led.has(workload) && follower.idleUntilMs <= untilMs) {
        // No watcher hears of the beginning or the end of an epoch that is not durable.
        if (follower.mustPoll) this.#update(workload)
        follower.review()
        follower.askOwner()
        follower.announce()
        void follower.check()
      }
    }
  }

  #update(workload: WorkloadId): void {
    const grant = this.#options.ownership.known(workload)
    if (grant === undefined) return
    if (grant.ended !== undefined || grant.epoch !== this.#led.get(workload)?.epoch) this.#stopLeading(workload)
    if (grant.ended === undefined && grant.keepers?.includes(this.#options.transport.self)) this.#followerOf(workload)
    this.#followers.get(workload)?.update(grant)
    if (this.#followers.has(workload)) this.#tickSoon()
  }

  /** Undefined unless the group knows a durable workload of this name. Other files on the disk are never touched. */
  #followerOf(workload: WorkloadId): Follower | undefined {
    const grant = this.#followers.has(workload) ? undefined : this.#options.ownership.known(workload)
    if (grant?.keepers !== undefined) this.#followers.set(workload, new Follower(this.#options, this.#node, grant))
    return this.#followers.get(workload)
  }

  #stopLeading(workload: WorkloadId): void {
    this.#led.get(workload)?.replication.close()
    if (this.#led.delete(workload)) this.#tickSoon()
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    if (from === this.#options.transport.self) return
    const pulse = decodePulse(payload)
    if (pulse !== undefined) return this.#options.heartbeats.receive(from, pulse)
    const message = decodeMessage(payload)
    if (message !== undefined) this.#deliver(from, message)
  }

  #deliver(from: NodeId, message: Message): void {
    const { ownership } = this.#options
    // An owner gives up on a replica that has not heard of its epoch within a second.
    if (message.epoch > (ownership.known(message.workload)?.epoch ?? 0)) ownership.catchUp?.()
    const receiver = this.#led.get(message.workload)?.replication ?? this.#followerOf(message.workload)
    receiver?.receive(from, message)
    this.#tickSoon()
  }

  async #receiveObject(from: NodeId, { stream }: IncomingObject): Promise<void> {
    if (![...this.#followers.keys()].some((workload) => this.#options.ownership.known(workload)?.owner === from))
      throw protocolError(`this node keeps nothing for "${from}"`)
    const frames = readFrames(stream, MAX_FRAME_BYTES)
    const head = await frames.next()
    const message = head.done ? undefined : decodeMessage(head.value)
    const follower = message && this.#followers.get(message.workload)
    // An object is verified only at its end, so records are not written before that.
    const isWrite = message?.kind === 'checkpoint' || (message?.kind === 'append' && (await frames.next()).done === true)
    if (!isWrite || follower === undefined) throw protocolError('an object is no write to a copy on this node')
    // A reader that closed the stream would reject the object, and the owner would never hear the reason of a refusal.
    await follower.write(from, message, { [Symbol.asyncIterator]: () => ({ next: () => frames.next() }) })
  }

  async #followWorkload(workload: ReplicatedWorkload, { epoch, workload: id }: Grant): Promise<void> {
    const end = await workload.finished
    // The last answers of a program that has finished still need the replicas.
    if (end.kind === 'finished' || this.#led.get(id)?.epoch !== epoch) return
    this.#stopLeading(id)
    if (end.kind === 'moved') this.#followers.get(id)?.released()
    if (end.kind === 'failed') this.#followers.get(id)?.failed(epoch, end.error)
  }

  async #followPeers(): Promise<void> {
    for await (const { kind, peer } of this.#options.transport.peers({ signal: this.#node.closing })) {
      if (kind === 'up') for (const { replication } of this.#led.values()) replication.connected(peer.nodeId)
      if (kind !== 'down') continue
      this.#options.heartbeats.forget(peer.nodeId)
      for (const { replication } of this.#led.values()) replication.disconnected(peer.nodeId)
      for (const follower of this.#followers.values()) follower.disconnected(peer.nodeId)
      this.#tickSoon()
    }
  }
}
