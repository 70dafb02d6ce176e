import { messageOf, withoutUndefined } from '@dwcp/base'
import { DwcpError, type Grant, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { DurableStats, DurableStore, DurableWorkload, Replica, StoppedBy } from '@dwcp/migration/durable'
import type { DurableStatus } from '../workloads/durable-types.js'
import type { ReportedProblem } from '../workloads/health-types.js'
import type { WorkloadStatus } from '../workloads/workload-table.js'
import type { DurableParts } from './durable-parts.js'
import { needsIn } from './settings.js'
import { isOldCopy } from './workload-marks.js'

const WAITS_FOR = {
  copies: 'it answers nothing while it is short of copies ("whenFewer: wait"); start or add a member, or lower "replicas"',
  group: 'it answers nothing, since a keeper is gone and no majority of the group can drop it; start the missing members',
} as const

interface Neighbours {
  readonly isHeld: (id: WorkloadId) => boolean
  readonly replicaOf: (id: WorkloadId) => Replica | undefined
}

/** The durable workloads that are in this node's memory, and why others that it owns are not. */
export class LoadedWorkloads {
  /** The errors that keep workloads from being loaded. A trap is none of them, since a trapped workload stays loaded. */
  readonly failures: Map<WorkloadId, unknown> = new Map()
  /** The workloads that were released to be ended, until their end is recorded. */
  readonly ending: Set<WorkloadId> = new Set()
  readonly #parts: DurableParts
  readonly #store: DurableStore
  readonly #isHeld: (id: WorkloadId) => boolean
  readonly #replicaOf: (id: WorkloadId) => Replica | undefined
  readonly #workloads = new Map<WorkloadId, { readonly workload: DurableWorkload; readonly grant: Grant }>()
  readonly #watch: Disposable | undefined

  constructor(parts: DurableParts, store: DurableStore, { isHeld, replicaOf }: Neighbours) {
    this.#replicaOf = replicaOf
    this.#isHeld = isHeld
    this.#parts = parts
    this.#store = store
    this.#watch = parts.group?.ownership.watchDurable((id) => this.releaseIfLost(id))
  }

  get(id: WorkloadId): DurableWorkload | undefined {
    return this.#workloads.get(id)?.workload
  }

  all(): readonly DurableWorkload[] {
    return [...this.#workloads.values()].map(({ workload }) => workload)
  }

  /** @throws why the workload is not loaded */
  require(id: WorkloadId): DurableWorkload {
    const workload = this.get(id)
    if (workload !== undefined) return workload
    if (this.#replicaOf(id) !== undefined)
      throw new DwcpError('ERR_CORE_UNSUPPORTED', `this is for programs, and ${id} is a machine`, { details: { workload: id } })
    throw this.failures.get(id) ?? new DwcpError('ERR_WORKLOAD_STATE', `${id} is recovering; try again when it runs`, { retryable: true })
  }

  /** Stops a program, or starts it. Call this in its turn. */
  async setStopped(id: WorkloadId, stoppedBy: StoppedBy | undefined): Promise<void> {
    const { logger, table } = this.#parts
    const workload = this.require(id)
    const former = workload.stoppedBy
    await workload.setStopped?.(stoppedBy).finally(() => table.changed(id))
    if (former !== stoppedBy) logger.info({ workload: id, stoppedBy }, `the program was ${stoppedBy ? 'stopped' : 'started'}`)
  }

  /** Lets requests reach a workload. */
  add(workload: DurableWorkload, grant: Grant): void {
    const { onChange, room, table } = this.#parts
    const { id } = workload
    this.failures.delete(id)
    this.#workloads.set(id, { workload, grant })
    room.restore(id, needsIn(workload.settings))
    table.addDurable(workload)
    workload.onChange(() => onChange(id))
    void workload.finished.then((end) => {
      if (end.kind === 'finished' || this.get(id) !== workload) return
      if (end.kind === 'failed') this.failures.set(id, isDwcpError(end.error.cause) ? end.error.cause : end.error)
      if (end.kind === 'closed')
        this.failures.set(id, new DwcpError('ERR_WORKLOAD_STATE', `${id} was closed; it goes on at the next start of its node`))
      this.#remove(id)
    })
    this.releaseIfLost(id)
  }

  /** Stops a workload without a checkpoint. Its files stay. */
  async release(id: WorkloadId): Promise<void> {
    const loaded = this.#workloads.get(id)
    if (loaded === undefined) return
    this.#remove(id)
    await loaded.workload.release(loaded.grant)
  }

  /** Stops a workload that has another owner now, or has ended. No request reaches it after this call. */
  releaseIfLost(id: WorkloadId): void {
    const { logger, ownership } = this.#parts
    const held = this.#workloads.get(id)?.grant
    const now = ownership.known(id)
    if (held && now && (now.epoch > held.epoch || (now.epoch === held.epoch && now.ended !== undefined)))
      this.release(id).catch((error: unknown) => logger.error({ workload: id, error }, 'a workload that has left could not be freed'))
  }

  /** Describes a durable workload that this node owns. */
  describe({
    workload: id,
    keepers = [],
    waitsFor,
  }: Grant & { readonly waitsFor?: keyof typeof WAITS_FOR }): Partial<Pick<WorkloadStatus, 'durable' | 'reason' | 'state'>> {
    const workload = this.get(id) ?? this.#replicaOf(id)
    const stats: Partial<DurableStats> | undefined = workload?.durableStats()
    const { unsafeBytes = 0, checkpointAgeMs = 0, error = this.failures.get(id) } = stats ?? {}
    const { settings } = workload ?? this.#store.list(id).find((each) => each.id === id) ?? {}
    const wanted = 1 + (this.#parts.rules.declaredOf(id)?.replicas ?? settings?.replicas ?? 0)
    const stoppedBy = this.get(id)?.stoppedBy
    const condition = (): DurableStatus['condition'] => {
      if (stats === undefined) return error === undefined ? 'recovering' : 'failed'
      if (stats.state === 'disk full') return 'held up'
      // The trap of a stopped program needs no action before its start.
      if (stats.state === 'failed' && stoppedBy === undefined) return 'failed'
      if (waitsFor !== undefined) return 'held up'
      return keepers.length < wanted ? 'short of copies' : 'running'
    }
    const durable = {
      condition: condition(),
      keepers: [...keepers],
      wanted,
      unsafeBytes,
      checkpointAgeMs,
      ...withoutUndefined({ lastTrap: stats?.lastTrap, isAsleep: stats?.isAsleep || undefined, stoppedBy }),
    }
    if (this.ending.has(id)) return { durable, reason: 'it is being ended' }
    if (workload && this.#isHeld(id)) return { durable, state: 'settling', reason: 'it is paused for a hand-over between clusters' }
    if (durable.condition === 'held up' && stats?.state !== 'disk full' && waitsFor) return { durable, reason: WAITS_FOR[waitsFor] }
    const waits = this.#parts.group !== undefined && isDwcpError(error, 'ERR_CORE_STORED_WORKLOAD') && !isOldCopy(error)
    return {
      durable: waits ? { ...durable, waitsForKeeper: true } : durable,
      ...withoutUndefined({ reason: error === undefined ? undefined : messageOf(error) }),
    }
  }

  /** The workloads that this node owns and cannot load, which the fleet does not list, and those whose checkpoints fail. */
  problems(): readonly ReportedProblem[] {
    const { table } = this.#parts
    const unsaved = this.all().flatMap((workload) => {
      const { id } = workload
      const { checkpointError, state } = workload.durableStats()
      if (checkpointError === undefined || state === 'disk full') return []
      return [
        { kind: 'workload', workload: id, message: `${id} cannot write a checkpoint, so its log grows: ${messageOf(checkpointError)}` },
      ]
    })
    const down = [...this.failures]
      .filter(([id]) => table.isDurable(id) && table.find(id) === undefined && !this.ending.has(id))
      .map(([id, error]) => ({ kind: 'workload', workload: id, message: `${id} is down: ${messageOf(error)}` }))
    return [...down, ...unsaved]
  }

  /** Stops all workloads with a last checkpoint. If one cannot be written, the next start replays the log. */
  async close(): Promise<void> {
    this.#watch?.[Symbol.dispose]()
    const closing = [...this.#workloads].map(async ([id, { workload }]) => {
      this.#remove(id)
      await workload
        .close()
        .catch((error: unknown) => this.#parts.logger.warn({ workload: id, error }, 'the last checkpoint could not be written'))
    })
    await Promise.all(closing)
  }

  #remove(id: WorkloadId): void {
    this.#workloads.delete(id)
    this.#parts.table.changed(id)
  }
}
