import { type Configuration, configurationFrom } from '../raft/configuration.js'
import type { Entry, SnapshotMark } from '../raft/entry.js'
import type { Index, MemberId } from '../raft/quorum.js'
import type { Read, Ready } from '../raft/ready-builder.js'
import { Agreement } from './agreement.js'
import { CatchUp, type WantedSnapshot } from './catch-up.js'
import { Checkpoints } from './checkpoints.js'
import { reachedBy, votersOnly } from './data/configuration.js'
import type { Contradiction, Item, NextEpoch, PbftMessage, SnapshotOffer, Status } from './data/message.js'
import { isCovered, type PbftRecovered, type PbftSnapshot, type PbftWrite } from './data/stored.js'
import { Execution, type SnapshotPoint } from './execution.js'
import { PBFT_DEFAULTS, type PbftOptions } from './options.js'
import { OwnRequests } from './own-requests.js'
import { Peers } from './peers.js'
import { PrimaryWatch } from './primary-watch.js'
import { Replica } from './replica.js'
import { RequestPool } from './request-pool.js'
import type { MemberKey, Signatures } from './signatures.js'
import { Slots } from './slots.js'
import { isAuthentic } from './verification.js'
import { ViewChanges } from './view-changes.js'

export interface PbftIdentity {
  readonly id: MemberId
  readonly signatures: Signatures
  readonly key: MemberKey
}

/** A longer gap between two ticks is a stall of this process, and counts only as this share of the timeout. */
const STALL_RATIO = 0.25

/**
 * One member of a PBFT group (Castro and Liskov, 1999), as a pure state machine without clock and I/O. Its inputs are checked messages, the
 * time and finished writes. {@link Pbft.ready} returns what to write, send and apply. docs/internals/pbft.md explains the protocol.
 */
export class Pbft {
  readonly id: MemberId
  readonly configuration: Configuration
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #pool: RequestPool
  readonly #own: OwnRequests
  readonly #peers: Peers
  readonly #agreement: Agreement
  readonly #checkpoints: Checkpoints
  readonly #views: ViewChanges
  readonly #watch: PrimaryWatch
  readonly #catchUp: CatchUp
  readonly #points = new Map<Index, SnapshotPoint>()
  /** When each member was last sent what it lacked. */
  readonly #helpedMs = new Map<MemberId, number>()
  #committed: Entry[] = []
  #reads: Read[] = []
  /** The stored snapshot, which the others may fetch. Undefined while this member has no state. */
  #snapshot: SnapshotOffer | undefined
  /** A snapshot of others that is being written. Nothing is executed meanwhile. */
  #restoring: PbftSnapshot | undefined
  /** The stable checkpoint that the disk has, and those of the writes under way. */
  readonly #storedStable: number[]
  #hasWritten = false
  #suspects = false
  #clockMs: number | undefined
  #watchedMs = 0
  #statusMs = 0

  /** @param timeMs - The log's time in the snapshot. */
  constructor({ id, key, signatures }: PbftIdentity, recovered: PbftRecovered, timeMs: number, options: Partial<PbftOptions> = {}) {
    const replica = new Replica(id, signatures, key, recovered, { ...PBFT_DEFAULTS, ...options })
    this.id = id
    this.configuration = configurationFrom(votersOnly(replica.members))
    this.#replica = replica
    this.#slots = new Slots(replica)
    this.#pool = new RequestPool(replica)
    this.#own = new OwnRequests(replica, this.#pool)
    this.#peers = new Peers(replica, timeMs)
    this.#agreement = new Agreement(replica, this.#slots, this.#pool, this.#peers)
    this.#checkpoints = new Checkpoints(replica, this.#slots)
    this.#watch = new PrimaryWatch(replica, this.#pool, this.#peers, this.#agreement)
    this.#views = new ViewChanges(replica, this.#slots, this.#agreement, this.#checkpoints, () => this.#viewBegun())
    this.#catchUp = new CatchUp(replica, this.#slots, this.#peers)
    this.#snapshot = recovered.snapshot && offerOf(recovered.snapshot)
    for (const record of recovered.records) if (!isCovered(record, replica.executed)) this.#slots.replay(record)
    this.#storedStable = [replica.stable.sequence]
    replica.store({ starts: replica.ballot.starts + 1 })
    this.#views.resume()
    if (this.isBegun) this.#execute()
    this.#peers.timeMs = Math.max(timeMs, replica.execution.timeMs)
    if (this.#snapshot && !this.isBegun) this.#checkpoints.sendOrigin(replica.members)
  }

  get view(): number {
    return this.#replica.view
  }

  /** Undefined before the epoch has begun, and while the view changes. */
  get primary(): MemberId | undefined {
    return this.isBegun && this.#replica.isActive ? this.#replica.primary : undefined
  }

  /** Whether a quorum is known to have this member's first state. */
  get isBegun(): boolean {
    return this.#replica.ballot.isBegun
  }

  get hasKey(): boolean {
    return this.#replica.hasKey
  }

  get commitIndex(): Index {
    return this.#replica.execution.index
  }

  get isSealed(): boolean {
    return this.#replica.execution.isSealed
  }

  /** The next epoch, once this one is sealed. */
  get next(): NextEpoch | undefined {
    return this.#replica.execution.next
  }

  get evidence(): readonly Contradiction[] {
    return this.#replica.ballot.evidence
  }

  /** The latest status of each other member that is not silent. */
  get statuses(): ReadonlyMap<MemberId, Status> {
    return this.#peers.current()
  }

  /** The other members that have not been heard for a timeout. */
  get silent(): readonly MemberId[] {
    return this.#replica.others.filter((member) => this.#peers.isSilent(member))
  }

  /** The digest of each member's first state, as far as it was heard before the epoch began. */
  get origins(): ReadonlyMap<MemberId, string> {
    return this.#checkpoints.origins
  }

  /** The snapshot that the driver should fetch, verify and hand to {@link Pbft.restore}. */
  get wantedSnapshot(): WantedSnapshot | undefined {
    return this.#restoring ? undefined : this.#catchUp.wantedSnapshot(this.#snapshot)
  }

  /** Whether commands for this state machine count. They do once f + 1 members have offered it. */
  serves(machine: string): boolean {
    return this.#replica.execution.serves(machine)
  }

  /** Has an item executed once, after this member's earlier ones, unless it stops or the epoch ends. @returns false if it is refused. */
  submit(item: Item): boolean {
    return this.#maySubmit && this.#own.add(item)
  }

  /** Starts a linearizable read. {@link Ready.reads} later gives the index that must be applied before it is answered. */
  read(id: number): boolean {
    return this.#maySubmit && this.#own.read(id)
  }

  get #maySubmit(): boolean {
    return this.hasKey && this.isBegun && !this.isSealed
  }

  /** The place for a snapshot at this entry, if it is one. It is given out once. */
  takePoint(index: Index): SnapshotPoint | undefined {
    const point = this.#points.get(index)
    this.#points.delete(index)
    return point
  }

  /** A snapshot may replace the records once a checkpoint behind it is on disk. Until then other members may need its batches. */
  mayCompact(mark: SnapshotMark): boolean {
    return mark.term <= (this.#storedStable[0] ?? 0)
  }

  /** This member's own snapshot has replaced the records that it covers. */
  compact(snapshot: PbftSnapshot): void {
    if (snapshot.mark.term > (this.#snapshot?.sequence ?? 0)) this.#snapshot = offerOf(snapshot)
    this.#catchUp.compact(snapshot.mark.term)
  }

  /** Continues from a snapshot that was wanted, once the next write has stored it. @returns false if it is of no use any more. */
  restore(snapshot: PbftSnapshot): boolean {
    const { mark } = snapshot
    if (this.#restoring || mark.term > this.#replica.stable.sequence || (this.isBegun && mark.term <= this.#replica.executed)) return false
    this.#restoring = snapshot
    this.#committed = []
    if (mark.term > 0) this.#replica.store({ isBegun: true })
    this.#replica.outbox.flush({ snapshot: mark })
    return true
  }

  linkDown(member: MemberId): void {
    this.#peers.linkDown(member)
  }

  /** Tells the time. @returns whether `ready` may have something new. */
  tick(clockMs: number): boolean {
    const replica = this.#replica
    const elapsedMs = Math.max(0, clockMs - (this.#clockMs ?? clockMs))
    this.#clockMs = clockMs
    this.#peers.timeMs += elapsedMs
    replica.nowMs += Math.min(elapsedMs, Math.max(replica.options.heartbeatMs, STALL_RATIO * replica.options.electionTimeoutMs))
    return replica.nowMs >= this.#statusMs || this.#suspects || this.#pool.longestWaitMs > 0 || this.#agreement.late.length > 0
  }

  /** Whether the message is of use and authentic. Only such a one may be given to {@link Pbft.step}. */
  accepts(message: PbftMessage): boolean {
    return message.from !== this.id && this.#wants(message) && isAuthentic(this.#replica.signatures, message, (one) => this.#pool.has(one))
  }

  /** @throws `DivergedHistory` */
  step({ content, from }: PbftMessage): void {
    switch (content.kind) {
      case 'request':
        return this.#pool.add(content.request)
      case 'pre-prepare':
        return this.#agreement.takeProposal(content.statement, content.batch, content.isFast)
      case 'prepare':
        return this.#agreement.takePrepare(content.statement)
      case 'accept':
        return this.#agreement.takeAccept(from, content.sequence, content)
      case 'commit':
        return this.#agreement.takeCommit(from, content.sequence, content)
      case 'checkpoint':
        this.#checkpoints.take(content.statement)
        return this.#beginIfAgreed()
      case 'stable':
        return this.#checkpoints.adopt(content.certificate)
      case 'view-change':
        this.#views.takeChange(content.change)
        return this.#followOthers()
      case 'new-view':
        return this.#views.takeNewView(content.newView)
      case 'status':
        return this.#hear(from, content.status)
      case 'ask':
        return this.#catchUp.answerAsk(from, content.sequence)
      case 'decided':
        return this.#catchUp.takeDecided(from, content.sequence, content.digests)
      case 'fetch':
        return this.#catchUp.answerFetch(from, content.sequence, content.digest)
      case 'batch':
        return this.#catchUp.takeBatch(content.sequence, content.digest, content.batch)
      case 'evidence':
        return this.#replica.compare(content.contradiction)
    }
  }

  /**
   * Returns all that is to be done now. Writes must be made in order. Report each finished one by {@link Pbft.persisted}, and call this
   * again. @throws `DivergedHistory`
   */
  ready(): Ready<PbftWrite, PbftMessage> {
    const { outbox } = this.#replica
    if (this.isBegun && !this.#restoring) this.#work()
    if (this.#replica.nowMs >= this.#statusMs) this.#sendStatus()
    const { released, write } = outbox.takeWrite()
    if (write) this.#storedStable.push(this.#replica.stable.sequence)
    this.#release(released)
    return { write, messages: outbox.takeMessages(), committed: this.#committed.splice(0), reads: this.#reads.splice(0) }
  }

  /** Whether a message may wait a moment for the next one to its receiver: it helps to decide a batch for which nobody waits there. */
  mayWait({ content, to }: PbftMessage): boolean {
    return (content.kind === 'commit' || content.kind === 'accept') && !this.#agreement.isAwaitedBy(to, content.sequence, content.digest)
  }

  /** @throws `DivergedHistory` */
  persisted(write: PbftWrite): void {
    this.#hasWritten = true
    this.#storedStable.shift()
    if (write.snapshot && this.#restoring) this.#restored(this.#restoring)
    this.#release(this.#replica.outbox.written())
  }

  #wants({ content }: PbftMessage): boolean {
    if (content.kind === 'status') return true
    if (content.kind === 'checkpoint') return this.#checkpoints.wants(content.statement)
    if (content.kind === 'stable') return content.certificate.sequence > this.#replica.stable.sequence
    // Before the epoch has begun here, requests and votes are kept, but this member gives no vote.
    if (content.kind === 'request') return this.#pool.wants(content.request)
    if (content.kind === 'prepare') return this.#agreement.wantsPrepare(content.statement)
    if (content.kind === 'commit' || content.kind === 'accept') return this.#slots.find(content.sequence)?.decided === undefined
    if (!this.isBegun) return false
    if (content.kind === 'pre-prepare') return this.#agreement.wantsProposal(content.statement)
    if (content.kind === 'view-change') return this.#views.wantsChange(content.change.statement)
    if (content.kind === 'new-view') return this.#views.wantsNewView(content.newView.statement)
    if (content.kind === 'batch') return this.#catchUp.wantsBatch(content.sequence, content.digest)
    return content.kind !== 'evidence' || !this.#replica.isLiar(content.contradiction[0].signer)
  }

  #work(): void {
    const replica = this.#replica
    if (this.#hasWritten) this.#own.sign()
    this.#execute()
    this.#catchUp.fetch()
    this.#agreement.followPlan()
    this.#agreement.fallBackWhenLate()
    if (replica.nowMs > this.#watchedMs && replica.hasKey) {
      const hasQuorum = replica.members.filter((member) => this.#views.viewOf(member) >= replica.view).length >= replica.quorum
      const suspects = this.#watch.suspects(replica.nowMs - this.#watchedMs, hasQuorum)
      this.#watchedMs = replica.nowMs
      if (suspects && !this.#suspects) this.#statusMs = 0
      this.#suspects = suspects
      if (suspects) this.#followOthers()
    }
    this.#agreement.propose()
  }

  #execute(): void {
    const { execution } = this.#replica
    const before = execution.sequence
    for (let slot = this.#slots.find(before + 1); slot?.decided !== undefined; slot = this.#slots.find(execution.sequence + 1)) {
      const batch = this.#slots.batchOf(slot, slot.decided)
      if (batch === undefined) break
      const { entries, point } = execution.execute(slot.decided, batch)
      for (const entry of entries) this.#committed.push(entry)
      if (point) this.#points.set(point.mark.index, point)
      this.#catchUp.executed(slot.decided, batch)
      this.#checkpoints.executed()
    }
    if (execution.sequence > before) this.#dropExecuted()
  }

  #dropExecuted(): void {
    this.#pool.executed()
    for (const read of this.#own.executed()) this.#reads.push(read)
    this.#catchUp.ask()
  }

  /** Changes to the latest view that f + 1 members want, so that liars alone cannot depose a primary. */
  #followOthers(): void {
    const replica = this.#replica
    if (!replica.hasKey || !this.isBegun) return
    const statuses = this.#peers.current()
    const wishOf = (status: Pick<Status, 'view' | 'suspects'> | undefined): number => (status ? status.view + Number(status.suspects) : 0)
    const wishes = replica.others.map((member) => Math.max(this.#views.viewOf(member), wishOf(statuses.get(member))))
    const view = reachedBy(replica.faults + 1, [...wishes, wishOf({ view: replica.view, suspects: this.#suspects })]) ?? 0
    if (view <= replica.view) return
    this.#watch.changed(replica.isActive)
    this.#suspects = false
    this.#views.changeTo(view)
  }

  #viewBegun(): void {
    this.#pool.beginView()
    this.#watch.begun()
    this.#suspects = false
  }

  #beginIfAgreed(): void {
    if (this.isBegun || !this.#snapshot || this.#restoring || !this.#checkpoints.isOriginAgreed(this.#peers.current())) return
    this.#replica.store({ isBegun: true })
    this.#viewBegun()
    this.#statusMs = 0
  }

  #restored(snapshot: PbftSnapshot): void {
    this.#restoring = undefined
    this.#replica.execution = new Execution(this.#replica.signatures, snapshot)
    this.#snapshot = offerOf(snapshot)
    this.#points.clear()
    this.#catchUp.compact(snapshot.mark.term)
    if (snapshot.mark.term > 0) this.#checkpoints.executed()
    else this.#checkpoints.sendOrigin(this.#replica.members)
    this.#dropExecuted()
  }

  #hear(from: MemberId, status: Status): void {
    const replica = this.#replica
    const former = this.#peers.hear(from, status)
    this.#beginIfAgreed()
    this.#followOthers()
    if (replica.nowMs < (this.#helpedMs.get(from) ?? 0)) return
    this.#helpedMs.set(from, replica.nowMs + this.#peers.resendMs / 2)
    if (!status.isBegun && this.#snapshot && !this.#restoring) this.#checkpoints.sendOrigin([from])
    if (status.stable === former?.stable) this.#checkpoints.repeat(from, status.stable)
    if (!status.isBegun || !this.isBegun) return
    this.#views.repeat(from, status)
    if (status.executed === former?.executed && status.view <= replica.view) this.#agreement.repeat(from, status.executed)
    for (const contradiction of this.evidence)
      if (!status.liars.includes(contradiction[0].signer)) replica.outbox.send([from], { kind: 'evidence', contradiction })
  }

  #sendStatus(): void {
    const { executed, isActive, key, nowMs, options, others, outbox, stable, view } = this.#replica
    this.#statusMs = nowMs + options.heartbeatMs
    this.#peers.adjustClock()
    const liars = this.evidence.map(([{ signer }]) => signer)
    const position = { view, isActive, suspects: this.#suspects, isBegun: this.isBegun, executed, stable: stable.sequence }
    const clocks = { timeMs: Math.floor(this.#peers.timeMs), sentMs: Math.floor(nowMs) }
    const status = { ...position, ...clocks, snapshot: this.#snapshot, key: key.publicKey, liars }
    for (const to of others) outbox.send([to], { kind: 'status', status: { ...status, echoMs: this.#peers.echoFor(to) } })
    outbox.flush()
    if (!this.isBegun) return
    this.#own.repeat(2 * this.#peers.resendMs)
    this.#catchUp.ask()
  }

  #release(messages: readonly PbftMessage[]): void {
    for (const message of messages) {
      if (message.to === this.id) this.step(message)
      else this.#replica.outbox.send([message.to], message.content)
    }
  }
}

const offerOf = ({ digest, mark }: PbftSnapshot): SnapshotOffer => ({ sequence: mark.term, digest })
