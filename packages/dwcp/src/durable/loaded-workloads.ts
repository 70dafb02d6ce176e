import { messageOf, withoutUndefined } from '@dwcp/base'
import { DwcpError, type Grant, type HostedWorkload, isDwcpError, type NodeId, type PrimaryReplica, type WorkloadId } from '@dwcp/interface'
import type { ReplicaSetStatus } from '@dwcp/migration/internal/durable'
import { membersOf } from '../certificates/group-members.js'
import { WAITS_FOR_DISK } from '../fleet/node-filter.js'
import { withKind, withMemory } from '../fleet/room.js'
import type { DurableStatus } from '../workloads/durable-types.js'
import { reasonFor } from '../workloads/end-reason.js'
import type { ReportedProblem } from '../workloads/health-types.js'
import { notNowError } from '../workloads/stopped.js'
import { LOST_IN_WORDS, statusInWords, type WorkloadStatus } from '../workloads/workload-status.js'
import type { DurableParts } from './durable-parts.js'
import type { ReplicaStores } from './replica-stores.js'
import { defaultReplicas, needsIn } from './settings.js'
import { isOldCopy } from './workload-marks.js'

const WAITS_FOR: Readonly<Record<'copies' | 'group' | 'disk', string>> = {
  copies: 'it answers nothing while it is short of copies ("whenFewer: wait"); start or add a member, or lower "replicas"',
  group: 'it answers nothing, since a replica is gone and no majority of the group can drop it; start the missing members',
  disk: WAITS_FOR_DISK,
}
/** For so many members at most, the status says why they have no copy. */
const REASONS_MAX = 4
/** A workload that has not been loaded after this time is a problem, although nothing has failed. */
const LOAD_MS = 10_000

/** A durable workload on its owner. */
export type Primary = HostedWorkload & { readonly replica: PrimaryReplica }

interface Entry {
  readonly workload: Primary
  readonly grant: Grant
  readonly kind: string
}

/** What the loaded workloads need of their life cycle. */
interface LifeCycle {
  readonly stores: ReplicaStores
  isHeld(workload: HostedWorkload): boolean
  /** Runs a task in the workload's turn, and logs its failure. */
  later(id: WorkloadId, task: () => Promise<void>): void
  end(id: WorkloadId, reason: string): Promise<void>
}

/** Whether a workload has failed only because another keeper may have a newer copy. It then goes on by itself. */
export const waitsForKeeper = (error: unknown): boolean => isDwcpError(error, 'ERR_CORE_STORED_WORKLOAD') && !isOldCopy(error)

const hasReplica = (grant: Grant | undefined): boolean => (grant?.keepers?.length ?? 0) > 1

const outlivesNode = (workload: HostedWorkload): boolean => workload.detach !== undefined

/**
 * The durable workloads that run on this node, and why others that it owns do not. One that outlives its node is there before and after
 * this object, so the node's table lists it, records its end and detaches it. The others are hosted here.
 */
export class LoadedWorkloads {
  /** The errors that keep workloads from being loaded. A trap is none of them, since a trapped workload stays loaded. */
  readonly failures: Map<WorkloadId, unknown> = new Map()
  /** The workloads that were released to be ended, until their end is recorded. */
  readonly ending: Set<WorkloadId> = new Set()
  /** The workloads of this node of which no keeper had a copy when all were last asked. */
  readonly withoutCopies: Set<WorkloadId> = new Set()
  readonly #parts: DurableParts
  readonly #life: LifeCycle
  readonly #entries = new Map<WorkloadId, Entry>()
  #watch: Disposable | undefined
  /** Whether this process has seen the group large enough to give a replica by default. */
  #hadDefault = false
  #replicatedAtStart: ReadonlySet<WorkloadId> | undefined
  /** When each workload that is still being loaded was first seen so. */
  #loadingSinceMs = new Map<WorkloadId, number>()

  constructor(parts: DurableParts, life: LifeCycle) {
    this.#parts = parts
    this.#life = life
  }

  /** Call this when the group has answered. From then on, a workload that belongs to another node is stopped. */
  follow(): void {
    this.#replicatedAtStart = new Set(this.#parts.ownership.allKnown().flatMap((grant) => (hasReplica(grant) ? [grant.workload] : [])))
    this.#watch = this.#parts.group?.ownership.watchDurable((id) => this.releaseIfLost(id))
    for (const id of this.#parts.table.names()) this.releaseIfLost(id)
  }

  get(id: WorkloadId): Primary | undefined {
    return this.#entries.get(id)?.workload
  }

  kindOf(id: WorkloadId): string | undefined {
    return this.#entries.get(id)?.kind ?? this.#life.stores.kindOf(id)
  }

  all(): readonly Primary[] {
    return [...this.#entries.values()].map(({ workload }) => workload)
  }

  /** The workload, unless the node's table lists it by itself. */
  hosted(id: WorkloadId): Primary | undefined {
    const workload = this.get(id)
    return workload && !outlivesNode(workload) ? workload : undefined
  }

  allHosted(): readonly Primary[] {
    return this.all().filter((workload) => !outlivesNode(workload))
  }

  /** @throws why the workload is not loaded */
  require(id: WorkloadId): Primary {
    const workload = this.get(id)
    if (workload !== undefined) return workload
    const { table } = this.#parts
    throw this.refusalOf(id) ?? notNowError('ERR_WORKLOAD_STATE', id, table.isDurable(id) ? table.status(id).status : 'unknown')
  }

  /** Lets requests and orders reach a workload. */
  add(workload: Primary, grant: Grant, kind: string): void {
    const { onChange, room, table } = this.#parts
    const { id, replica } = workload
    this.failures.delete(id)
    this.withoutCopies.delete(id)
    this.#entries.set(id, { workload, grant, kind })
    room.restore(id, withKind(needsIn(replica.settings), kind))
    if (outlivesNode(workload)) void this.#followMemory(workload)
    if (!outlivesNode(workload)) table.addDurable(workload)
    else if (table.find(id) !== workload) table.add(workload, grant)
    else onChange(id)
    replica.onChange?.(() => onChange(id))
    void workload.finished.then((end) => {
      if (end.kind === 'finished' || this.get(id) !== workload) return
      const isHosted = !outlivesNode(workload)
      if (end.kind === 'failed') this.failures.set(id, isDwcpError(end.error.cause) ? end.error.cause : end.error)
      if (end.kind === 'closed' && isHosted)
        this.failures.set(id, new DwcpError('ERR_WORKLOAD_STATE', `${id} was closed; it resumes at the next start of its node`))
      if (end.kind === 'exited' && isHosted) this.#life.end(id, reasonFor(end)).catch((error: unknown) => this.#report(id, error))
      this.#remove(id)
    })
  }

  /** Stops a workload without a checkpoint. Its copy stays. */
  async release(id: WorkloadId): Promise<void> {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    this.#remove(id)
    await entry.workload.release(entry.grant)
  }

  /** Stops a workload that has another owner now, or has ended. No request reaches a hosted one after this call. */
  releaseIfLost(id: WorkloadId): void {
    const { ownership, self, table } = this.#parts
    const now = ownership.known(id)
    if (now?.ended === undefined && now?.owner !== self) this.failures.delete(id)
    if (now?.ended !== undefined || now?.owner !== self) this.withoutCopies.delete(id)
    const { grant: held, workload = this.#watch && table.find(id) } = this.#entries.get(id) ?? {}
    if (workload?.replica === undefined) return
    // One that has outlived an earlier process has no grant yet. It stays while the workload is active on this node.
    const isLost =
      held === undefined
        ? !(now?.owner === self && now.active && now.ended === undefined && now.keepers !== undefined)
        : now !== undefined && (now.epoch > held.epoch || (now.epoch === held.epoch && now.ended !== undefined))
    if (!isLost) return
    // The turn keeps an arrival away from files that a process still has open. A hosted workload may hold that turn itself, at its gate.
    if (!outlivesNode(workload)) this.release(id).catch((error: unknown) => this.#report(id, error))
    else this.#life.later(id, () => (now === undefined || now.ended !== undefined ? workload.close() : workload.release(now)))
  }

  /** How many other nodes should keep a copy now. Undefined if this node does not know the workload's settings. */
  replicasOf(id: WorkloadId): number | undefined {
    const { group, ownership, rules } = this.#parts
    const declared = rules.declaredOf(id)
    const settings = declared?.replicas === undefined ? (this.get(id)?.replica ?? this.#life.stores.get(id))?.settings : undefined
    if (settings === undefined || settings.replicas > 0) return declared?.replicas ?? settings?.replicas
    if (group === undefined || (declared === undefined && !needsIn(settings).hasDefaultReplicas)) return 0
    const byDefault = defaultReplicas(group.group)
    this.#hadDefault ||= byDefault > 0
    // A group that has become smaller keeps the replica that it has. The copy that a move leaves behind is none.
    const mayKeep = this.#hadDefault || (this.#replicatedAtStart?.has(id) ?? true)
    return mayKeep && hasReplica(ownership.known(id)) ? 1 : byDefault
  }

  /** Whether the copy here is missing or damaged, and no other keeper has one. The files may come back, so this node stays the owner. */
  isCopyLost(id: WorkloadId): boolean {
    const { group, ownership } = this.#parts
    if (group === undefined || !isDwcpError(this.failures.get(id), 'ERR_WORKLOAD_DAMAGED')) return false
    return this.withoutCopies.has(id) || !hasReplica(ownership.known(id))
  }

  /** What a caller is told of a workload that cannot be loaded. The code of a lost one stays, since clients know that it may pass. */
  refusalOf(id: WorkloadId): unknown {
    const cause = this.failures.get(id)
    if (!this.isCopyLost(id)) return cause
    return new DwcpError('ERR_WORKLOAD_DAMAGED', `workload ${id} is ${LOST_IN_WORDS}`, { cause, details: { workload: id, status: 'lost' } })
  }

  /** Describes a durable workload that this node owns. */
  describe(grant: Grant & Partial<ReplicaSetStatus>): Partial<Pick<WorkloadStatus, 'durable' | 'reason' | 'state'>> {
    const { peers, self } = this.#parts
    const { workload: id } = grant
    const keepers = (grant.keepers ?? []).filter((node) => node === self || peers.whyCannotRun(id, node) === undefined)
    const waitsFor = peers.hasFailedDisk(self) ? 'disk' : grant.waitsFor
    const workload = this.get(id)
    const stats = workload?.replica.durableStats()
    const { unsafeBytes = 0, checkpointAgeMs = 0, error = this.failures.get(id) } = stats ?? {}
    const wanted = 1 + (this.replicasOf(id) ?? 0)
    const stoppedBy = workload?.stoppedBy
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
      keepers,
      wanted,
      unsafeBytes,
      checkpointAgeMs,
      ...withoutUndefined({ lastTrap: stats?.lastTrap, isAsleep: stats?.isAsleep || undefined, stoppedBy }),
    }
    if (this.ending.has(id)) return { durable, reason: 'it is being ended' }
    if (workload && this.#life.isHeld(workload))
      return { durable, state: 'settling', reason: 'it is paused for a hand-over between clusters' }
    if (durable.condition === 'held up' && stats?.state !== 'disk full' && waitsFor) return { durable, reason: WAITS_FOR[waitsFor] }
    if (durable.condition === 'short of copies') return { durable, ...withoutUndefined({ reason: this.#whyShort({ ...grant, keepers }) }) }
    if (this.isCopyLost(id)) return { durable: { ...durable, keepers: [], isCopyLost: true }, reason: messageOf(error) }
    const waits = this.#parts.group !== undefined && waitsForKeeper(error)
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
      const { checkpointError, state } = workload.replica.durableStats()
      if (checkpointError === undefined || state === 'disk full') return []
      return [
        { kind: 'workload', workload: id, message: `${id} cannot write a checkpoint, so its log grows: ${messageOf(checkpointError)}` },
      ]
    })
    const down = [...this.failures]
      .filter(([id]) => table.isDurable(id) && table.find(id) === undefined && !this.ending.has(id))
      .map(([id, error]) => ({
        kind: 'workload',
        workload: id,
        message: `${id} ${statusInWords(table.status(id).status)}: ${messageOf(error)}`,
      }))
    return [...down, ...this.#overdue(), ...unsaved, ...this.#life.stores.problems]
  }

  /** Stops the hosted workloads with a last checkpoint. If one cannot be written, the next start replays the log. */
  async close(): Promise<void> {
    this.#watch?.[Symbol.dispose]()
    const closing = this.allHosted().map(async (workload) => {
      this.#remove(workload.id)
      await workload
        .close()
        .catch((error: unknown) => this.#parts.logger.warn({ workload: workload.id, error }, 'the last checkpoint could not be written'))
    })
    await Promise.all(closing)
  }

  /** The settings have the needs of a machine's start, and a replica boots it with the memory that its own definition gives it. */
  async #followMemory(workload: Primary): Promise<void> {
    const { onChange, room } = this.#parts
    const { id } = workload
    const { memoryBytes = 0 } = (await workload.stats().catch(() => undefined)) ?? {}
    const needs = withMemory(room.needsOf(id), memoryBytes)
    if (this.get(id) !== workload || needs.demand.memoryBytes === room.needsOf(id).demand.memoryBytes) return
    room.restore(id, needs)
    onChange(id)
  }

  #overdue(): readonly ReportedProblem[] {
    const { clock, ownership, table } = this.#parts
    const nowMs = clock.monotonicMs()
    const isLoading = (id: WorkloadId): boolean =>
      table.find(id) === undefined && table.isDurable(id) && !this.failures.has(id) && table.status(id).status === 'recovering'
    const loading = ownership.allKnown(this.#parts.self).flatMap(({ workload }) => (isLoading(workload) ? [workload] : []))
    this.#loadingSinceMs = new Map(loading.map((id) => [id, this.#loadingSinceMs.get(id) ?? nowMs]))
    return [...this.#loadingSinceMs].flatMap(([id, sinceMs]) =>
      nowMs - sinceMs < LOAD_MS
        ? []
        : [{ kind: 'workload', workload: id, message: `${id} does not answer: it has been recovering for over ${LOAD_MS / 1000} s` }],
    )
  }

  /** Says for each member why it has no copy. */
  #whyShort({ failures, keepers = [], workload }: Grant & Partial<ReplicaSetStatus>): string | undefined {
    const { group, peers } = this.#parts
    const others = (group === undefined ? [] : membersOf(group.group)).filter((node) => !keepers.includes(node))
    if (others.length === 0) return 'the group has no further member: add one, or lower "replicas"'
    const tried = others.toSorted((one, other) => Number(failures?.has(other)) - Number(failures?.has(one)))
    const whyNot = (node: NodeId): string[] => {
      const why = peers.whyNoKeeper(workload, node) ?? failures?.get(node)
      return why === undefined ? [] : [`${node}: ${why}`]
    }
    return tried.slice(0, REASONS_MAX).flatMap(whyNot).join('; ') || undefined
  }

  #remove(id: WorkloadId): void {
    this.#entries.delete(id)
    this.#parts.table.changed(id)
  }

  #report(workload: WorkloadId, error: unknown): void {
    this.#parts.logger.error({ workload, error }, 'a workload that has left could not be freed')
  }
}
