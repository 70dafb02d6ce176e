import { disposable, invariant, KeyedSerialQueue, messageOf, SharedAbort, unlessAborted, unlessLate } from '@dwcp/base'
import {
  type DiskContent,
  type DurableSettings,
  DwcpError,
  encodeEnding,
  type Grant,
  type HostedWorkload,
  isDwcpError,
  type StoppedBy,
  type StoredBytes,
  type WorkloadId,
  type WorkloadSpec,
} from '@dwcp/interface/internal'
import type { DurableArrivalTarget } from '@dwcp/migration'
import { Replicator } from '@dwcp/migration/internal/durable'
import { withKind } from '../fleet/room.js'
import { isFirstGrant } from '../workloads/crash-recovery.js'
import { requireNotStopped } from '../workloads/stopped.js'
import { withBackupHead, withoutBackupHead } from './backup-head.js'
import { CopyChecks } from './copy-checks.js'
import { DowngradeRepair } from './downgrade-repair.js'
import { durableArrival } from './durable-arrival.js'
import type { DurableParts, LifeCycleHooks } from './durable-parts.js'
import { endOwned } from './end-owned.js'
import { keeperOptions } from './keeper-options.js'
import { LoadedWorkloads, type Primary, waitsForKeeper } from './loaded-workloads.js'
import { ReplicaStores } from './replica-stores.js'
import { needsIn, warnOfFailover } from './settings.js'
import { untilKnown } from './until-known.js'
import { isOldCopy, WorkloadMarks } from './workload-marks.js'

interface Run {
  readonly kind: string
  readonly grant: Grant
  /** What the disk had, if the workload was loaded from it. */
  readonly found?: DiskContent | undefined
  /** Lets the workload run. One that has arrived runs already. */
  readonly start?: () => Promise<void>
  /** Present if it has arrived, and has started before its grant was activated. */
  readonly activation?: Promise<unknown> | undefined
}

/** How long a start that has failed waits until its name is free again. */
const GIVE_UP_MS = 2_000

const isPrimary = (workload: HostedWorkload): workload is Primary => workload.replica !== undefined

/**
 * The life cycle of the durable workloads of a node, whatever their kind. It keeps them in line with ownership: what the node owns runs, and
 * copies that nobody needs are given up. In a group, the keepers decide both. Without one, the journal does.
 */
export class DurableWorkloads implements AsyncDisposable {
  readonly stores: ReplicaStores
  readonly loaded: LoadedWorkloads
  readonly checks: CopyChecks
  readonly marks: WorkloadMarks
  /** Present in a group, once that has answered. */
  keepers: Replicator | undefined
  readonly #parts: DurableParts
  readonly #hooks: LifeCycleHooks
  /** Absent in a group, whose records an older version cannot change. */
  readonly #repair: DowngradeRepair | undefined
  readonly #queue = new KeyedSerialQueue<WorkloadId>()
  readonly #busy = new Map<WorkloadId, Promise<void>>()
  readonly #closing = new SharedAbort()
  #started: Promise<void> = Promise.resolve()

  constructor(parts: DurableParts, hooks: LifeCycleHooks) {
    this.#parts = parts
    this.#hooks = hooks
    this.#repair = parts.group ? undefined : new DowngradeRepair(parts)
    this.marks = new WorkloadMarks(parts)
    this.stores = new ReplicaStores(parts)
    this.checks = new CopyChecks(parts, this)
    this.loaded = new LoadedWorkloads(parts, {
      stores: this.stores,
      isHeld: (workload) => hooks.isHeld(workload),
      later: (id, task) => this.#inBackground(id, this.inTurn(id, task)),
      end: (id, reason) => this.end(id, reason),
    })
  }

  get closing(): AbortSignal {
    return this.#closing.signal
  }

  /** Takes back what an older version has given up on this directory. Call this before `start`. */
  async repairDowngrade(): Promise<void> {
    for (const stored of this.stores.list()) {
      const reason = await this.#repair?.repair(stored)
      if (reason !== undefined) this.loaded.failures.set(stored.id, reason)
    }
  }

  /** Resumes, in the background, what an earlier process of this node ran. */
  start(): void {
    const { group, ownership, room } = this.#parts
    const owned = ownership.allKnown().flatMap((grant) => (this.#isOwn(grant) ? [grant.workload] : []))
    for (const id of owned) room.restore(id, needsIn(this.stores.get(id)?.settings))
    for (const id of new Set([...owned, ...this.stores.list().map((each) => each.id)])) this.review(id)
    this.checks.start()
    if (group === undefined) return
    this.#started = this.#startKeepers(group)
    this.#inBackground(undefined, this.#started)
    void this.marks.follow(() => this.loaded.all().map(({ replica }) => replica), this.closing)
  }

  /** The digest of a workload's code, if it has any and this node has a readable copy. */
  program(id: WorkloadId): string | undefined {
    return (this.loaded.get(id)?.replica ?? this.stores.get(id))?.program
  }

  /** The grant of a durable workload that this node owns, whether it is loaded or not. */
  owned(id: WorkloadId): Grant | undefined {
    const grant = this.#parts.ownership.known(id)
    return this.#isOwn(grant) ? grant : undefined
  }

  /** Resolves when the workload is no longer being started, recovered, received or ended. Undefined if it is not. */
  busy(id: WorkloadId): Promise<void> | undefined {
    return this.#busy.get(id)
  }

  /** The mark that goes out with the answers of a workload. */
  markOf(id: WorkloadId): string | undefined {
    const workload = this.loaded.get(id)
    return workload && this.marks.markOf(workload.replica)
  }

  /** Takes the mark of a client's last answer. If the workload has gone on from before it, no request reaches it after this call. */
  showMark(id: WorkloadId, mark: string): void {
    const replica = this.loaded.get(id)?.replica
    if (replica === undefined) return this.marks.remember(id, this.stores.get(id)?.content?.life, mark)
    const error = this.marks.show(replica, mark)
    if (error === undefined) return
    if (error === 'in doubt') return this.#inBackground(id, this.loaded.release(id))
    this.loaded.failures.set(id, error)
    this.#parts.logger.error({ workload: id, error }, 'the workload cannot resume from the disk of this node')
    const released = this.loaded.release(id)
    this.#inBackground(
      id,
      this.inTurn(id, async () => void (await Promise.all([this.marks.keepFailed(replica), released]))),
    )
  }

  /** Starts a workload that is new or off, and resolves when its copies are made. If that fails, its name is free again. */
  async begin(kind: string, spec: WorkloadSpec, settings: DurableSettings): Promise<void> {
    const { clock, ownership } = this.#parts
    const { id } = spec
    let givenUp: Promise<void> | undefined
    await this.#started
    await this.#hooks.requireName(spec)
    const start = async (): Promise<void> => {
      using _starting = this.#parts.table.mark(id, 'starting')
      // The copy of an ended workload must not be taken for the state of this one.
      if ((await this.stores.find(id)) && (await ownership.current(id))?.ended !== undefined) await this.stores.remove(id)
      let creating: Promise<Grant> | undefined
      const claim = (): Promise<Grant> => (creating ??= ownership.create(id, { durable: true }))
      let workload: HostedWorkload | undefined
      try {
        const made = await this.stores
          .of(kind)
          .create(withoutBackupHead(kind, spec), { settings, claim: async () => (await claim()).epoch })
        workload = made
        const created = await claim()
        // An active workload of which no node has a copy could be neither resumed nor given up, so this comes second.
        const grant = await this.#untilKnown(() => ownership.activate(created))
        await this.#run(made, { kind, grant, start: () => made.start(grant) })
      } catch (error) {
        await workload?.close()
        if (creating !== undefined && !isDwcpError(error, 'ERR_OWNERSHIP_EPOCH')) {
          const { epoch } = (await creating.catch(() => undefined)) ?? {}
          // It takes the next turn, so that the keepers do not resume the workload in between.
          givenUp = this.inTurn(id, () => this.#giveUp(id, messageOf(error), epoch))
          this.#inBackground(id, givenUp)
        }
        this.review(id)
        throw error
      }
    }
    try {
      await this.inTurn(id, start)
    } finally {
      if (givenUp !== undefined) await unlessLate(clock, GIVE_UP_MS, givenUp)
    }
    warnOfFailover(this.#parts.logger, id, settings)
    await this.keepers?.copied(id)
  }

  /** Call this when a migration is over, whatever its result. */
  review(id: WorkloadId): void {
    this.#hooks.review(id)
    if (this.#parts.group === undefined && (this.stores.get(id) || this.owned(id)))
      this.#inBackground(
        id,
        this.#untilKnown(() => this.inTurn(id, () => this.#followJournal(id))),
      )
  }

  /** The target of an incoming migration. It has the workload's turn until it is started or discarded. */
  async target(source: Grant, kind: string): Promise<DurableArrivalTarget> {
    const { workload: id } = source
    await this.#started
    const turn = Promise.withResolvers<DurableArrivalTarget>()
    const over = Promise.withResolvers<void>()
    const run = (workload: HostedWorkload, grant: Grant, activation?: Promise<unknown>): Promise<void> =>
      this.#run(workload, { kind, grant, activation }).catch((error: unknown) => workload.release(grant).then(() => Promise.reject(error)))
    const isOwnerOverdue = (): boolean => this.keepers?.isOwnerOverdue(id) ?? false
    this.inTurn(id, async () => {
      await this.#repair?.beforeArrival(id)
      const target = await this.stores.of(kind).target(id)
      const startsEarly = this.keepers !== undefined && this.stores.of(kind).overlapsArrival === true
      turn.resolve(durableArrival({ ...this.#parts, target, startsEarly, isOwnerOverdue, run, onOver: () => over.resolve() }, source))
      await over.promise
      void this.checks.compareAfterMove(id)
    }).then(
      () => this.review(id),
      (error: unknown) => turn.reject(error),
    )
    return turn.promise
  }

  /** Lets a workload go on after a trap or from an old copy, or tries again to load it. */
  async revive(id: WorkloadId): Promise<void> {
    const { failures } = this.loaded
    requireNotStopped(this.loaded.get(id))
    if (isOldCopy(failures.get(id))) await this.inTurn(id, () => this.marks.accept(id, this.stores.get(id)?.content, this.closing))
    if (this.keepers !== undefined && failures.has(id) && !waitsForKeeper(failures.get(id))) await this.keepers.retry(id)
    else
      await this.inTurn(id, async () => {
        await this.#repair?.forget(id)
        if (this.#parts.group === undefined && failures.delete(id)) await this.#followJournal(id)
        else await this.loaded.require(id).revive?.()
      })
    this.loaded.require(id)
  }

  /** Goes on from the copy that is left of a lost workload. Once the epoch is made, the keepers resume it, also after a crash. */
  async reviveLost(id: WorkloadId): Promise<void> {
    const { ownership } = this.#parts
    await this.#hooks.requireName({ id })
    await this.inTurn(id, async () => {
      const grant = await ownership.current(id)
      if (grant?.ended === undefined || grant.keepers === undefined || !this.keepers?.isLeftOver(id))
        throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${id} has been restored, begun anew or given up meanwhile`)
      await this.marks.noteLoss(id, this.stores.get(id)?.content)
      await ownership.create(id, { durable: true })
    })
    await this.keepers?.retry(id)
    this.loaded.require(id)
  }

  /** Stops a workload in place, or lets it go on. `decide` is asked in the turn, since another order may be under way. */
  setStopped(id: WorkloadId, decide: (now: StoppedBy | undefined) => StoppedBy | undefined): Promise<void> {
    const { logger, table } = this.#parts
    return this.inTurn(id, async () => {
      const workload = this.loaded.require(id)
      const former = workload.stoppedBy
      if (workload.setStopped === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver of ${id} cannot stop it in place`)
      const stoppedBy = decide(former)
      await workload.setStopped(stoppedBy).finally(() => table.changed(id))
      if (workload.stoppedBy !== stoppedBy) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver of ${id} has not set its "stoppedBy"`)
      if (former !== stoppedBy) logger.info({ workload: id, stoppedBy }, `the workload was ${stoppedBy ? 'stopped' : 'started'}`)
    })
  }

  /** Gives the state of a workload to `sink`, for a backup. @returns false if it has finished */
  async copy(id: WorkloadId, sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal): Promise<boolean> {
    const { settings } = this.loaded.require(id).replica
    const kind = this.loaded.kindOf(id) ?? ''
    const store = this.stores.of(kind)
    if (store.copy === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver of ${id} takes no checkpoints for backups`)
    if (this.#parts.table.status(id).state === 'ended') return false
    await store.copy(id, (bytes) => sink(withBackupHead(kind, settings, bytes)), signal)
    return true
  }

  /** Ends a workload, and then gives up its copy. @param only - Another workload of that name is left alone. */
  end(id: WorkloadId, reason: string, only?: HostedWorkload): Promise<void> {
    const { ownership } = this.#parts
    return this.inTurn(id, async () => {
      const grant = this.owned(id)
      if (grant === undefined || (only !== undefined && only !== this.loaded.get(id)))
        throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${id} has just moved or ended`, { details: { workload: id } })
      using _stopping = this.#parts.table.mark(id, 'stopping')
      this.loaded.ending.add(id)
      using _ending = disposable(() => void this.loaded.ending.delete(id))
      await this.loaded.release(id)
      await this.#untilKnown(() => endOwned(ownership, grant, reason))
      await this.#remove(id)
      await this.#repair?.forget(id)
    }).finally(() => this.review(id))
  }

  /** Frees the name of a workload whose only copy is lost. It is still lost then, so nothing starts it empty if a restore gets no further. */
  async abandonCopy(id: WorkloadId, epoch: number): Promise<void> {
    await this.busy(id)
    if (this.owned(id)?.epoch !== epoch || !this.loaded.isCopyLost(id))
      throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${id} has got its files back, or has begun anew meanwhile`)
    await this.end(id, encodeEnding('node-dead', `"the copy on ${this.#parts.self}" was declared dead by "backup restore"`))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} is closing`))
    // A turn may wait for a workload whose answers are held back, so the workloads are closed first.
    const replicas = this.loaded.all().map(({ replica }) => replica)
    await this.loaded.close()
    await this.marks.storeLast(replicas)
    await this.#queue.idle()
    // A turn may have started another one.
    await this.loaded.close()
    await this.keepers?.close()
    await this.stores[Symbol.asyncDispose]()
  }

  async #startKeepers(group: NonNullable<DurableParts['group']>): Promise<void> {
    const { closing, stores } = this
    await unlessAborted(closing, group.recovered)
    await this.#parts.rules.refresh('', closing)
    closing.throwIfAborted()
    this.loaded.follow()
    void stores.inspect(closing)
    this.keepers = new Replicator({
      ...keeperOptions(this.#parts, group, this),
      store: {
        list: (only) => stores.list(only),
        find: (id) => stores.find(id),
        disk: (id) => stores.disk(id),
        remove: (id) => this.#remove(id),
      },
      isHere: (id) => closing.aborted || this.#busy.has(id) || this.loaded.get(id) !== undefined,
      resume: (grant) => this.inTurn(grant.workload, () => this.#resume(grant)),
    })
  }

  /** @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` while the workload is offered to a node that does not answer. */
  async #followJournal(id: WorkloadId): Promise<void> {
    const { ownership } = this.#parts
    if (this.owned(id) ? this.loaded.get(id) : !this.stores.get(id)) return
    const grant = await unlessAborted(this.closing, ownership.current(id))
    if (!this.#isOwn(grant)) {
      await this.loaded.release(id)
      await this.#remove(id)
    } else if (!grant.active && !this.stores.get(id) && isFirstGrant(this.#parts.journal.get(id)))
      await this.#giveUp(id, 'its process ended')
    else if (!this.loaded.failures.has(id)) await this.#resume(grant.active ? grant : await ownership.activate(grant))
  }

  /** Goes on with the workload that has outlived an earlier process, or else from this node's copy. */
  async #resume(grant: Grant): Promise<void> {
    const { kinds, onChange, queue, room, table } = this.#parts
    const { workload: id, epoch } = grant
    const survivor = table.find(id)
    let workload = survivor
    onChange(id)
    try {
      const stored = await this.stores.find(id)
      // Without a copy, the store of the kind that this node expects says what is missing.
      const kind = this.stores.kindOf(id) ?? kinds.require(room.needsOf(id).kind).kind
      if (survivor !== undefined) return await this.#run(survivor, { kind, grant, start: () => survivor.resume() })
      const lacksAnswers = await this.marks.check(id, stored?.content, this.closing)
      room.restore(id, withKind(needsIn(stored?.settings), kind))
      // A machine's clients send no requests, which would hurry it.
      if (stored?.outlivesNode) queue.hurry(id)
      const booted = await queue.run(id, () => this.stores.of(kind).boot(id, epoch, { lacksAnswers }), this.closing, 'healing')
      workload = booted
      if (lacksAnswers) await this.marks.endLoss(id, this.stores.get(id)?.content, this.closing)
      await this.#run(booted, { kind, grant, found: stored?.content, start: () => booted.start(grant) })
    } catch (error) {
      if (!this.closing.aborted) this.loaded.failures.set(id, error)
      if (workload?.detach === undefined) await workload?.release(grant)
      else await (this.closing.aborted ? workload.detach() : workload.close())
      this.closing.throwIfAborted()
      throw error
    }
  }

  /** Each durable workload begins to run here, however it has come. Its gate opens last, when its keepers are required. */
  async #run(workload: HostedWorkload, { activation, found, grant, kind, start }: Run): Promise<void> {
    if (!isPrimary(workload)) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver has made ${workload.id} without a "replica"`)
    invariant(this.#parts.group === undefined || this.keepers !== undefined, 'a member of a group runs a workload only when it has keepers')
    const { replica } = workload
    const owned = this.stores.of(kind).own?.(workload, grant.epoch)
    if (activation) this.keepers?.lead(replica, grant)
    await owned
    await activation
    this.closing.throwIfAborted()
    if (!this.#hooks.isHeld(workload)) await start?.()
    const oldCopy = await this.marks.begin(replica, grant, found)
    if (oldCopy !== undefined) {
      await this.marks.keepFailed(replica)
      throw oldCopy
    }
    if (!activation) this.keepers?.lead(replica, grant)
    this.loaded.add(workload, grant, kind)
    replica.open()
    this.loaded.releaseIfLost(workload.id)
  }

  /** Frees the name of a workload that has never answered. @param epoch - That of its start, if this process has made that. */
  #giveUp(id: WorkloadId, why: string, epoch?: number): Promise<void> {
    const { ownership } = this.#parts
    return this.#untilKnown(async () => {
      const grant = await ownership.current(id)
      if (this.#isOwn(grant) && (grant.epoch === epoch || (!grant.active && !this.stores.get(id))))
        await ownership.end(grant, encodeEnding('not-started', why))
    })
  }

  /** Gives up this node's copy, and all that is noted about a workload that has ended here. */
  async #remove(id: WorkloadId): Promise<void> {
    const { ended, owner } = this.#parts.ownership.known(id) ?? {}
    if (ended !== undefined) this.loaded.failures.delete(id)
    await this.stores.remove(id)
    this.#parts.onChange(id)
    if (ended !== undefined && owner === this.#parts.self) await this.marks.forget(id, this.closing)
  }

  #isOwn(grant: Grant | undefined): grant is Grant {
    return grant?.owner === this.#parts.self && grant.ended === undefined && grant.keepers !== undefined
  }

  /** Whatever loads a workload or changes its files takes a turn. */
  inTurn<T>(id: WorkloadId, task: () => Promise<T>): Promise<T> {
    const done = this.#queue.run(id, () => {
      this.#closing.signal.throwIfAborted()
      return task()
    })
    const leave = (): void => {
      if (this.#busy.get(id) === busy) this.#busy.delete(id)
      this.#parts.onChange(id)
    }
    const busy = done.then(leave, leave)
    this.#busy.set(id, busy)
    return done
  }

  #untilKnown<T>(ask: () => Promise<T>): Promise<T> {
    return untilKnown(this.#parts.clock, this.closing, ask)
  }

  #inBackground(workload: WorkloadId | undefined, work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!this.#closing.signal.aborted)
        this.#parts.logger.error({ workload, error }, 'a durable workload could not be resumed or removed; its files stay')
    })
  }
}
