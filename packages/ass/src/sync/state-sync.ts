import { randomInt } from 'node:crypto'
import { checkNumber, disposable, LinkedAbort, messageOf, SerialQueue, SharedAbort, unlessAborted, withoutUndefined } from '@dwcp/base'
import {
  type Clock,
  DwcpError,
  type Logger,
  type MessageTransport,
  type NodeId,
  type Roster,
  type Signer,
  silentLogger,
  systemClock,
} from '@dwcp/interface'
import { ENDORSEMENT_DOMAIN } from '../batch/author.js'
import type { Replica } from '../replica/replica.js'
import { SyncChannel } from './sync-channel.js'
import { SyncCore } from './sync-core.js'
import type { Endorsement, SyncHost } from './sync-host.js'
import { SMALL_FLEET, SYNC_DEFAULTS, type SyncTuning } from './tuning.js'

export interface StateSyncOptions {
  readonly transport: MessageTransport
  readonly roster: Roster
  readonly fleet: string
  readonly region?: string | undefined
  readonly signer?: Signer | undefined
  readonly clock?: Clock | undefined
  readonly logger?: Logger | undefined
  /** Resolves once all that the replica holds at the call is on disk. Own batches are sent, and those of others confirmed, only then. */
  readonly persist: () => Promise<void>
  /** Whether to push the whole state, as v1 did. It is asked each time, so the answer may change. */
  readonly pushesEverything?: (() => boolean) | undefined
  readonly sharesWith?: ((peer: NodeId) => boolean | undefined) | undefined
  /** Whether a member lives, but this node cannot reach it. */
  readonly isUnreachable?: ((peer: NodeId) => boolean) | undefined
  /** Reports a peer that has sent what no honest one sends. Others cannot check that, so the peer is not excluded. */
  readonly onSuspicion?: ((peer: NodeId, reason: string) => void) | undefined
  readonly tuning?: Partial<SyncTuning> | undefined
}

interface WaitOptions {
  readonly signal?: AbortSignal | undefined
}

/** Once this share of the quota has become free to reclaim, a compaction does not wait for its turn. */
const DEAD_RATIO_WORTH_COMPACTING = 1 / 4
const DEAD_BYTES_WORTH_A_LARGE_CUT = 2 ** 16

/** Runs the core on a real transport, clock and disk, and signs the replica's writes. */
export class StateSync {
  readonly #replica: Replica
  readonly #options: StateSyncOptions
  readonly #tuning: SyncTuning
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #core: SyncCore
  readonly #channel: SyncChannel
  /** The timers and subscriptions that `close` ends. */
  readonly #resources = new Set<Disposable>()
  readonly #closed = new SharedAbort()
  readonly #signing = new SerialQueue()
  #members: unknown
  /** The members that have changed since the roster was last read. */
  readonly #changed = new Set<NodeId>()
  #queuedSeal: Promise<void> | undefined
  #sealTimer: Disposable | undefined
  #sealedAtMs = -Infinity
  #compacting: Promise<void> | undefined
  #needsRoom = false
  #roomTimer: Disposable | undefined
  /** What the last compaction could not free, such as marks against a node that is gone. */
  #keptDeadRatio = 0
  #closing: Promise<void> | undefined

  constructor(replica: Replica, options: StateSyncOptions) {
    const { transport, roster, fleet, region = '' } = options
    this.#replica = replica
    this.#options = options
    this.#tuning = { ...SYNC_DEFAULTS, ...withoutUndefined(options.tuning ?? {}) }
    this.#clock = options.clock ?? systemClock
    this.#logger = options.logger ?? silentLogger
    this.#core = new SyncCore(replica, this.#host(), { self: transport.self, fleet, region, tuning: this.#tuning })
    this.#channel = new SyncChannel(transport, this.#core)
    // Many members may change at once, and the roster is read only once for them.
    const subscription = roster.onChange((member) => {
      if (roster.member !== undefined) this.#changed.add(member.id)
      queueMicrotask(() => this.#readRoster())
    })
    const deletions = replica.onRecord(() => replica.deadRatio - this.#keptDeadRatio > DEAD_RATIO_WORTH_COMPACTING && this.makeRoom())
    this.#resources.add(this.#core).add(this.#channel).add(subscription).add(deletions)
    this.#readRoster()
    this.#repeat(
      () => this.#tuning.antiEntropyMs,
      () => this.#renewEndorsement(),
    )
    this.#repeat(
      () => this.#compactionIntervalMs(),
      async () => (this.#isWorthCompacting() ? this.#compact() : undefined),
    )
  }

  /** Call this after each local write. The writes are sealed, saved and sent soon after. */
  written(): void {
    this.#sealAfter(Math.max(0, this.#sealedAtMs + this.#tuning.sealMs - this.#clock.monotonicMs()))
  }

  /** Compacts now instead of at the next turn, but no more often than once in `retryMs`. */
  makeRoom(): void {
    this.#needsRoom = true
    if (this.#roomTimer === undefined) this.#makeRoomAfter(0)
  }

  /**
   * Resolves once all earlier writes of this node are on its disk and on those of `copies` other members. If fewer members are not gone
   * and can be reached, it waits for all of those, so a node that is alone waits only for its disk.
   * @returns how many other members have confirmed.
   */
  async flush({ copies = 2, signal }: WaitOptions & { readonly copies?: number | undefined } = {}): Promise<number> {
    checkNumber('copies', copies, { min: 0, max: Infinity })
    this.#closed.signal.throwIfAborted()
    await unlessAborted(signal, this.#seal())
    return this.#wait<number>(signal, (done) => this.#core.confirm(copies, done, this.#options.isUnreachable))
  }

  /** Resolves once this node has every batch that the peers had at the call. It waits for unreachable peers until `signal` aborts. */
  catchUp(peers: readonly NodeId[], { signal }: WaitOptions = {}): Promise<void> {
    return this.#wait<void>(signal, (done) => this.#core.catchUp(peers, () => done()))
  }

  /** Sets the report of at most 512 bytes that the members of this node's region get with each round. It keeps `bytes`. */
  setHeartbeat(bytes: Uint8Array): void {
    this.#core.heartbeats.set(bytes)
  }

  heartbeats(): ReadonlyMap<NodeId, Uint8Array> {
    return this.#core.heartbeats.latest()
  }

  /** Seals, saves and sends the last writes, and rejects if they cannot be saved. Calls that still wait reject with ERR_ASS_CLOSED. */
  close(): Promise<void> {
    this.#closing ??= this.#seal().finally(() => {
      this.#closed.abort(new DwcpError('ERR_ASS_CLOSED', 'The state is closed'))
      for (const resource of this.#resources) resource[Symbol.dispose]()
    })
    return this.#closing
  }

  #host(): SyncHost {
    const { persist, onSuspicion, pushesEverything = () => false } = this.#options
    const unlessClosed = <Value>(promise: Promise<Value>, then: (value: Value) => void): void =>
      void promise
        .then((value) => (this.#closed.signal.aborted ? undefined : then(value)))
        .catch((error: unknown) => this.#logger.warn({ error: messageOf(error) }, 'The state of a peer cannot be stored'))
    return {
      random: { uint32: () => randomInt(2 ** 32) },
      monotonicMs: () => this.#clock.monotonicMs(),
      after: (delayMs, run) => this.#after(delayMs, run),
      send: (peer, bytes) =>
        void this.#channel
          .send(peer, bytes)
          .catch((error: unknown) => this.#logger.debug({ peer, error: messageOf(error) }, 'State was not sent')),
      save: (onSaved) => unlessClosed(persist(), onSaved),
      verify: (items, done) =>
        unlessClosed(
          this.#verify(items).catch(() => []),
          done,
        ),
      suspect: (peer, reason) => onSuspicion?.(peer, reason),
      pushesEverything,
      sharesWith: this.#options.sharesWith ?? (() => true),
      neighbours: () => this.#options.roster.neighbours?.(),
    }
  }

  async #verify(items: readonly Endorsement[]): Promise<boolean[]> {
    const { signer } = this.#options
    const results = [...((await signer?.verify(items)) ?? [])]
    for (const [at, item] of items.entries()) results[at] ||= item.acceptsFormerKey && (await signer?.verifyFormer?.(item)) === true
    return results
  }

  #readRoster(): void {
    const { roster } = this.#options
    const changed = [...this.#changed]
    this.#changed.clear()
    if (this.#closed.signal.aborted) return
    if (roster.member === undefined || this.#members === undefined) this.#readAllMembers()
    else if (changed.length > 0)
      this.#core.changeMembers(
        changed.flatMap((id) => roster.member?.(id) ?? []),
        changed.filter((id) => roster.member?.(id) === undefined),
      )
  }

  #readAllMembers(): void {
    const members = this.#options.roster.members()
    if (members === this.#members) return
    this.#members = members
    this.#core.setMembers(members)
  }

  #after(delayMs: number, run: () => void): Disposable {
    if (this.#closed.signal.aborted) return disposable(() => undefined)
    const timer = this.#clock.after(delayMs, () => {
      this.#resources.delete(timer)
      run()
    })
    this.#resources.add(timer)
    return disposable(() => {
      this.#resources.delete(timer)
      timer[Symbol.dispose]()
    })
  }

  #repeat(intervalMs: () => number, task: () => Promise<void>): void {
    this.#after(intervalMs(), () => {
      void task()
        .catch(this.#postponed)
        .then(() => this.#repeat(intervalMs, task))
    })
  }

  async #wait<Result>(signal: AbortSignal | undefined, start: (done: (result: Result) => void) => Disposable): Promise<Result> {
    using abort = new LinkedAbort(signal, this.#closed.signal)
    abort.signal.throwIfAborted()
    this.#readRoster()
    const result = Promise.withResolvers<Result>()
    using _wait = start(result.resolve)
    return await unlessAborted(abort.signal, result.promise)
  }

  #sealAfter(delayMs: number): void {
    if (this.#sealTimer !== undefined) return
    this.#sealTimer = this.#after(delayMs, () => {
      this.#sealTimer = undefined
      this.#seal().catch((error: unknown) => this.#logger.warn({ error: messageOf(error) }, 'Writes to the state cannot be saved yet'))
    })
  }

  /** All callers that arrive while the disk is busy share the next batch. */
  #seal(): Promise<void> {
    this.#queuedSeal ??= this.#signing.run(() => {
      this.#queuedSeal = undefined
      this.#sealedAtMs = this.#clock.monotonicMs()
      return this.#publish(this.#replica.hasPending, () => this.#replica.seal())
    })
    return this.#queuedSeal
  }

  async #publish(needsKey: boolean, sign: () => unknown): Promise<void> {
    const { signer, persist } = this.#options
    this.#closed.signal.throwIfAborted()
    try {
      const message = needsKey ? this.#replica.unendorsed() : undefined
      if (message !== undefined && signer !== undefined)
        this.#replica.endorse(await signer.sign(ENDORSEMENT_DOMAIN, message, { isLasting: true }))
      const release = this.#core.stage(sign)
      await persist()
      release()
    } catch (error) {
      this.#sealAfter(this.#tuning.retryMs)
      throw error
    }
  }

  /** After the node's key was replaced, others cannot verify its earlier endorsements, so it signs its data anew. */
  async #renewEndorsement(): Promise<void> {
    const { signer, transport } = this.#options
    const endorsements = this.#replica.endorsements()
    const [first] = endorsements
    if (signer === undefined || first === undefined || (await signer.verify(endorsements)).every(Boolean)) return
    // A node that was revoked would gain nothing by it.
    const signature = await signer.sign(first.domain, first.message, { isLasting: true })
    const [canSign] = await signer.verify([{ ...first, signer: transport.self, signature }])
    if (canSign !== true) return
    await this.#signing.run(() => {
      this.#replica.renew()
      return this.#publish(true, () => this.#replica.compact())
    })
  }

  /** A stable cut takes an exchange with every member, so large fleets make one less often. */
  #compactionIntervalMs(): number {
    return Math.max(this.#tuning.compactMs, this.#options.roster.members().length * this.#tuning.antiEntropyMs)
  }

  /** Each member removes its own marks, so if all did that for a few bytes, each would connect to every other. */
  #isWorthCompacting(): boolean {
    return this.#options.roster.members().length <= SMALL_FLEET || this.#replica.deadBytes >= DEAD_BYTES_WORTH_A_LARGE_CUT
  }

  readonly #postponed = (error: unknown): void => this.#logger.debug({ error: messageOf(error) }, 'A checkpoint of the state is postponed')

  #makeRoomAfter(delayMs: number): void {
    this.#roomTimer = this.#after(delayMs, () => {
      if (!this.#needsRoom) return void (this.#roomTimer = undefined)
      this.#needsRoom = false
      void this.#compact()
        .catch(this.#postponed)
        .then(() => this.#makeRoomAfter(this.#tuning.retryMs))
    })
  }

  #compact(): Promise<void> {
    this.#compacting ??= this.#cutAndCompact().finally(() => {
      this.#compacting = undefined
    })
    return this.#compacting
  }

  async #cutAndCompact(): Promise<void> {
    const deadRatio = this.#replica.deadRatio
    this.#keptDeadRatio = deadRatio
    const cut = this.#replica.cut()
    if (cut === undefined) return
    await this.#seal()
    await this.#wait<void>(undefined, (done) => this.#core.stabilize(() => done()))
    const compact = (): void => {
      const before = this.#replica.deadRatio
      this.#replica.compact(cut)
      this.#keptDeadRatio = Math.max(0, deadRatio - (before - this.#replica.deadRatio))
    }
    await this.#signing.run(() => this.#publish(true, compact))
  }
}
