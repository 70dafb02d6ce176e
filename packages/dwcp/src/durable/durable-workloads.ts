import { randomUUID } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import { Deferred, disposable, KeyedSerialQueue, LoadQueue, messageOf, SharedAbort, sleep, unlessAborted } from '@dwcp/base'
import { DwcpError, encodeEnding, type Grant, isDwcpError, type UpgradeReport, type WorkloadId, type WorkloadImage } from '@dwcp/interface'
import type { DurableArrivalTarget, WasmRunOptions } from '@dwcp/migration'
import {
  type CheckpointSummary,
  type DiskContent,
  type DurableStore,
  type DurableWorkload,
  Keepers,
  openDurableStore,
  programDigest,
  type StoppedBy,
  type StoredWorkload,
} from '@dwcp/migration/durable'
import { logUpgrade } from '../kinds/programs/calls/upgrade-reports.js'
import { RollBack } from '../kinds/programs/durable/downgrade-repair.js'
import { type FormerState, FormerStates } from '../kinds/programs/durable/former-states.js'
import { Holds } from '../kinds/programs/durable/holds.js'
import { RETRY_MS } from '../limits.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import type { ForeignArrival } from '../workloads/handed-over.js'
import { requireNotStopped } from '../workloads/stopped.js'
import { durableArrival } from './durable-arrival.js'
import type { DurableParts } from './durable-parts.js'
import { endOwned } from './end-owned.js'
import { keeperOptions } from './keeper-options.js'
import { keepingOf } from './keeping.js'
import { KeptWorkloads } from './kept-workloads.js'
import { LoadedWorkloads } from './loaded-workloads.js'
import { needsIn, settingsFor } from './settings.js'
import { storeCluster } from './stored-cluster.js'
import { isOldCopy, WorkloadMarks } from './workload-marks.js'

interface Origin {
  /** What the disk had, if the workload was loaded from it. */
  readonly found?: DiskContent | undefined
  /** A workload that is new or has migrated is never held. */
  readonly mayBeHeld?: boolean
}

/** Opens the store in `durable` of the data directory. Nothing runs before `start`. */
export async function openDurable(parts: DurableParts): Promise<DurableWorkloads> {
  const { dataDirectory, logger, rules, wasm } = parts
  const directory = join(dataDirectory, 'durable')
  const wal = await openWal(join(directory, 'wal'), { shortRecords: true })
  const store = await openDurableStore(directory, { logger, limitsOf: rules.limitsOf, ...wasm, wal })
  try {
    await storeCluster(dataDirectory, parts.groupNames)
    const workloads = new DurableWorkloads(parts, store)
    await workloads.kept.open()
    await workloads.repairRollBack()
    await workloads.formerStates.open()
    return workloads
  } catch (error) {
    await store.close()
    throw error
  }
}

/**
 * Keeps the durable workloads of a node in line with ownership: what the node owns runs, and files that nobody needs are deleted. In a
 * group, the keepers decide both. Without one, the journal does.
 */
export class DurableWorkloads implements AsyncDisposable {
  readonly loaded: LoadedWorkloads
  readonly kept: KeptWorkloads
  readonly holds: Holds
  readonly formerStates: FormerStates
  /** After a restart, workloads are read a few at a time, and first those for which a client asks. */
  readonly loads: LoadQueue<WorkloadId> = new LoadQueue(availableParallelism())
  /** Present in a group, once that has answered. */
  keepers: Keepers | undefined
  readonly #parts: DurableParts
  readonly #store: DurableStore
  /** Absent in a group, whose records an older version cannot change. */
  readonly #rollBack: RollBack | undefined
  readonly #marks: WorkloadMarks
  /** Whatever loads a workload or changes its files takes a turn here. */
  readonly #queue = new KeyedSerialQueue<WorkloadId>()
  readonly #busy = new Map<WorkloadId, Promise<void>>()
  readonly #closing = new SharedAbort()
  #started: Promise<void> = Promise.resolve()

  constructor(parts: DurableParts, store: DurableStore) {
    this.#parts = parts
    this.#store = store
    this.#rollBack = parts.group ? undefined : new RollBack(parts)
    this.#marks = new WorkloadMarks(parts)
    this.holds = new Holds(parts, this.#closing.signal)
    this.loaded = new LoadedWorkloads(parts, store, { isHeld: (id) => this.holds.has(id), replicaOf: (id) => this.kept.replica(id) })
    const shared = { programs: store, failures: this.loaded.failures, closing: this.#closing.signal, inTurn: this.#inTurn.bind(this) }
    this.kept = new KeptWorkloads(parts, { ...shared, keepers: () => this.keepers })
    const loaded = (id: WorkloadId): DurableWorkload | undefined => this.loaded.get(id)
    this.formerStates = new FormerStates({ ...parts, loaded, settled: (id) => (this.#busy.has(id) ? undefined : loaded(id)) })
  }

  /** Takes back what an older version has given up on this directory. Call this before `start`. */
  async repairRollBack(): Promise<void> {
    for (const stored of this.#store.list()) {
      const reason = await this.#rollBack?.repair(stored)
      if (reason !== undefined) this.loaded.failures.set(stored.id, reason)
    }
  }

  /** Resumes, in the background, what an earlier process of this node ran. */
  start(): void {
    const { group, ownership, room } = this.#parts
    const owned = ownership.allKnown().flatMap((grant) => (this.#isOwn(grant) ? [grant.workload] : []))
    for (const id of owned) room.restore(id, needsIn(this.stored(id)?.settings))
    for (const id of new Set([...owned, ...this.#store.list().map((each) => each.id)])) this.review(id)
    if (group !== undefined) this.#started = this.#startKeepers(group)
    if (group !== undefined) void this.#marks.follow(() => this.loaded.all(), this.#closing.signal)
    this.#inBackground(undefined, this.#started)
    void this.formerStates.run(this.#closing.signal)
  }

  stored(id: WorkloadId): StoredWorkload | undefined {
    return this.kept.store.list(id).find((each) => each.id === id)
  }

  /** The digest of a workload's module, if this node has a readable copy. */
  program(id: WorkloadId): string | undefined {
    return (this.loaded.get(id) ?? this.stored(id))?.program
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
    return workload && this.#marks.markOf(workload)
  }

  /** Takes the mark of a client's last answer. If the workload has gone on from before it, no request reaches it after this call. */
  showMark(id: WorkloadId, mark: string): void {
    const workload = this.loaded.get(id)
    if (workload === undefined) return this.#marks.remember(id, this.stored(id)?.content?.life, mark)
    const error = this.#marks.show(workload, mark)
    if (error === undefined) return
    this.loaded.failures.set(id, error)
    this.#parts.logger.error({ workload: id, error }, 'the workload cannot go on from the disk of this node')
    const released = this.loaded.release(id)
    this.#inBackground(
      id,
      this.#inTurn(id, async () => void (await Promise.all([this.#marks.keepFailed(workload), released]))),
    )
  }

  /** Starts a new workload. The name is taken first, since the new files would replace a keeper's copy of another workload. */
  async begin(
    options: WasmRunOptions | { readonly id: WorkloadId; readonly checkpoint: WorkloadImage },
    durable: DurableOptions,
    arrival?: ForeignArrival,
  ): Promise<void> {
    const { ownership, room } = this.#parts
    const { id } = options
    const settings = settingsFor(durable, room.needsOf(id))
    await this.#started
    if (arrival === undefined && (await this.holds.read(id)) !== undefined)
      throw new DwcpError('ERR_CORE_HANDED_OVER', `${id} is handed over between clusters; dwcp delete ${id} frees its name here`)
    await this.#inTurn(id, async () => {
      // The copy of an ended workload must not be taken for the state of this one.
      if (this.stored(id) && (await ownership.current(id))?.ended !== undefined) await this.kept.store.remove(id)
      let workload: DurableWorkload | undefined
      try {
        const created = await ownership.create(id, { durable: true })
        await arrival?.hold()
        const first = { id, settings, epoch: created.epoch, ...(arrival && { life: arrival.life }) }
        workload = await ('checkpoint' in options
          ? this.#store.restore(options.checkpoint.stream(), { ...first, path: options.checkpoint.path })
          : this.#store.create({ ...options, ...first }))
        await this.#run(workload, await this.#untilKnown(() => ownership.activate(created)), { mayBeHeld: arrival !== undefined })
      } catch (error) {
        await workload?.close()
        // This is not awaited, since it may take long to reach a group.
        if (!isDwcpError(error, 'ERR_OWNERSHIP_EPOCH'))
          this.#inBackground(
            id,
            this.#inTurn(id, () => this.#giveUp(id, messageOf(error))),
          )
        this.review(id)
        throw error
      }
    })
    await this.keepers?.copied(id)
  }

  /** Starts a machine that is durable. */
  beginKept(...start: Parameters<KeptWorkloads['begin']>): Promise<void> {
    return this.#started.then(() => this.kept.begin(...start))
  }

  /** Restores a checkpoint without an owner and without running it. The turn keeps the keepers from deleting its files meanwhile. */
  rehearse(checkpoint: AsyncIterable<Uint8Array>): Promise<CheckpointSummary> {
    const id = randomUUID()
    return this.#inTurn(id, () => this.#store.rehearse(checkpoint, id))
  }

  /** Call this when a migration is over, whatever its result. */
  review(id: WorkloadId): void {
    this.formerStates.review(id, this.#closing.signal)
    if (this.#parts.group === undefined && (this.stored(id) || this.owned(id)))
      this.#inBackground(
        id,
        this.#untilKnown(() => this.#inTurn(id, () => this.#followJournal(id))),
      )
  }

  /** The target of an incoming migration. It has the workload's turn until it is started or discarded. */
  async target(source: Grant, kind: string): Promise<DurableArrivalTarget> {
    const { workload: id } = source
    await this.#started
    const turn = new Deferred()
    const over = new Deferred()
    this.#inTurn(id, async () => {
      await this.#rollBack?.beforeArrival(id)
      turn.resolve()
      await over.promise
    }).then(
      () => this.review(id),
      (error: unknown) => turn.reject(error),
    )
    await turn.promise
    if (keepingOf(this.#parts.kinds.find(kind))) return this.kept.target(source, kind, () => over.resolve())
    const target = this.#store.target({ isKeeper: this.#parts.group?.ownership.known(id)?.keepers?.includes(this.#parts.self) === true })
    const isOwnerOverdue = (): boolean => this.keepers?.isOwnerOverdue(id) ?? false
    return durableArrival(
      { ...this.#parts, target, isOwnerOverdue, run: (workload, grant) => this.#run(workload, grant), onOver: () => over.resolve() },
      source,
    )
  }

  /** Lets a workload go on after a trap or from an old copy, or tries again to read it from the disk. */
  async revive(id: WorkloadId): Promise<void> {
    requireNotStopped(this.loaded.get(id))
    if (this.kept.has(id)) return this.keepers?.retry(id)
    if (isOldCopy(this.loaded.failures.get(id))) {
      await this.#inTurn(id, () => this.#marks.accept(id, this.#closing.signal))
      await this.keepers?.retry(id)
      if (this.keepers !== undefined) return void this.loaded.require(id)
    }
    return this.#inTurn(id, async () => {
      await this.#rollBack?.forget(id)
      if (this.#parts.group === undefined && this.loaded.failures.delete(id)) await this.#followJournal(id)
      else await this.loaded.require(id).revive()
      this.loaded.require(id)
    })
  }

  /** Does nothing if the program is declared and runs already. That is decided in the turn, since the same order may be under way. */
  upgrade(
    id: WorkloadId,
    module: Uint8Array,
    isDeclared: boolean,
  ): Promise<{ report?: UpgradeReport | undefined; note?: string | undefined }> {
    const { logger, rules, table } = this.#parts
    return this.#inTurn(id, async () => {
      const workload = this.loaded.require(id)
      const program = programDigest(module)
      if (isDeclared && workload.program === program) return {}
      requireNotStopped(workload)
      const note = isDeclared ? undefined : await rules.beforeManualUpgrade(id, program)
      const report = await this.formerStates.upgrade(this.loaded.require(id), module, rules.declaredOf(id)?.healthMethod)
      table.changed(id)
      logUpgrade(logger, id, report)
      return { report, note }
    })
  }

  /** Stops or starts a program. `decide` is asked in the turn, since another order may be under way. */
  setStopped(id: WorkloadId, decide: (now: StoppedBy | undefined) => StoppedBy | undefined): Promise<void> {
    return this.#inTurn(id, () => this.loaded.setStopped(id, decide(this.loaded.require(id).stoppedBy)))
  }

  /** The state to which `revert` would return. @throws `ERR_CORE_NO_FORMER_STATE` */
  formerState(id: WorkloadId): FormerState & { readonly path: string } {
    return this.formerStates.require(this.loaded.require(id))
  }

  async revert(id: WorkloadId): Promise<void> {
    const { logger, rules, table } = this.#parts
    await this.#inTurn(id, async () => {
      requireNotStopped(this.loaded.get(id))
      const state = this.formerState(id)
      await rules.haltUpgrades(id, `${id} was reverted to its state from before this program`)
      await this.formerStates.revert(this.loaded.require(id), state)
      logger.warn(
        { workload: id, to: new Date(state.savedMs).toISOString() },
        'the workload was reverted to its state from before an upgrade',
      )
    })
    table.changed(id)
  }

  /** Ends a workload, and then deletes its files. @param only - Another workload of that name is left alone. */
  end(id: WorkloadId, reason: string, only?: DurableWorkload): Promise<void> {
    const { ownership } = this.#parts
    return this.#inTurn(id, async () => {
      const grant = this.owned(id)
      if (grant === undefined || (only !== undefined && only !== this.loaded.get(id)))
        throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${id} has just moved or ended`, { details: { workload: id } })
      this.loaded.ending.add(id)
      using _ending = disposable(() => void this.loaded.ending.delete(id))
      await this.loaded.release(id)
      await this.#untilKnown(() => endOwned(ownership, grant, reason))
      this.loaded.failures.delete(id)
      await this.kept.store.remove(id)
      await this.formerStates.forget(id)
      await this.#rollBack?.forget(id)
      await this.#marks.forget(id, this.#closing.signal)
    }).finally(() => this.review(id))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} is closing`))
    this.formerStates[Symbol.dispose]()
    // A turn may wait for a workload whose answers are held back, so the workloads are closed first.
    const loaded = this.loaded.all()
    await this.loaded.close()
    await this.#marks.storeLast(loaded)
    await this.#queue.idle()
    await this.keepers?.close()
    await this.kept[Symbol.asyncDispose]()
    await this.#store.close()
  }

  async #startKeepers(group: NonNullable<DurableParts['group']>): Promise<void> {
    const { signal } = this.#closing
    await unlessAborted(signal, group.recovered)
    await this.#parts.rules.refresh('', signal)
    signal.throwIfAborted()
    this.kept.follow()
    this.keepers = new Keepers({
      ...keeperOptions(this.#parts, group, this.loaded),
      store: this.kept.store,
      isHere: (id) => signal.aborted || this.#busy.has(id) || (this.loaded.get(id) ?? this.kept.replica(id)) !== undefined,
      resume: (grant) =>
        this.#inTurn(grant.workload, () => (this.kept.has(grant.workload) ? this.kept.resume(grant) : this.#recover(grant))),
    })
  }

  /** @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` while the workload is offered to a node that does not answer. */
  async #followJournal(id: WorkloadId): Promise<void> {
    const { ownership } = this.#parts
    if (this.owned(id) ? this.loaded.get(id) : !this.stored(id)) return
    const grant = await unlessAborted(this.#closing.signal, ownership.current(id))
    if (!this.#isOwn(grant)) {
      await this.loaded.release(id)
      await this.#store.remove(id)
    } else if (grant.epoch === 1 && !grant.active && !this.stored(id)) await this.#giveUp(id, 'its process ended')
    else if (!this.loaded.failures.has(id)) await this.#recover(grant.active ? grant : await ownership.activate(grant))
  }

  async #recover(grant: Grant): Promise<void> {
    const { workload: id, epoch } = grant
    this.#parts.onChange(id)
    try {
      const found = (await this.#store.find(id))?.content
      await this.#marks.check(id, found, this.#closing.signal)
      const workload = await this.loads.run(id, () => this.#store.recover(id, epoch), this.#closing.signal)
      await this.#run(workload, grant, { found, mayBeHeld: true })
    } catch (error) {
      this.#closing.signal.throwIfAborted()
      this.loaded.failures.set(id, error)
      throw error
    }
  }

  async #run(workload: DurableWorkload, grant: Grant, { found, mayBeHeld }: Origin = {}): Promise<void> {
    try {
      const held = mayBeHeld ? await this.holds.stopIfHeld(workload) : undefined
      this.#closing.signal.throwIfAborted()
      const oldCopy = this.#marks.begin(workload, grant, found)
      if (oldCopy !== undefined) {
        await this.#marks.keepFailed(workload)
        throw oldCopy
      }
      this.keepers?.lead(workload, grant)
      this.loaded.add(workload, grant)
      if (held === undefined) await workload.start(grant)
      else this.holds.keep(workload, held)
    } catch (error) {
      await Promise.all([this.loaded.release(workload.id), workload.release(grant)])
      throw error
    }
  }

  /** Frees the name of a workload that was created and has never run. */
  #giveUp(id: WorkloadId, why: string): Promise<void> {
    const { ownership } = this.#parts
    return this.#untilKnown(async () => {
      const grant = await ownership.current(id)
      if (this.#isOwn(grant) && !grant.active && !this.stored(id)) await ownership.end(grant, encodeEnding('not-started', why))
    })
  }

  #isOwn(grant: Grant | undefined): grant is Grant {
    return grant?.owner === this.#parts.self && grant.ended === undefined && grant.keepers !== undefined
  }

  #inTurn<T>(id: WorkloadId, task: () => Promise<T>): Promise<T> {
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

  async #untilKnown<T>(ask: () => Promise<T>): Promise<T> {
    const { signal } = this.#closing
    // Repeats until ownership has answered, or this node closes.
    for (;;) {
      try {
        return await unlessAborted(signal, ask())
      } catch (error) {
        if (!isDwcpError(error) || !error.retryable) throw error
      }
      await sleep(this.#parts.clock, RETRY_MS, signal)
    }
  }

  #inBackground(workload: WorkloadId | undefined, work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!this.#closing.signal.aborted)
        this.#parts.logger.error({ workload, error }, 'a durable workload could not be resumed or removed; its files stay')
    })
  }
}
