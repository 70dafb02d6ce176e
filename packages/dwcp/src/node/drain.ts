import { setMaxListeners } from 'node:events'
import { callListener, LinkedAbort, messageOf, reportThrown, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { type DoorStatus, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { MigrationProgress } from '@dwcp/migration'
import type { FleetView } from '../fleet/fleet-view.js'
import type { SnapshotCustody } from '../machines/snapshot-custody.js'
import { statusInWords } from '../workloads/workload-status.js'
import { type ComparisonParts, compareUnlessPrepared } from './compare-before-move.js'
import type { DrainOptions, DrainProgress, DrainReport } from './drain-types.js'
import type { Mover } from './mover.js'
import type { NodeContext, Runtime } from './runtime.js'
import type { Scheduler } from './scheduler.js'

interface DrainParts
  extends ComparisonParts,
    Pick<NodeContext, 'closing' | 'logger' | 'room' | 'rules'>,
    Pick<Runtime, 'migrator' | 'ownership' | 'table'> {
  readonly scheduler: Pick<Scheduler, 'replicaCandidates'>
  readonly mover: Pick<Mover, 'moveAway' | 'prepare'>
  readonly view: Pick<FleetView, 'warnings'>
  readonly snapshots: Pick<SnapshotCustody, 'drain'>
  readonly doors: () => readonly DoorStatus[]
}

type Preparation = { readonly [List in 'prepared' | 'unprepared']: NonNullable<DrainReport[List]>[number][] }

/** The most migrations at a time. More would only share the link, and all be unfinished at a timeout. */
const MAX_MOVING = 4
/** To how many nodes a migration of one workload may fail. */
const MAX_TARGETS = 3
const POLL_MS = 20
/** How long a list of the members that could keep a copy is used. Making one goes through all nodes and workloads. */
const CANDIDATES_MS = 1000
/** How long an owner gets to replace a copy that it has dropped first. */
const REPLACE_MS = 10_000
/** How long a replica gets to take over from disks that have turned out to be bad. */
const TAKE_OVER_MS = 30_000
/** The share of its time that a node which is about to close spends on comparing copies. The moves need the rest. */
const COMPARISON_RATIO = 1 / 3

/** Moves the workloads of a node that accepts no new ones, and then the copies that it keeps for others. */
export class Drain {
  readonly #parts: DrainParts
  readonly #options: DrainOptions
  readonly #seen = new Set<WorkloadId>()
  readonly #moving = new Map<WorkloadId, DrainProgress['moving'][number]>()
  readonly #moved: DrainReport['moved'][number][] = []
  readonly #stayed: DrainReport['stayed'][number][] = []
  /** The machines that have left while they ran, and those of them that have come back by a failover. */
  readonly #guests = new Set<WorkloadId>()
  readonly #rebooted = new Set<WorkloadId>()
  /** The results so far, if this drain only prepares the moves. */
  #preparation: Preparation | undefined
  readonly #candidates = new Map<WorkloadId, { readonly atMs: number; readonly nodes: readonly NodeId[] }>()
  /** When a node that is about to close stops comparing copies. */
  #compareUntilMs = Number.POSITIVE_INFINITY

  constructor(parts: DrainParts, options: DrainOptions) {
    this.#parts = parts
    this.#options = options
  }

  async run(): Promise<DrainReport> {
    const { clock, closing } = this.#parts
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = this.#options
    using ending = this.#limit('did not move')
    this.#compareUntilMs = clock.monotonicMs() + COMPARISON_RATIO * timeoutMs
    await this.#parts.disks.local.readAll()
    const counts = this.#countCopies()
    await this.#moveAll(ending.signal)
    // A copy may become a workload meanwhile, by a take-over, and its move leaves a copy again.
    for (let moved = -1; moved < this.#moved.length;) {
      await this.#moveCopies(ending.signal)
      this.#forgetReturned()
      moved = this.#moved.length
      await this.#moveAll(ending.signal)
    }
    const degraded = await this.#findDegraded(counts, ending.signal)
    // A node that is about to close waits for no snapshots. They follow when it is back.
    const snapshots = this.#isClosing ? [] : await this.#parts.snapshots.drain(this.#moved, ending.signal)
    for (const each of [signal, closing]) each?.throwIfAborted()
    this.#notify()
    return { ...this.#report(), ...(degraded.length > 0 && { degraded }), ...(snapshots.length > 0 && { snapshots }) }
  }

  /** Prepares the moves of the running machines. The node stays open, since the control loop would empty one that is draining. */
  async prepare(): Promise<DrainReport> {
    const { closing, mover, table } = this.#parts
    const done: Preparation = { prepared: [], unprepared: [] }
    this.#preparation = done
    using ending = this.#limit('was not ready')
    const { signal } = ending
    const choice = { toUntrusted: this.#options.toUntrusted === true }
    const machines = this.#here().filter((id) => table.find(id)?.standBy !== undefined)
    await this.#forEachInParallel(machines, async (workload) => {
      try {
        signal.throwIfAborted()
        const onProgress = this.#follower(workload, () => this.#parts.standbys.status(workload)?.to)
        const { standby } = await mover.prepare(workload, undefined, { signal, onProgress }, choice)
        if (standby) done.prepared.push({ workload, standby })
      } catch (error) {
        done.unprepared.push({ workload, reason: this.#whyStays(error) })
      }
      this.#moving.delete(workload)
      this.#notify()
    })
    for (const each of [this.#options.signal, closing]) each?.throwIfAborted()
    return this.#report()
  }

  #limit(what: string): LinkedAbort {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = this.#options
    const ending = new LinkedAbort(signal, this.#parts.closing)
    setMaxListeners(0, ending.signal)
    if (timeoutMs < 2 ** 31) ending.abortAfter(this.#parts.clock, timeoutMs, () => new Error(`it ${what} within ${timeoutMs} ms`))
    return ending
  }

  async #forEachInParallel(workloads: readonly WorkloadId[], step: (workload: WorkloadId) => Promise<void>): Promise<void> {
    const waiting = [...workloads]
    for (const id of waiting) this.#seen.add(id)
    const work = async (): Promise<void> => {
      for (let id = waiting.shift(); id !== undefined; id = waiting.shift()) await step(id)
    }
    this.#notify()
    await Promise.all(Array.from({ length: MAX_MOVING }, work))
  }

  #follower(workload: WorkloadId, destination: () => NodeId | undefined): (progress: MigrationProgress) => void {
    return ({ phase, ackedBytes }) => {
      const to = destination()
      if (to !== undefined) this.#moving.set(workload, { workload, to, phase, ackedBytes })
      this.#notify()
    }
  }

  get #isClosing(): boolean {
    return this.#options.only !== undefined || this.#options.shutdownTimeoutMs !== undefined
  }

  async #moveAll(signal: AbortSignal): Promise<void> {
    const { clock, room } = this.#parts
    if (this.#options.only === 'copies') return
    // Repeats until all workloads have come that were admitted before the drain began.
    for (;;) {
      const waiting = this.#here().filter((id) => !this.#seen.has(id))
      if (waiting.length > 0) await this.#forEachInParallel(waiting, (id) => this.#move(id, signal))
      else if (signal.aborted || !room.reserved().some((id) => this.#isComing(id))) return
      else await sleepUntilAborted(clock, POLL_MS, signal)
    }
  }

  /** A workload comes back if its new host fails, or finds its disks bad. It has to be moved once more. */
  #forgetReturned(): void {
    const { options, ownership } = this.#parts
    for (const move of this.#moved.splice(0)) {
      const { ended, keepers, owner } = ownership.known(move.workload) ?? {}
      const isBack = ended === undefined && keepers !== undefined && owner === options.id
      if (isBack) this.#seen.delete(move.workload)
      else this.#moved.push(move)
      if (isBack && this.#guests.has(move.workload)) this.#rebooted.add(move.workload)
    }
  }

  #whyStays(error: unknown): string {
    const refusing = isDwcpError(error, 'ERR_CORE_NO_ROOM') ? Object.keys(Object(error.details['refused'])) : []
    return refusing.length === 1 && refusing[0] === this.#parts.options.id ? 'the fleet has no other node' : messageOf(error)
  }

  async #move(workload: WorkloadId, signal: AbortSignal): Promise<void> {
    const { durable, migrator, table } = this.#parts
    try {
      await unlessAborted(signal, Promise.all([migrator.settled(workload), durable.current?.busy(workload)]))
      await this.#parts.disks.local.read(workload)
      await this.#compare(workload, signal)
      if (table.find(workload)?.detach !== undefined) this.#guests.add(workload)
      if (this.#isMovable(workload)) this.#moved.push(await this.#migrate(workload, signal))
      else if (table.isDurable(workload))
        throw new Error(table.status(workload).reason ?? `it ${statusInWords(table.status(workload).status)}`)
      else this.#seen.delete(workload)
    } catch (error) {
      if (this.#here().includes(workload))
        this.#stayed.push({ workload, isDurable: table.isDurable(workload), reason: this.#whyStays(error) })
      else {
        this.#seen.delete(workload)
        this.#parts.logger.warn({ workload, error }, 'a workload is no longer on this node, but its migration was not confirmed')
      }
    }
    this.#moving.delete(workload)
    this.#notify()
  }

  /** The guest must not go on from a replica that is corrupt. A shutdown does not wait for the end of that, nor fail by it. */
  async #compare(workload: WorkloadId, signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts
    using limit = new LinkedAbort(signal)
    const leftMs = Math.max(0, this.#compareUntilMs - clock.monotonicMs())
    if (this.#isClosing && leftMs < 2 ** 31) limit.abortAfter(clock, leftMs, () => new Error('the shutdown leaves no time'))
    try {
      await compareUnlessPrepared(this.#parts, workload, limit.signal)
    } catch (error) {
      const isBad = isDwcpError(error) && error.details['reason'] === 'bad'
      const untilMs = clock.monotonicMs() + (isBad ? TAKE_OVER_MS : 0)
      while (!signal.aborted && clock.monotonicMs() < untilMs && this.#here().includes(workload))
        await sleepUntilAborted(clock, POLL_MS, signal)
      if (!this.#isClosing && (!isBad || this.#here().includes(workload))) throw error
    }
  }

  async #migrate(workload: WorkloadId, signal: AbortSignal): Promise<DrainReport['moved'][number]> {
    const { migrator, mover } = this.#parts
    const onProgress = this.#follower(workload, () => migrator.destination(workload))
    const failed = new Map<NodeId, string>()
    // Repeats until it has moved, or MAX_TARGETS nodes have failed.
    for (;;) {
      try {
        // A longer pause is better than staying on a node that is about to stop.
        const { to, pausedMs, throttled, isOff } = await mover.moveAway(
          workload,
          { exceedDowntime: true, signal, onProgress },
          { failed, skipsComparison: true, toUntrusted: this.#options.toUntrusted === true },
        )
        return { workload, to, pausedMs, ...(throttled && { throttled }), ...(isOff && { isOff }) }
      } catch (error) {
        const to = this.#moving.get(workload)?.to
        if (signal.aborted || to === undefined || failed.has(to) || !this.#isMovable(workload) || isDwcpError(error, 'ERR_CORE_NO_ROOM'))
          throw error
        if (failed.set(to, messageOf(error)).size === MAX_TARGETS) throw error
      }
    }
  }

  /** Waits while there is a copy here that another member could keep, and an owner to move it. */
  async #moveCopies(signal: AbortSignal): Promise<void> {
    const { clock, durable, ownership } = this.#parts
    const canMove = (workload: WorkloadId): boolean => {
      const owner = ownership.known(workload)?.owner ?? ''
      return this.#candidatesFor(workload).includes(owner) && this.#isReplaceable(workload) && !this.#isDisputed(workload, owner)
    }
    if (signal.aborted || !this.#copies().some(canMove)) return
    // This only asks the owners. It is not awaited, since one of them may be gone.
    using asking = new LinkedAbort(signal)
    durable.current?.keepers?.drain(asking.signal, (workload) => this.#isReplaceable(workload)).catch(() => undefined)
    while (!signal.aborted && this.#copies().some(canMove)) await sleepUntilAborted(clock, POLL_MS, signal)
    asking.abort()
  }

  /** An owner whose copies differ gives none up, until an operator has decided. */
  #isDisputed(workload: WorkloadId, owner: NodeId): boolean {
    return this.#parts.view.warnings().some((one) => one.kind === 'copy' && one.workload === workload && one.node === owner)
  }

  #isReplaceable(workload: WorkloadId): boolean {
    const { keepers = [] } = this.#parts.ownership.known(workload) ?? {}
    return keepers.length > this.#wanted(workload) || this.#candidatesFor(workload).some((node) => !keepers.includes(node))
  }

  #wanted(workload: WorkloadId): number {
    return 1 + (this.#parts.durable.current?.loaded.replicasOf(workload) ?? 0)
  }

  #candidatesFor(workload: WorkloadId): readonly NodeId[] {
    const atMs = this.#parts.clock.monotonicMs()
    const known = this.#candidates.get(workload)
    if (known !== undefined && atMs - known.atMs < CANDIDATES_MS) return known.nodes
    const nodes = this.#parts.scheduler.replicaCandidates(workload)
    this.#candidates.set(workload, { atMs, nodes })
    return nodes
  }

  /** How many copies each workload with one on this disk must still have after the drain. */
  #countCopies(): ReadonlyMap<WorkloadId, number> {
    const { options, ownership } = this.#parts
    const kept = ownership.allKnown().filter(({ ended, keepers }) => ended === undefined && keepers?.includes(options.id))
    return new Map(kept.map(({ keepers = [], workload }) => [workload, Math.min(keepers.length, this.#wanted(workload))]))
  }

  /** An owner drops a copy all the same if the member that was to take it fails. A node that is about to close does not wait for that. */
  async #findDegraded(counts: ReadonlyMap<WorkloadId, number>, signal: AbortSignal): Promise<readonly WorkloadId[]> {
    const { clock, options, ownership } = this.#parts
    const find = (): readonly WorkloadId[] =>
      [...counts].flatMap(([workload, count]) => {
        const { ended, keepers } = ownership.known(workload) ?? {}
        return ended === undefined && keepers?.includes(options.id) === false && keepers.length < count ? [workload] : []
      })
    const untilMs = clock.monotonicMs() + (this.#options.only === undefined ? REPLACE_MS : 0)
    while (!signal.aborted && clock.monotonicMs() < untilMs && find().some((one) => this.#isReplaceable(one)))
      await sleepUntilAborted(clock, POLL_MS, signal)
    return find()
  }

  /** Durable workloads come first. */
  #here(): readonly WorkloadId[] {
    const { ownership, table } = this.#parts
    const durable = ownership.allKnown().flatMap(({ workload }) => (table.isDurable(workload) ? [workload] : []))
    return this.#options.only === 'durable' ? durable : [...new Set([...durable, ...table.names(), ...this.#off()])]
  }

  /** The workloads that are off, and whose newest disks are here. */
  #off(): readonly WorkloadId[] {
    const { disks, options } = this.#parts
    return disks.off().flatMap(({ id, node }) => (node === options.id ? [id] : []))
  }

  #isMovable(workload: WorkloadId): boolean {
    const { table } = this.#parts
    return table.find(workload) !== undefined || (!table.isDurable(workload) && this.#off().includes(workload))
  }

  #isComing(id: WorkloadId): boolean {
    if (this.#seen.has(id) || this.#parts.table.find(id)) return false
    return this.#options.only === undefined || this.#parts.durable.current?.busy(id) !== undefined
  }

  #copies(): readonly WorkloadId[] {
    const { options, ownership } = this.#parts
    const kept = ownership
      .allKnown()
      .filter(({ ended, keepers, owner }) => ended === undefined && owner !== options.id && keepers?.includes(options.id))
    return kept.map(({ workload }) => workload)
  }

  /** The machines that are off, and that could start only from their copy on this disk. */
  #lastCopies(): readonly WorkloadId[] {
    const { disks, options } = this.#parts
    return disks.off().flatMap(({ copies, id, node }) => (node !== options.id && copies?.keepers.join() === options.id ? [id] : []))
  }

  #report(): DrainReport {
    if (this.#preparation) return { moved: [], stayed: [], copies: this.#copies(), ...structuredClone(this.#preparation) }
    const doors = this.#parts.doors().filter(({ connections }) => connections > 0)
    const copies = [...this.#copies(), ...this.#lastCopies()]
    const rebooted = this.#rebooted.size > 0 && { rebooted: [...this.#rebooted] }
    return { moved: [...this.#moved], stayed: [...this.#stayed], copies, ...rebooted, ...(doors.length > 0 && { doors }) }
  }

  #notify(): void {
    callListener(
      () => this.#options.onProgress?.({ ...this.#report(), total: this.#seen.size, moving: [...this.#moving.values()] }),
      (error) => reportThrown(this.#parts.logger, { error }, 'a progress callback threw'),
    )
  }
}
