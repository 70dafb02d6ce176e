import { randomUUID } from 'node:crypto'
import { every, LinkedAbort, Notifier, onAbort, SerialQueue, sleep, unlessAborted } from '@dwcp/base'
import { Gate } from '@dwcp/base/durable'
import {
  type AddDiskOptions,
  type DiskContent,
  type DurableSettings,
  DwcpError,
  type HostedEnd,
  type LogPosition,
  type PrimaryReplica,
  type ReplicaStats,
  type StateDisk,
  systemClock,
} from '@dwcp/interface'
import * as v from 'valibot'
import { addBitmap } from '../../disks/disk-bitmaps.js'
import { finalMark } from '../../disks/final-mark.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { CatchUps, type SentParts } from './catch-up.js'
import { type Change, type DiskWrite, encodeChange } from './changes.js'
import { writeCopyRecord } from './copy-record.js'
import { BlockHashesSchema } from './disk-blocks.js'
import { CheckAnswerSchema } from './disk-check.js'
import { DiskComparison } from './disk-comparison.js'
import { linkName } from './linked-disks.js'
import { newMark, ReplicaMarks } from './marks.js'
import { ReplicaFeed } from './replica-feed.js'
import type { ReplicaParts } from './replica-parts.js'
import { startTap, type Tap } from './start-tap.js'

/** Sends a question to the store of a replica. It has the token of that replica's catch-up. */
type AskReplica = (node: string, question: object, signal: AbortSignal) => Promise<unknown>

interface Link {
  readonly feed: ReplicaFeed
  readonly ending: LinkedAbort
  readonly tap: AbortSignal
  readonly token: string
  /** Tells the replica that the guest has ended, if it has missed no write. */
  readonly seal: () => void
}

/** The guest's writes wait while a replica lacks more than this. */
const WINDOW_BYTES = 16 << 20
const TICK_MS = 250
/** How often a new mark is set while the guest writes. A replica that comes back gets what was written since its last one. */
const MARK_TICKS = 20
/** How long the last writes of a machine that ends may take to reach its replicas. */
const LAST_WRITES_MS = 2_000
/** How long a move, or a comparison that an operator has asked for, waits for a replica that is catching up. */
const CATCH_UP_MS = 5_000
const TELL_MS = 30_000

/** The owner's side of a durable machine. Its writes go on, and what it says waits at the gate until all replicas have them. */
export class ReplicatedDisks implements PrimaryReplica {
  readonly id: string
  readonly settings: DurableSettings
  readonly finished: Promise<HostedEnd>
  readonly comparison: DiskComparison
  /** Set by the target of a move, whose guest runs before `begin`. */
  hasArrived = false
  readonly #parts: ReplicaParts
  readonly #definition: MachineDefinition
  readonly #closing = new AbortController()
  readonly #changed = new Notifier()
  readonly #stores = new SerialQueue()
  readonly #catchUps = new CatchUps()
  readonly #feeds = new Map<string, Link>()
  readonly #gate = new Gate(() => this.#changed.notify())
  /** The replicas that the gate waits for, each with the token of its last demand. */
  readonly #required = new Map<string, object>()
  readonly #marks = new ReplicaMarks()
  #lead: { readonly epoch: number; readonly ask: AskReplica } | undefined
  #tap: Tap | undefined
  /** Counts the writes, the frames and the records of this epoch. */
  #index = 0
  /** The index in the record of this node's copy. */
  #storedIndex = -1
  #mark = ''
  #hasWritten = false
  #isShut = false
  #isHandingOver = false
  #isAbandoned = false

  constructor(parts: ReplicaParts) {
    this.id = parts.record.id
    this.settings = parts.settings
    this.finished = parts.finished
    this.#parts = parts
    this.#definition = parts.record.definition
    this.comparison = new DiskComparison({
      ...parts,
      definition: this.#definition,
      replicas: () =>
        new Map([...this.#feeds].flatMap(([name, { ending, feed, tap }]) => (feed.isStarted ? [[name, [ending.signal, tap]]] : []))),
      caughtUp: (signal) => this.#caughtUp(signal),
      ask: async (name, question, signal) =>
        v.parse(CheckAnswerSchema, await this.#ask(name, { ...question, token: this.#feeds.get(name)?.token ?? '' }, signal)),
      flush: (names, signal) => this.#reach(names, signal),
      refuse: (name, fault) => this.#feeds.get(name)?.ending.abort(this.#error(`its copy is bad: ${fault}`)),
    })
  }

  /** @throws `ERR_MACHINE_STATE`, which is retryable, until this process has given the machine to its replicas */
  async requireMovable(): Promise<void> {
    if (!this.#gate.isOpen)
      throw new DwcpError('ERR_MACHINE_STATE', `${this.id} is recovering: try again when it runs`, { retryable: true })
    // Just after a move, a move back would not find its replica current, and would compare all disks.
    await this.#caughtUp()
    await this.comparison.requireTrusted()
  }

  /** Ends QEMU, so that a replica boots the machine. From the call on nothing passes the gate, and no record of these disks is written. */
  async abandon(markDamaged: () => Promise<void>): Promise<void> {
    this.#isAbandoned = true
    this.shut()
    try {
      await this.#stores.run(markDamaged)
    } finally {
      await this.#parts.qemu.end()
    }
  }

  /** Makes these disks this node's copy in an epoch. A second call does nothing. */
  async begin(epoch: number, ask: AskReplica): Promise<void> {
    if (this.#lead !== undefined) return
    this.#lead = { epoch, ask }
    await Promise.all([this.#store(), this.comparison.begin()])
    let ticks = 0
    const timer = every(systemClock, TICK_MS, () => this.#tick(++ticks))
    onAbort(this.#closing.signal, () => timer[Symbol.dispose]())
  }

  open(): void {
    this.#gate.open()
  }

  /**
   * Resolves when all replicas have the writes so far, and have followed this owner since the call. A previous owner therefore cannot even
   * answer a read. Undefined if there is nothing to wait for.
   */
  readonly gate = (): Promise<void> | undefined => {
    const passed = this.#gate.pass(++this.#index)
    if (passed !== undefined) for (const { feed } of this.#feeds.values()) feed.hurry()
    return passed
  }

  get position(): NonNullable<PrimaryReplica['position']> {
    const kept = [...this.#required.keys()].map((name) => this.#feeds.get(name)?.feed.storedIndex ?? -1)
    return { life: '', index: this.#gate.isOpen ? Math.min(this.#storedIndex, ...kept) : -1 }
  }

  /** Names the links of the replicas that have caught up, so that a target can tell whether its copy is current. */
  get links(): string {
    return [...this.#feeds.values()].flatMap(({ feed, token }) => (feed.isStarted ? [linkName(token)] : [])).join(' ')
  }

  /** Aborts when a replica may have missed a write. */
  linkTo(name: string): AbortSignal {
    return this.#feeds.get(name)?.ending.signal ?? AbortSignal.abort(this.#error('its link has ended'))
  }

  /** Whether a replica lacks so much that the guest's writes wait for it, or are about to. */
  get isThrottling(): boolean {
    return this.#unsyncedBytes() > WINDOW_BYTES / 2
  }

  durableStats(): ReplicaStats {
    return { state: 'running', unsafeBytes: this.#unsyncedBytes(), isStoppedForMove: this.#isHandingOver && this.#parts.isMoving() }
  }

  requireDisk(name: string): void {
    this.#required.set(name, {})
    this.#gate.require(name)
    // The tap is then ready when the replica has answered.
    if (this.hasArrived) this.#tapped()
  }

  async addDisk(name: string, disk: StateDisk, { content, onError }: AddDiskOptions): Promise<void> {
    this.#feeds.get(name)?.ending.abort(this.#error('its link was replaced'))
    const tap = this.#tapped()
    const ending = new LinkedAbort(this.#closing.signal)
    let lastIndex = Number.POSITIVE_INFINITY
    // Until it has the writes that were answered without it, a replica must not seem newer than these disks.
    let requiredIndex = Number.POSITIVE_INFINITY
    const feed: ReplicaFeed = new ReplicaFeed({
      disk,
      index: () => Math.min(this.#index, lastIndex),
      position: (index) => (index >= requiredIndex ? encodeChange({ kind: 'position', term: this.#epoch, index }) : undefined),
      onSynced: (mark) => {
        if (mark !== undefined) this.#marks.remember(name, mark)
        if (!ending.signal.aborted) this.#gate.synced(name, feed.syncedIndex)
      },
      onError: (error) => ending.abort(error),
    })
    let hasMissedWrites = false
    const seal = (): void => {
      if (hasMissedWrites || !feed.isStarted) return
      lastIndex = ++this.#index
      feed.push({ index: lastIndex, bytes: encodeChange({ kind: 'mark', mark: finalMark(this.#epoch) }) })
    }
    const link = { feed, ending, tap: tap.signal, token: randomUUID(), seal }
    this.#feeds.set(name, link)
    // The replica still gets the writes up to the end of the tap, which are the last ones if the guest has ended.
    const tapEnd = onAbort(tap.signal, () => {
      lastIndex = this.#index
      const runsOn = this.probe().then(() => (hasMissedWrites = true))
      void Promise.all([this.#flush([feed]), runsOn]).then(() => ending.abort(tap.signal.reason))
    })
    onAbort(ending.signal, () => {
      tapEnd[Symbol.dispose]()
      ending[Symbol.dispose]()
      this.#feeds.delete(name)
      this.#gate.synced(name, -1)
      void this.probe().then(() => onError?.(ending.signal.reason))
    })
    try {
      await tap.ready
      const mark = this.#mark
      using reading = new LinkedAbort(ending.signal, tap.signal)
      let caughtUpIndex: number | undefined
      // No answer can get ahead of a replica that is required already, so the receipt of its catch-up counts as a sync.
      const position = (): LogPosition | undefined => {
        if (!this.#required.has(name)) return undefined
        this.requireDisk(name)
        caughtUpIndex = this.#index
        return { term: this.#epoch, index: caughtUpIndex }
      }
      await this.#catchUps.send(name, disk, { ...this.#catchUpParts(name, link, content, reading.signal), position })
      reading.signal.throwIfAborted()
      this.#marks.remember(name, mark)
      this.requireDisk(name)
      requiredIndex = caughtUpIndex ?? this.#index
      feed.start(caughtUpIndex)
      while (feed.syncedIndex < requiredIndex) await unlessAborted(ending.signal, this.#changed.wait())
      ending.signal.throwIfAborted()
      this.#gate.checkCaughtUp(name)
    } catch (error) {
      ending.abort(error)
      await this.probe()
      throw error
    }
  }

  /** Answers go on without the replica only when these disks are known to be ahead of its copy, which may be compared with them later. */
  removeDisk(name: string): void {
    this.#feeds.get(name)?.ending.abort(this.#error('its copy is not needed'))
    const demand = this.#required.get(name)
    const drop = async (): Promise<void> => {
      while (
        !(await this.#store().then(
          () => true,
          () => false,
        ))
      )
        await sleep(systemClock, TICK_MS, this.#closing.signal)
      if (this.#required.get(name) !== demand) return
      this.#required.delete(name)
      this.#gate.forget(name)
    }
    // This fails only when the machine has ended.
    if (demand !== undefined) drop().catch(() => undefined)
  }

  /**
   * Tells each replica of a change in the lineage. One whose link ends, or that refuses for too long, gets all of it with its next
   * catch-up.
   */
  async tell(question: object, signal: AbortSignal): Promise<void> {
    const tellOne = async ([name, { ending, token }]: [string, Link]): Promise<void> => {
      using over = new LinkedAbort(signal, ending.signal)
      using _limit = systemClock.after(TELL_MS, () => ending.abort(this.#error('it does not take a change')))
      // A replica refuses it until it has read the head of its catch-up, as just after a move.
      while (!ending.signal.aborted && !(await this.#ask(name, { ...question, token }, over.signal).then(Boolean, () => false)))
        await sleep(systemClock, TICK_MS, signal)
    }
    await Promise.all([...this.#feeds].map(tellOne))
  }

  holdAnswers(isHeld: boolean): void {
    this.#gate.hold(isHeld)
  }

  /** Gives the replicas the mark from which the target of a move goes on, behind the last writes of the guest, which has stopped. */
  handOver(digest: string): void {
    this.comparison.handOver(this.#tap?.signal)
    this.#isHandingOver = true
    // Only the target's QEMU gets that bitmap, which takes a millisecond for each disk. If the move fails, a mark with a bitmap follows.
    this.#hasWritten = true
    this.#tellMark(digest)
  }

  /** Lets the guest's writes go on without the replicas, so that QEMU can end. Nothing passes the gate any more. */
  shut(): void {
    this.#isShut = true
    this.#gate.shut()
    this.#changed.notify()
  }

  /** @param leftAs - The digest of the move after which the guest has stayed stopped. */
  async close(leftAs?: string): Promise<void> {
    this.shut()
    if (!this.#isHandingOver && !this.#parts.qemu.isAlive) for (const { seal } of this.#feeds.values()) seal()
    await this.#flush([...this.#feeds.values()].map(({ feed }) => feed))
    this.#closing.abort(this.#error('it no longer runs on this node'))
    this.#gate.close(this.#closing.signal.reason)
    // Best effort: without the mark, this copy catches up by a comparison.
    await (leftAs === undefined ? this.#stores.idle() : this.#store(leftAs).catch(() => undefined))
  }

  /**
   * Resolves at once while QEMU lives, and otherwise when the machine's end is known. A replica whose link fails is dropped, so without
   * this wait the end would cost the copies that boot the machine again.
   */
  async probe(): Promise<void> {
    const isAlive = await this.#parts.qemu.qmp.status().then(
      () => !this.#isShut,
      () => false,
    )
    if (!isAlive) await this.finished
  }

  #caughtUp(signal?: AbortSignal): Promise<boolean> {
    const areCaughtUp = (): boolean => [...this.#required.keys()].every((name) => this.#feeds.get(name)?.feed.isStarted === true)
    return this.#changed.until(() => this.#isShut || areCaughtUp(), systemClock, CATCH_UP_MS, signal).then(areCaughtUp)
  }

  async #flush(feeds: readonly ReplicaFeed[]): Promise<void> {
    const isBehind = (): boolean =>
      [...this.#feeds.values()].some(({ feed }) => feeds.includes(feed) && feed.isStarted && feed.unsyncedBytes > 0)
    for (const feed of feeds) feed.hurry()
    await this.#changed.until(() => !isBehind(), systemClock, LAST_WRITES_MS)
  }

  get #epoch(): number {
    return this.#lead?.epoch ?? 0
  }

  /**
   * Writes the record of this node's copy. Its position is ahead of each replica's, since a replica that is level could be taken for a copy
   * with all answers.
   *
   * @param onDrawn - Called when the index is assigned, before any disk has it.
   */
  #store(mark?: string, onDrawn?: () => void): Promise<void> {
    return this.#stores.run(async () => {
      if (this.#isAbandoned) throw this.#error('its disks are damaged')
      const index = ++this.#index
      onDrawn?.()
      await writeCopyRecord(this.#parts.files, { id: this.id, settings: this.settings, position: { term: this.#epoch, index }, mark })
      this.#storedIndex = index
    })
  }

  /**
   * Lets the record of this node's copy follow the guest, so that an older snapshot of the copy can be told. A snapshot with this record
   * may lack writes that the guest has yet to sync, so the replicas get a change that puts them ahead before the next frame goes out.
   */
  #storeProgress(): void {
    const hasChanged = this.#tap === undefined ? this.#index > this.#storedIndex : this.#hasWritten
    const putReplicasAhead = (): void => void (this.#mark !== '' && this.#push({ kind: 'mark', mark: this.#mark }))
    // Best effort: the disk may be full, and the next tick tries again.
    if (hasChanged) this.#store(undefined, putReplicasAhead).catch(() => undefined)
  }

  /** Returns the tap, through which QEMU copies the writes from the first replica on. If it fails, all replicas catch up again. */
  #tapped(): Tap {
    if (this.#tap !== undefined && !this.#tap.signal.aborted) return this.#tap
    this.comparison.forgetChecksums()
    this.#tap = startTap(this.#parts, {
      previous: this.#tap,
      isAfterMove: this.hasArrived && this.#tap === undefined,
      closing: this.#closing.signal,
      onWrite: (write, signal) => this.#onWrite(write, signal),
      setMark: () => this.#setMark(),
    })
    return this.#tap
  }

  #onWrite(write: DiskWrite, signal: AbortSignal): Promise<void> | undefined {
    this.#hasWritten = true
    this.comparison.recordWrite(write)
    this.#push({ kind: 'write', ...write })
    const isFull = (): boolean => this.#gate.isOpen && this.#unsyncedBytes() > WINDOW_BYTES
    const wait = async (): Promise<void> => {
      while (isFull()) await unlessAborted(signal, this.#changed.wait())
    }
    return isFull() ? wait() : undefined
  }

  #push(change: Change): void {
    const index = ++this.#index
    if (this.#feeds.size === 0) return
    const queued = { index, bytes: encodeChange(change), ...(change.kind === 'mark' && { mark: change.mark }) }
    for (const { feed, tap } of this.#feeds.values()) if (!tap.aborted) feed.push(queued)
  }

  #catchUpParts(name: string, { feed, token }: Link, content: DiskContent | undefined, signal: AbortSignal): Omit<SentParts, 'position'> {
    return {
      ...this.#parts,
      signal,
      token,
      theirMark: content?.checkpointDigest,
      admit: (isCompared) => this.comparison.requireTrusted({ name, isCompared, isWhole: content !== undefined }),
      askHashes: async (question) => v.parse(BlockHashesSchema, await this.#ask(name, { token, ...question }, signal)),
      drain: () => {
        this.#changed.notify()
        return feed.drain()
      },
      mark: () => this.#mark,
    }
  }

  #ask(name: string, question: object, signal: AbortSignal): Promise<unknown> {
    return this.#lead?.ask(name, question, signal) ?? Promise.reject(this.#error('it has not begun'))
  }

  async #reach(names: readonly string[], signal: AbortSignal): Promise<void> {
    const index = this.#index
    const links = names.flatMap((name) => this.#feeds.get(name) ?? [])
    for (const { feed } of links) feed.hurry()
    while (links.some(({ ending, feed }) => !ending.signal.aborted && feed.syncedIndex < index))
      await unlessAborted(signal, this.#changed.wait())
  }

  #tick(ticks: number): void {
    for (const { feed } of this.#feeds.values()) if (feed.unsyncedBytes > 0) feed.hurry()
    // A move builds on the bitmaps that there were when it began.
    if (this.#parts.isMoving()) return
    this.#isHandingOver = false
    if (ticks % MARK_TICKS !== 0 || !this.#gate.isOpen || this.isThrottling) return
    this.#storeProgress()
    if (!this.#hasWritten) return
    // Best effort: an older mark only makes a replica fetch more.
    this.#setMark()
      .then(() => this.#pruneMarks())
      .catch(() => undefined)
  }

  async #setMark(): Promise<void> {
    const mark = newMark()
    this.#hasWritten = false
    await addBitmap(this.#parts.qemu.qmp, this.#definition, mark)
    this.#tellMark(mark)
  }

  #tellMark(mark: string): void {
    this.#mark = mark
    this.#push({ kind: 'mark', mark })
  }

  async #pruneMarks(): Promise<void> {
    if ([...this.#feeds.values()].some(({ feed }) => !feed.isStarted)) return
    await this.#marks.prune(this.#parts.qemu.qmp, this.#definition)
  }

  #unsyncedBytes(): number {
    return Math.max(0, ...[...this.#feeds.values()].map(({ feed }) => feed.unsyncedBytes))
  }

  #error(reason: string): DwcpError {
    return new DwcpError('ERR_MIGRATION_CANCELLED', `${this.id} is not copied to a replica: ${reason}`)
  }
}
