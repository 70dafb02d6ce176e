import { disposable, messageOf, unlessAborted, unlessLate, untilAnswered, withoutUndefined } from '@dwcp/base'
import {
  type Address,
  type Clock,
  type DriverCapabilities,
  decodeEnding,
  encodeEnding,
  type Grant,
  type HostedEnd,
  type HostedWorkload,
  isDwcpError,
  type Logger,
  type NodeId,
  type OwnershipLedger,
  type WorkloadId,
} from '@dwcp/interface/internal'
import type { MigrationPhase } from '@dwcp/migration'
import { RETRY_MS } from '../limits.js'
import { reasonFor } from './end-reason.js'
import { type Answering, answeringOf } from './held-calls.js'
import { OwnedPrograms } from './owned-programs.js'
import type { WorkloadLocation } from './whereabouts.js'
import { deriveStatus, type WorkloadActivity, type WorkloadStatus } from './workload-status.js'

/** The durable workloads of this node, which the table answers for. It never stops them, and records no end of theirs. */
export interface DurableSide {
  /** The grant of a durable workload that this node owns, whether it is loaded or not. */
  owned(id: WorkloadId): Grant | undefined
  review(id: WorkloadId): void
  end(id: WorkloadId, reason: string): Promise<void>
  readonly keepers: { status(id: WorkloadId): Pick<Grant, 'keepers'> | undefined; resign(id: WorkloadId): void } | undefined
  readonly loaded: {
    refusalOf(id: WorkloadId): unknown
    hosted(id: WorkloadId): HostedWorkload | undefined
    allHosted(): readonly HostedWorkload[]
    kindOf(id: WorkloadId): string | undefined
    require(id: WorkloadId): HostedWorkload
    describe(grant: Grant): Partial<Pick<WorkloadStatus, 'durable' | 'reason' | 'state'>>
    isCopyLost(id: WorkloadId): boolean
    releaseIfLost(id: WorkloadId): void
  }
}

interface Entry {
  readonly workload: HostedWorkload
  /** Ends the watch over the right to run it. */
  watch: AbortController
  /** Ends a workload that has finished. */
  expiry?: Disposable
  /** Whether closing has cut its migration short, which may have left it paused. */
  isCut?: boolean
  /** Set while somebody else is going to record its end. */
  isClaimed?: boolean
}

interface TableParts {
  readonly self: NodeId
  readonly ownership: OwnershipLedger
  readonly address: (node: NodeId) => Address | undefined
  /** The phase of a workload's migration to another node. */
  readonly phase: (workload: WorkloadId) => MigrationPhase | undefined
  readonly standby?: (workload: WorkloadId) => WorkloadStatus['standby']
  readonly isArriving: (workload: WorkloadId) => boolean
  readonly uid?: (grant: Grant) => string | undefined
  readonly kind: (workload: WorkloadId) => string | undefined
  readonly declaredStop: (kind: string | undefined) => DriverCapabilities['stop']
  readonly warnings?: (workload: WorkloadId) => readonly string[] | undefined
  /** Aborted when the node begins to close. */
  readonly closing: AbortSignal
  readonly onChange: (workload: WorkloadId) => void
  readonly clock: Clock
  readonly logger: Logger
}

/** How long a closing node waits until its group knows which workloads have ended with it. Otherwise the node's next process reports it. */
const CLOSE_TIMEOUT_MS = 2_000
/** How long a workload that has finished keeps its state, for clients that have missed its last answer. */
const FINISHED_MS = 60_000
const FINISHED = encodeEnding('finished', 'finished')
const NODE_CLOSED = encodeEnding('node-closed', 'ended with its node')

/** The workloads that run here, and what ownership knows of the others. */
export class WorkloadTable {
  readonly programs: OwnedPrograms
  readonly #parts: TableParts
  readonly #local = new Map<WorkloadId, Entry>()
  readonly #finished = new WeakSet<HostedWorkload>()
  /** Why workloads have ended whose migration had to be settled before that could be recorded. */
  readonly #unrecorded = new Map<WorkloadId, string>()
  /** The starts and stops that are under way. */
  readonly #working = new Set<Promise<unknown>>()
  readonly #marks = new Set<{ readonly id: WorkloadId; readonly activity: WorkloadActivity | 'rebooting' }>()
  readonly #closed = new AbortController()
  #durable: DurableSide | undefined

  constructor(parts: TableParts) {
    this.#parts = parts
    this.programs = new OwnedPrograms(parts.clock)
  }

  answerFor(durable: DurableSide): void {
    this.#durable = durable
  }

  /** Lets the status of a workload tell what is being done to it, until the result is disposed. The latest of several counts. */
  mark(id: WorkloadId, activity: WorkloadActivity | 'rebooting'): Disposable {
    const mark = { id, activity }
    // A start is news only when the workload is added.
    const tell = (): void => (activity === 'starting' ? undefined : this.#parts.onChange(id))
    this.#marks.add(mark)
    tell()
    return disposable(() => void (this.#marks.delete(mark) && tell()))
  }

  /** Starts the new workload that `make` makes. If that fails, its name is free again. */
  begin(make: () => Promise<HostedWorkload>): Promise<void> {
    return this.#track(this.#begin(make))
  }

  /** Lists a workload that runs here. One that has outlived an earlier process has no grant until `follow` learns its owner. */
  add(workload: HostedWorkload, grant?: Grant): void {
    const entry: Entry = { workload, watch: new AbortController() }
    this.#local.set(workload.id, entry)
    if (grant !== undefined) this.#watchGrant(entry, grant)
    void workload.finished.then((end) => this.#onEnd(entry, end))
    workload.onCondition?.(() => this.#parts.onChange(workload.id))
    this.changed(workload.id)
  }

  addDurable(workload: HostedWorkload): void {
    void workload.finished.then(({ kind }) => {
      if (kind !== 'finished') return
      this.#finished.add(workload)
      this.#parts.onChange(workload.id)
    })
    this.changed(workload.id)
  }

  /** Call this when a durable workload was upgraded, or is no longer loaded. */
  changed(id: WorkloadId): void {
    this.programs.update(id, this.find(id))
    this.#parts.onChange(id)
  }

  /** The workload, if it is in this node's memory. */
  find(id: WorkloadId): HostedWorkload | undefined {
    return this.#local.get(id)?.workload ?? this.#durable?.loaded.hosted(id)
  }

  /** As `find`. @throws why a durable workload of this node is not loaded */
  findLoaded(id: WorkloadId): HostedWorkload | undefined {
    return this.find(id) ?? (this.isDurable(id) ? this.#durable?.loaded.require(id) : undefined)
  }

  /** Whether the workload is here, loaded or not. */
  has(id: WorkloadId): boolean {
    return this.find(id) !== undefined || this.isDurable(id)
  }

  /** Whether it is a durable workload that this node owns. */
  isDurable(id: WorkloadId): boolean {
    return this.#durable?.owned(id) !== undefined
  }

  /** What `stop` does with a workload that is here. Undefined if it cannot be stopped, or is off. */
  stopOf(id: WorkloadId): DriverCapabilities['stop'] {
    const isDurable = this.isDurable(id)
    const declared = this.#parts.declaredStop((isDurable ? this.#durable?.loaded.kindOf(id) : undefined) ?? this.#parts.kind(id))
    if (declared === 'in-place') return isDurable ? declared : undefined
    const workload = this.find(id)
    return workload?.isOff ? undefined : (declared ?? (workload?.orders?.['power-button'] && 'power-off'))
  }

  /** Returns what answers the requests to a workload that is here, if only with the reason why it cannot. */
  answering(id: WorkloadId): Answering | undefined {
    const workload = this.find(id)
    if (workload !== undefined) return answeringOf(workload, this.#parts.kind)
    // No keeper will take over a workload whose only copy cannot be loaded, that is lost, or that waits for a keeper.
    const error = this.#durable?.loaded.refusalOf(id)
    const copies = error === undefined ? undefined : this.#durable?.owned(id)?.keepers?.length
    const isHopeless = isDwcpError(error, 'ERR_CORE_STORED_WORKLOAD') || this.#durable?.loaded.isCopyLost(id)
    const isStuck = copies === 1 || (copies !== undefined && isHopeless)
    return isStuck ? { request: () => Promise.reject(error) } : undefined
  }

  /** Call this at each phase of a migration, and without one when it is over. Ownership then knows its result. */
  follow(id: WorkloadId, phase: MigrationPhase | undefined): void {
    this.#durable?.loaded.releaseIfLost(id)
    if (phase === undefined) this.#settle(id)
    this.#parts.onChange(id)
    if (phase === undefined) this.#durable?.review(id)
  }

  /** Ends a workload that has finished and is not durable, so that its name is free. */
  async endIfFinished(id: WorkloadId): Promise<void> {
    const entry = this.#local.get(id)
    if (entry !== undefined && this.#finished.has(entry.workload) && this.#parts.phase(id) === undefined) await this.end(id, FINISHED)
  }

  /** Ends a workload. It is stopped first, since another one may take its name as soon as its end is known. */
  async end(id: WorkloadId, reason: string, failsOver = false): Promise<void> {
    const entry = this.#local.get(id)
    if (entry === undefined) return this.isDurable(id) ? this.#durable?.end(id, reason) : undefined
    using _stopping = this.mark(id, 'stopping')
    await this.#free(entry)
    // Without an end on record, its replicas go on as after a power cut.
    if (failsOver) this.#durable?.keepers?.resign(id)
    else await this.#recordEnd(id, reason)
  }

  /** Keeps a workload listed when it ends, so that the caller can `end` it with a reason of its own. Disposing of the result undoes that. */
  claimEnd(id: WorkloadId): Disposable {
    const entry = this.#local.get(id)
    if (entry !== undefined) entry.isClaimed = true
    return disposable(() => {
      if (entry === undefined) return
      entry.isClaimed = false
      void entry.workload.finished.then((end) => this.#onEnd(entry, end))
    })
  }

  location(id: WorkloadId): WorkloadLocation | undefined {
    const grant = this.#parts.ownership.known(id)
    if (grant === undefined || grant.ended !== undefined || grant.owner === this.#parts.self) return undefined
    const { epoch, owner } = grant
    return { owner, epoch, ...withoutUndefined({ address: this.#parts.address(owner) }) }
  }

  names(): readonly WorkloadId[] {
    return [...this.#local.keys(), ...(this.#durable?.loaded.allHosted() ?? []).map(({ id }) => id)]
  }

  status(id: WorkloadId): WorkloadStatus {
    const grant = this.#parts.ownership.known(id)
    if (grant === undefined) throw new RangeError(`nothing is known of ${id}`)
    return this.#describe(grant)
  }

  statuses(): readonly WorkloadStatus[] {
    return this.#parts.ownership.allKnown().map((grant) => this.#describe(grant))
  }

  /** Ends the workloads, except those that outlive the node. Call this when no migration is left. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#working)
    const here = [...this.#local.values()]
    const ending = here.filter(({ workload }) => workload.detach === undefined)
    const stopped = await Promise.allSettled(here.map((entry) => (ending.includes(entry) ? this.#free(entry) : this.#detach(entry))))
    const reasonOf = (workload: HostedWorkload): string => (this.#finished.has(workload) ? FINISHED : NODE_CLOSED)
    await unlessLate(
      this.#parts.clock,
      CLOSE_TIMEOUT_MS,
      Promise.all(ending.map(({ workload }) => this.#recordEndInBackground(workload.id, reasonOf(workload)))),
    )
    this.#closed.abort(new Error('the node is closed'))
    for (const each of stopped) if (each.status === 'rejected') throw each.reason
  }

  async #begin(make: () => Promise<HostedWorkload>): Promise<void> {
    const { closing, ownership } = this.#parts
    closing.throwIfAborted()
    const workload = await make()
    using _starting = this.mark(workload.id, 'starting')
    let creating: Promise<Grant> | undefined
    try {
      closing.throwIfAborted()
      creating = ownership.create(workload.id)
      const grant = await unlessAborted(closing, ownership.activate(await unlessAborted(closing, creating)))
      await workload.start(grant)
      closing.throwIfAborted()
      this.add(workload, grant)
    } catch (error) {
      await workload.close()
      const recordEnd = (): Promise<void> => this.#recordEndInBackground(workload.id, encodeEnding('not-started', messageOf(error)))
      const recorded = Promise.resolve(creating?.then(recordEnd, () => undefined))
      // Otherwise this is not awaited, since it may take long to reach a group.
      if (closing.aborted) await unlessLate(this.#parts.clock, CLOSE_TIMEOUT_MS, recorded)
      throw error
    }
  }

  async #onEnd(entry: Entry, end: HostedEnd): Promise<void> {
    const { clock, logger, onChange, ownership } = this.#parts
    const { id } = entry.workload
    if (this.#local.get(id) !== entry || entry.isClaimed) return
    const report = (error: unknown): void => logger.error({ workload: id, error }, 'a workload that has ended could not be freed')
    if (end.kind === 'finished') {
      const expire = (): void => {
        entry.expiry = clock.after(FINISHED_MS, expire)
        this.endIfFinished(id).catch(report)
      }
      this.#finished.add(entry.workload)
      entry.expiry = clock.after(FINISHED_MS, expire)
      return onChange(id)
    }
    // The end of a copy that has not begun to run here is not the end of the workload, which its source may take back.
    const { active = false, keepers } = ownership.known(id) ?? {}
    const isFinal = active && (keepers ? end.kind === 'exited' : end.kind !== 'moved')
    using _stopping = isFinal ? this.mark(id, 'stopping') : undefined
    await this.#free(entry).catch(report)
    if (isFinal) await this.#recordEndInBackground(id, reasonFor(end))
    else onChange(id)
  }

  #settle(id: WorkloadId): void {
    const { closing, ownership } = this.#parts
    const entry = this.#local.get(id)
    const reason = this.#unrecorded.get(id)
    const grant = ownership.known(id)
    this.#unrecorded.delete(id)
    if (reason !== undefined) void this.#recordEndInBackground(id, reason).then(() => this.#parts.onChange(id))
    if (entry === undefined) return
    if (closing.aborted && entry.workload.detach !== undefined) {
      // The copy may be the only one, whatever the record says. The next process settles that.
      entry.watch.abort()
      entry.isCut = true
    } else if (grant !== undefined && this.#isOwn(grant)) this.#watchGrant(entry, grant)
    // A paused copy may be left if this node closes before the target has said that the workload runs there. One that outlives
    // the node goes only when it is released, since a failed hand-over may have left no other.
    else if (entry.workload.detach === undefined) void this.#free(entry)
  }

  /** Lets go of a workload. If it is certain that it was not given away, it runs on while this node is down. */
  async #detach(entry: Entry): Promise<void> {
    const { logger, ownership } = this.#parts
    const { isCut, workload } = entry
    this.#remove(entry)
    const grant = isCut ? await unlessLate(this.#parts.clock, CLOSE_TIMEOUT_MS, ownership.current(workload.id)) : undefined
    const report = (error: unknown): void => logger.error({ workload: workload.id, error }, 'a workload stays paused until its node starts')
    if (grant?.active && this.#isOwn(grant)) await workload.resume().catch(report)
    await workload.detach?.()
  }

  #describe(grant: Grant): WorkloadStatus {
    const facts = { ...this.#factsOf(grant), ...withoutUndefined({ uid: this.#parts.uid?.(grant) }) }
    return { ...facts, status: deriveStatus({ ...facts, activity: this.#activityOf(facts) }) }
  }

  #activityOf({ durable, id, state }: Omit<WorkloadStatus, 'status'>): WorkloadActivity | undefined {
    const marked = state === 'moved' ? undefined : [...this.#marks].findLast((one) => one.id === id)?.activity
    if (marked === 'rebooting') return 'starting'
    if (!this.find(id)) return this.#parts.isArriving(id) ? 'migrating' : durable && this.#parts.closing.aborted ? 'stopping' : marked
    // Only a hand-over between clusters makes a loaded durable workload settle without a phase.
    return durable && state === 'settling' ? 'migrating' : marked === 'starting' ? undefined : marked
  }

  #factsOf(grant: Grant): Omit<WorkloadStatus, 'status'> {
    const { workload: id, active, ended, epoch, owner } = grant
    const workload = this.find(id)
    const phase = workload && this.#parts.phase(id)
    if (ended !== undefined) {
      const { cause, reason } = decodeEnding(ended)
      return { id, state: 'ended', epoch, reason, cause }
    }
    if (owner !== this.#parts.self) {
      const state = phase === undefined ? 'moved' : 'leaving'
      return { id, state, epoch, owner, ...withoutUndefined({ address: this.#parts.address(owner), phase }) }
    }
    const ofDurable = this.#durable?.owned(id) && this.#durable.loaded.describe(Object.assign({}, grant, this.#durable.keepers?.status(id)))
    if (ofDurable && (workload === undefined || ofDurable.durable?.condition === 'failed'))
      return { id, state: 'waiting', epoch, owner, ...withoutUndefined({ kind: this.#parts.kind(id) }), ...ofDurable }
    if (workload === undefined) return { id, state: active ? 'settling' : 'waiting', epoch, owner }
    if (phase === undefined && this.#finished.has(workload))
      return { id, state: 'ended', epoch, owner, ...ofDurable, reason: FINISHED, cause: 'finished' }
    const outlivesNode = workload.detach !== undefined || undefined
    const state = phase === 'settling' ? 'settling' : phase === undefined ? 'running' : 'leaving'
    const { bridge, condition, image, pending, restarts, whyEmulated } = workload
    const ofGuest = { bridge, condition, image, pending, restarts, whyEmulated }
    const told = { warnings: this.#parts.warnings?.(id), standby: this.#parts.standby?.(id) }
    const details = withoutUndefined({ phase, kind: this.#parts.kind(id), outlivesNode, ...ofGuest })
    return { id, state, epoch, owner, ...details, ...withoutUndefined(told), ...ofDurable }
  }

  #isOwn({ ended, owner }: Grant): boolean {
    return owner === this.#parts.self && ended === undefined
  }

  /** Watches the right to run a workload, and stops the workload when a group has taken that right away. */
  #watchGrant(entry: Entry, grant: Grant): void {
    entry.watch.abort()
    entry.watch = new AbortController()
    const { signal } = entry.watch
    const { logger, onChange, ownership, phase } = this.#parts
    const follow = async (): Promise<void> => {
      for await (const change of ownership.hold(grant, { signal })) {
        const isEnded = ownership.known(grant.workload)?.ended !== undefined
        // A workload that is migrating loses its grant here by being given away. Its migration takes care of it.
        if (change.kind !== 'lost' || signal.aborted || (phase(grant.workload) !== undefined && !isEnded)) continue
        logger.error(
          { workload: grant.workload, reason: change.reason },
          'this node has lost the right to run a workload; the workload is stopped',
        )
        await this.#free(entry)
        await this.#recordEnd(grant.workload, encodeEnding('lost', change.reason))
        onChange(grant.workload)
      }
    }
    follow().catch((error: unknown) => {
      if (!signal.aborted) logger.error({ workload: grant.workload, error }, 'the right to run a workload can no longer be watched')
    })
  }

  #remove(entry: Entry): void {
    entry.watch.abort()
    entry.expiry?.[Symbol.dispose]()
    this.#local.delete(entry.workload.id)
    this.programs.update(entry.workload.id, this.find(entry.workload.id))
  }

  #free(entry: Entry): Promise<void> {
    this.#remove(entry)
    return this.#track(entry.workload.close())
  }

  #track<T>(work: Promise<T>): Promise<T> {
    const forget = (): boolean => this.#working.delete(work)
    this.#working.add(work)
    work.then(forget, forget)
    return work
  }

  /** Records the end of a workload when nobody waits for the result. */
  async #recordEndInBackground(id: WorkloadId, reason: string): Promise<void> {
    await this.#recordEnd(id, reason).catch((error: unknown) => {
      this.#parts.logger.error({ workload: id, error }, 'the end of a workload could not be recorded; the next start of this node does it')
    })
  }

  /**
   * Records the end of a workload if this node still owns it. If it was offered to another node or has moved, this node can no longer
   * end it.
   */
  async #recordEnd(id: WorkloadId, reason: string): Promise<void> {
    const { clock, logger, ownership, phase } = this.#parts
    const { signal } = this.#closed
    const end = async (): Promise<void> => {
      const grant = ownership.known(id)
      if (!signal.aborted && grant !== undefined && this.#isOwn(grant)) await ownership.end(grant, reason)
    }
    const onRetry = (error: unknown): void =>
      logger.warn({ workload: id, error }, 'a workload has ended, and its group cannot be told yet; trying again')
    await untilAnswered(end, { clock, pauseMs: RETRY_MS, signal, onRetry }).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_OWNERSHIP_EPOCH') && error !== signal.reason) throw error
      if (!signal.aborted && phase(id) !== undefined) this.#unrecorded.set(id, reason)
    })
  }
}
