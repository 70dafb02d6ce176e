import { LinkedAbort, messageOf, sleepUntilAborted, unlessAborted, withoutUndefined } from '@dwcp/base'
import {
  type Address,
  type Clock,
  DwcpError,
  type Grant,
  isDwcpError,
  type Logger,
  type NodeId,
  type OwnershipLedger,
  type Workload,
  type WorkloadId,
} from '@dwcp/interface'
import type { MigrationPhase, WasmWorkload } from '@dwcp/migration'
import { RETRY_MS } from '../limits.js'
import type { DurableStatus } from './durable-types.js'
import type { WorkloadLocation } from './request-server.js'

/**
 * The state of a workload, as far as this node knows:
 * - `running`: it runs here.
 * - `leaving`: it is here, and a migration is in progress.
 * - `settling`: it was offered to another node that does not say whether it took over, or it was lost with an earlier process and the
 *   group does not know yet. It runs nowhere until that is settled.
 * - `moved`: it is on `owner`. A member of a group also knows workloads that were never here.
 * - `ended`: it has finished, was closed, has failed or was lost with its process. `reason` says which.
 * - `waiting`: it was given to this node, which has not begun to run it. The source takes it back, or says that it no longer can. A
 *   durable workload also waits while it is recovering or has failed.
 */
export type WorkloadState = 'running' | 'leaving' | 'settling' | 'moved' | 'ended' | 'waiting'

/** Where one workload is, as far as this node knows. */
export interface WorkloadStatus {
  readonly id: WorkloadId
  readonly state: WorkloadState
  readonly epoch: number
  readonly owner?: NodeId
  readonly address?: Address
  readonly reason?: string
  readonly phase?: MigrationPhase
  /** Present for a durable workload that this node owns. */
  readonly durable?: DurableStatus
}

interface Entry {
  readonly workload: WasmWorkload
  /** Ends the watch over the right to run it. */
  watch: AbortController
}

interface TableParts {
  readonly self: NodeId
  readonly ownership: OwnershipLedger
  readonly address: (node: NodeId) => Address | undefined
  /** The phase of a workload's migration to another node. */
  readonly phase: (workload: WorkloadId) => MigrationPhase | undefined
  /** Describes a workload of this node if it is durable. */
  readonly describeDurable: (grant: Grant) => Pick<WorkloadStatus, 'durable' | 'reason'> | undefined
  readonly onChange: (workload: WorkloadId) => void
  readonly clock: Clock
  readonly logger: Logger
}

/** How long a closing node waits until its group knows which workloads have ended with it. Otherwise the node's next process reports it. */
const CLOSE_TIMEOUT_MS = 2_000

/** The workloads that run here, and what ownership knows of the others. */
export class WorkloadTable {
  readonly #parts: TableParts
  readonly #local = new Map<WorkloadId, Entry>()
  /** These are only listed here. The table never stops or ends them. */
  readonly #durable = new Map<WorkloadId, WasmWorkload>()
  readonly #freeing = new Set<Promise<void>>()
  readonly #closing = new AbortController()
  #isClosed = false

  constructor(parts: TableParts) {
    this.#parts = parts
  }

  /** Starts a new workload here. If that fails, its name is free again. */
  async begin(workload: WasmWorkload): Promise<void> {
    const { ownership } = this.#parts
    let isCreated = false
    try {
      const created = await ownership.create(workload.id)
      isCreated = true
      const grant = await ownership.activate(created)
      await workload.start(grant)
      // Closing has not seen this workload, whose thread would keep the process alive.
      if (this.#isClosed) throw new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} was closed while ${workload.id} started`)
      this.add(workload, grant)
    } catch (error) {
      await workload.close()
      // This is not awaited, since it may take long to reach a group.
      if (isCreated) void this.#recordEndInBackground(workload.id, `could not begin: ${messageOf(error)}`)
      throw error
    }
  }

  add(workload: Workload, grant: Grant): void {
    if (!isWasmWorkload(workload)) throw new TypeError(`${workload.id} is not a workload of a driver that this node has`)
    const entry = { workload, watch: new AbortController() }
    this.#local.set(workload.id, entry)
    this.#watchGrant(entry, grant)
    void workload.finished.then(async (end) => {
      if (this.#local.get(workload.id) !== entry) return
      if (end.kind === 'finished') return
      this.#remove(entry)
      if (end.kind === 'failed') await this.#recordEndInBackground(workload.id, `failed: ${end.error.message}`)
      this.#parts.onChange(workload.id)
    })
    this.#parts.onChange(workload.id)
  }

  addDurable(workload: WasmWorkload): void {
    this.#durable.set(workload.id, workload)
    this.#parts.onChange(workload.id)
  }

  removeDurable(id: WorkloadId): void {
    this.#durable.delete(id)
    this.#parts.onChange(id)
  }

  find(id: WorkloadId): WasmWorkload | undefined {
    return this.#local.get(id)?.workload ?? this.#durable.get(id)
  }

  /** Call this when a migration of `id` is over. Ownership knows its result. */
  settle(id: WorkloadId): void {
    const entry = this.#local.get(id)
    if (this.#durable.has(id)) this.#parts.onChange(id)
    if (entry === undefined) return
    const grant = this.#parts.ownership.known(id)
    if (grant !== undefined && this.#isOwn(grant)) this.#watchGrant(entry, grant)
    // A paused copy may be left if this node closes before the target has said that the workload runs there.
    else void this.#free(entry)
    this.#parts.onChange(id)
  }

  /** Ends a workload. It is stopped first, since another one may take its name as soon as its end is known. */
  async end(id: WorkloadId, reason: string): Promise<void> {
    const entry = this.#local.get(id)
    if (entry === undefined) return
    await this.#free(entry)
    await this.#recordEnd(id, reason)
    this.#parts.onChange(id)
  }

  location(id: WorkloadId): WorkloadLocation | undefined {
    const grant = this.#parts.ownership.known(id)
    if (grant === undefined || grant.ended !== undefined || grant.owner === this.#parts.self) return undefined
    const { epoch, owner } = grant
    return { owner, epoch, ...withoutUndefined({ address: this.#parts.address(owner) }) }
  }

  names(): readonly WorkloadId[] {
    return [...this.#local.keys(), ...this.#durable.keys()]
  }

  status(id: WorkloadId): WorkloadStatus {
    const grant = this.#parts.ownership.known(id)
    if (grant === undefined) throw new RangeError(`nothing is known of ${id}`)
    return this.#describe(grant)
  }

  statuses(): readonly WorkloadStatus[] {
    return this.#parts.ownership.allKnown().map((grant) => this.#describe(grant))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const here = [...this.#local.values()]
    for (const entry of here) void this.#free(entry)
    await Promise.all(this.#freeing)
    const written = Promise.all(here.map(({ workload }) => this.#recordEndInBackground(workload.id, 'ended with its node')))
    using late = new LinkedAbort().abortAfter(this.#parts.clock, CLOSE_TIMEOUT_MS, () => undefined)
    await unlessAborted(late.signal, written).catch(() => undefined)
    this.#closing.abort(new Error('the node is closed'))
  }

  #describe(grant: Grant): WorkloadStatus {
    const { workload: id, active, ended, epoch, owner } = grant
    const workload = this.find(id)
    const phase = workload && this.#parts.phase(id)
    if (ended !== undefined) return { id, state: 'ended', epoch, reason: ended }
    if (owner !== this.#parts.self) {
      const state = phase === undefined ? 'moved' : 'leaving'
      return { id, state, epoch, owner, ...withoutUndefined({ address: this.#parts.address(owner), phase }) }
    }
    const kept = this.#parts.describeDurable(grant)
    if (kept && (workload === undefined || kept.durable?.condition === 'failed')) return { id, state: 'waiting', epoch, owner, ...kept }
    if (workload === undefined) return { id, state: active ? 'settling' : 'waiting', epoch, owner }
    const state = phase === 'settling' ? 'settling' : phase === undefined ? 'running' : 'leaving'
    return { id, state, epoch, owner, ...withoutUndefined({ phase }), ...kept }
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
        await this.#recordEnd(grant.workload, `lost: ${change.reason}`)
        onChange(grant.workload)
      }
    }
    follow().catch((error: unknown) => {
      if (!signal.aborted) logger.error({ workload: grant.workload, error }, 'the right to run a workload can no longer be watched')
    })
  }

  #remove(entry: Entry): void {
    entry.watch.abort()
    this.#local.delete(entry.workload.id)
  }

  #free(entry: Entry): Promise<void> {
    this.#remove(entry)
    const freed = entry.workload.close().finally(() => this.#freeing.delete(freed))
    this.#freeing.add(freed)
    return freed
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
    const { clock, logger, ownership } = this.#parts
    const { signal } = this.#closing
    // Repeats until the group can be reached, or this node closes.
    while (!signal.aborted) {
      const grant = ownership.known(id)
      if (grant === undefined || !this.#isOwn(grant)) return
      try {
        return await ownership.end(grant, reason)
      } catch (error) {
        if (isDwcpError(error, 'ERR_OWNERSHIP_EPOCH')) return
        if (!isDwcpError(error) || !error.retryable) throw error
        logger.warn({ workload: id, error }, 'a workload has ended, and its group cannot be told yet; trying again')
      }
      await sleepUntilAborted(clock, RETRY_MS, signal)
    }
  }
}

function isWasmWorkload(workload: Workload): workload is WasmWorkload {
  return 'request' in workload && 'finished' in workload
}
