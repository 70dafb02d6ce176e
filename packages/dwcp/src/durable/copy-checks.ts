import { disposable, LinkedAbort, messageOf, SerialQueue, sleep, sleepUntilAborted, unlessAborted, withoutUndefined } from '@dwcp/base'
import {
  type CopyCheck,
  type CopyVerdict,
  DwcpError,
  isDwcpError,
  type NodeId,
  type StoredWorkload,
  type WorkloadId,
} from '@dwcp/interface'
import type { Replicator } from '@dwcp/migration/internal/durable'
import { VERIFY_BYTES_PER_SECOND } from '../limits.js'
import type { ReportedProblem } from '../workloads/health-types.js'
import { type CopyFinding, type CopyStatus, NO_CHECKS } from './copy-types.js'
import type { DurableParts } from './durable-parts.js'
import type { LoadedWorkloads } from './loaded-workloads.js'
import type { ReplicaStores } from './replica-stores.js'

/** What the checks need of the life cycle. */
interface LifeCycle {
  readonly stores: ReplicaStores
  readonly loaded: LoadedWorkloads
  readonly keepers: Replicator | undefined
  readonly closing: AbortSignal
  busy(id: WorkloadId): Promise<void> | undefined
  owned(id: WorkloadId): unknown
}

/** What the checks have found out about one copy. */
interface Known extends Pick<CopyVerdict, 'difference' | 'verifiedMs' | 'writtenMs'> {
  /** A fault that nothing could mend. Only a check that goes as deep can say that it is over. */
  readonly lasting?: { readonly fault: string; readonly depth: CopyCheck['depth'] } | undefined
}

/** The pauses between two rounds over all copies. */
const PAUSE_MS = { files: 3_000, bytes: 15_000 } as const
/** How long a sleeper's copy is left out of the rounds once it was found good. With the rests of a node, that is a minute for its files. */
const SLEEPER_MS = { files: 45_000, bytes: 86_400_000 } as const
/** What opening the files of a copy counts as, so that the rate also bounds the work for many small copies. */
const COPY_BYTES = 256 << 10
/** A look at the files rests this long after each copy. */
const LOOK_REST_MS = 1
/** A check that makes no progress for this long is given up, so that one disk or process that hangs does not stop all others. */
const STALL_MS = { files: 10_000, bytes: 60_000 } as const
/** How often, and how many times, an ordered check looks whether the copy of a workload that has ended is still being put away. */
const RETIRING = { lookMs: 50, looks: 100 } as const
/** The comparison after a move waits until the first answers are out, and is repeated if a replica has yet to catch up. */
const AFTER_MOVE = { pauseMs: 1_500, tries: 5 } as const

const leftInWords = (id: WorkloadId): string =>
  `${id} was lost, and this copy is left: "dwcp revive ${id}" resumes from it, and "dwcp end ${id}" gives it up`

/**
 * Checks the copies on this node in the background, whatever their kind. A frequent round looks for files that are gone or cut, and a paced
 * one reads each byte. A bad copy is written anew if its workload can do that. Otherwise it stops counting, and a good one takes its place.
 * The last copy is only reported.
 */
export class CopyChecks {
  /** How many bytes the checks that were ordered have read since this node started. */
  orderedBytes = 0
  readonly #parts: DurableParts
  readonly #life: LifeCycle
  readonly #known = new Map<WorkloadId, Known>()
  /** The same for the disks of workloads that are off. Their drivers keep the faults. */
  readonly #atRest = new Map<WorkloadId, CopyVerdict>()
  /** When a check has last found nothing wrong with each copy. */
  readonly #goodMs = { files: new Map<WorkloadId, number>(), bytes: new Map<WorkloadId, number>() }
  /** The workloads whose comparison after a move has not ended. */
  readonly #arrived = new WeakSet<object>()
  /** Only one round reads bytes at a time. */
  readonly #reads = new SerialQueue()
  /** Ends the round that reads in the background. */
  #background: LinkedAbort | undefined
  /** The copy that the background has read last. A round that an order has ended goes on behind it. */
  #lastRead = ''
  /** The orders that wait together are one round, so that thousands of them read a shared file only once. */
  #waitingRound: object | undefined

  constructor(parts: DurableParts, life: LifeCycle) {
    this.#parts = parts
    this.#life = life
  }

  start(): void {
    const { verifyBytesPerSecond = VERIFY_BYTES_PER_SECOND } = this.#parts
    void this.#repeat('files', () => this.#round(this.#due('files'), 'files', this.#life.closing))
    if (verifyBytesPerSecond > 0) void this.#repeat('bytes', () => this.#readInBackground(verifyBytesPerSecond))
  }

  /** Reads all copies, or that of one workload, as fast as the disk allows. @returns what is wrong, also if it was mended at once */
  async verify(only: WorkloadId | undefined, signal: AbortSignal): Promise<readonly CopyFinding[]> {
    using ending = new LinkedAbort(signal, this.#life.closing)
    this.#background?.abort()
    const round = (this.#waitingRound ??= {})
    const read = (): Promise<readonly CopyFinding[]> => {
      if (this.#waitingRound === round) this.#waitingRound = undefined
      return this.#round(this.#names(only), 'bytes', ending.signal, { round })
    }
    return await unlessAborted(ending.signal, this.#reads.run(read))
  }

  /** Verifies the copy of a workload that this node owns, and then those on other `nodes`. @returns what is wrong with any */
  async compare(id: WorkloadId, nodes: readonly NodeId[], signal: AbortSignal): Promise<readonly CopyFinding[]> {
    const own = await this.verify(id, signal)
    if (own.length > 0) return own.filter(({ reason }) => reason !== NO_CHECKS)
    // An owner without the right to ask has only its own copy to go by. Its replicas check theirs in the background.
    const unlessDenied = (error: unknown): readonly CopyFinding[] | Promise<never> =>
      isDwcpError(error, 'ERR_CORE_DENIED') ? [] : Promise.reject(error)
    return (await Promise.all(nodes.map((node) => this.#parts.peers.verifyOn(node, id, signal).catch(unlessDenied)))).flat()
  }

  /** A workload that has just arrived may run on a copy that has rotted, or have left only such ones behind. */
  async compareAfterMove(id: WorkloadId): Promise<void> {
    const { closing, loaded } = this.#life
    const workload = loaded.get(id)
    if (workload === undefined) return
    this.#arrived.add(workload)
    using _pending = disposable(() => void this.#arrived.delete(workload))
    for (let tries = 0; tries < AFTER_MOVE.tries; tries++) {
      await sleepUntilAborted(this.#parts.clock, AFTER_MOVE.pauseMs, closing)
      const [, ...replicas] = this.#life.keepers?.status(id)?.keepers ?? []
      if (closing.aborted || loaded.get(id) !== workload || replicas.length === 0) return
      // The checks log and mend what they find, and the background does what is not done here.
      const found = await this.compare(id, replicas, closing).catch(() => undefined)
      if (found?.every(({ outcome }) => outcome !== 'not verified')) return
    }
  }

  /** Whether {@link compareAfterMove} is still to come, or under way. */
  hasJustArrived(id: WorkloadId): boolean {
    const workload = this.#life.loaded.get(id)
    return workload !== undefined && this.#arrived.has(workload)
  }

  /** Describes the copies on this node, sorted by name. It reads no disk. */
  list(only?: WorkloadId): readonly CopyStatus[] {
    return this.#names(only).map((id): CopyStatus => {
      const stored = this.#life.stores.get(id)
      if (stored !== undefined) return this.#describe(stored)
      const { fault: reason, verifiedMs } = this.#atRest.get(id) ?? {}
      const state = reason === undefined ? 'healthy' : 'bad'
      return { workload: id, node: this.#parts.self, role: 'off', state, ...withoutUndefined({ reason, verifiedMs }) }
    })
  }

  problems(): readonly ReportedProblem[] {
    const { keepers, stores } = this.#life
    const left = stores
      .list()
      .flatMap(({ id }) => (keepers?.isLeftOver(id) ? [{ kind: 'leftover', workload: id, message: leftInWords(id) }] : []))
    const bad = [...this.#known].flatMap(([id, { difference, lasting }]) => {
      const problem = (message: string): readonly ReportedProblem[] => [{ kind: 'copy', workload: id, message }]
      if (lasting !== undefined) return problem(`the copy of ${id} is bad, and no good one can take its place: ${lasting.fault}`)
      return difference === undefined ? [] : problem(`the disks of ${id} may be bad: ${difference}; all copies are kept`)
    })
    return [...bad, ...left]
  }

  #names(only?: WorkloadId): readonly WorkloadId[] {
    const names = new Set([...this.#life.stores.list(only).map(({ id }) => id), ...(this.#parts.disks()?.resting() ?? [])])
    return [...names].filter((id) => only === undefined || id === only).sort()
  }

  #describe({ content, damage, id, verifiedMs: comparedMs }: StoredWorkload): CopyStatus {
    const { clock, ownership, self } = this.#parts
    const { keepers, loaded } = this.#life
    const { difference, lasting, verifiedMs: checkedMs, writtenMs } = this.#known.get(id) ?? {}
    const verifiedMs = Math.max(checkedMs ?? 0, comparedMs ?? 0) || undefined
    const grant = ownership.known(id)
    const isListed = grant?.ended === undefined && grant?.keepers?.includes(self) === true
    const fault = damage ?? lasting?.fault
    const sinceWriteMs = writtenMs ? Math.max(0, clock.nowMs() - writtenMs) : undefined
    const ageMs = keepers?.ageMsOf(id) ?? (loaded.get(id) === undefined ? sinceWriteMs : 0)
    const isWhole = content !== undefined
    return {
      workload: id,
      node: self,
      role: this.#life.owned(id) ? 'owner' : isListed ? 'replica' : 'spare',
      state: fault !== undefined ? 'bad' : !isWhole ? 'incomplete' : difference === undefined ? 'healthy' : 'differs',
      ...withoutUndefined({
        reason: fault ?? difference ?? (keepers?.isLeftOver(id) ? leftInWords(id) : undefined),
        position: content?.ends.at(-1),
      }),
      ...(isWhole && withoutUndefined({ ageMs, verifiedMs })),
    }
  }

  #isAsleep(id: WorkloadId): boolean {
    const workload = this.#life.loaded.get(id)
    return workload === undefined ? this.#parts.peers.isAsleep(id) : workload.sleep !== undefined
  }

  /** The copies that the background checks now. */
  #due(depth: CopyCheck['depth']): readonly WorkloadId[] {
    const goodMs = this.#goodMs[depth]
    const sinceMs = this.#parts.clock.monotonicMs() - SLEEPER_MS[depth]
    for (const id of goodMs.keys()) if (this.#life.stores.get(id)?.content === undefined) goodMs.delete(id)
    return this.#names().filter((id) => !this.#isAsleep(id) || (goodMs.get(id) ?? sinceMs) <= sinceMs)
  }

  async #repeat(depth: CopyCheck['depth'], round: () => Promise<unknown>): Promise<void> {
    const { closing } = this.#life
    const pause = this.#parts.activity.pauses(PAUSE_MS[depth], closing)
    while (!closing.aborted) {
      await pause(this.#due(depth).length > 0)
      // A round rejects only when it is ended.
      await round().catch(() => undefined)
    }
  }

  async #readInBackground(bytesPerSecond: number): Promise<void> {
    using ending = new LinkedAbort(this.#life.closing)
    this.#background = ending
    await this.#reads.run(() => {
      const names = this.#due('bytes')
      const next = names.findLastIndex((id) => id <= this.#lastRead) + 1
      return this.#round([...names.slice(next), ...names.slice(0, next)], 'bytes', ending.signal, { bytesPerSecond })
    })
  }

  /** Without `bytesPerSecond`, a round that reads bytes was ordered. */
  async #round(
    names: readonly WorkloadId[],
    depth: CopyCheck['depth'],
    signal: AbortSignal,
    { bytesPerSecond, round = {} }: { readonly bytesPerSecond?: number; readonly round?: object } = {},
  ): Promise<readonly CopyFinding[]> {
    const { clock, logger, self } = this.#parts
    const isOrdered = depth === 'bytes' && bytesPerSecond === undefined
    const findings: CopyFinding[] = []
    for (const id of this.#known.keys()) if (depth === 'bytes' && this.#life.stores.get(id) === undefined) this.#known.delete(id)
    for (const id of this.#atRest.keys()) if (!this.#parts.disks()?.isResting(id)) this.#atRest.delete(id)
    for (const id of names) {
      signal.throwIfAborted()
      using ending = new LinkedAbort(signal)
      const stalled = (): Error => new DwcpError('ERR_CORE_NO_ANSWER', `its check has made no progress for ${STALL_MS[depth]} ms`)
      const rest = async (restMs: number): Promise<void> => {
        ending.abortAfter(clock, restMs + STALL_MS[depth], stalled)
        await (restMs > 0 ? sleep(clock, restMs, ending.signal) : new Promise(setImmediate))
        ending.signal.throwIfAborted()
      }
      const restMsFor = (bytes: number): number => (bytesPerSecond === undefined ? 0 : (1000 * bytes) / bytesPerSecond)
      const pace = (bytes: number): Promise<void> => {
        if (isOrdered) this.orderedBytes += bytes
        return rest(restMsFor(bytes))
      }
      const found = findings.length
      try {
        await rest(depth === 'bytes' ? restMsFor(COPY_BYTES) : this.#isAsleep(id) ? 0 : LOOK_REST_MS)
        for (let looks = 0; isOrdered && looks < RETIRING.looks && this.#isRetiring(id); looks++) await rest(RETIRING.lookMs)
        findings.push(...(await this.#check(id, { depth, isOrdered, round, pace, signal: ending.signal })))
      } catch (error) {
        signal.throwIfAborted()
        // A copy that is no longer needed may be deleted while it is read.
        if (this.#life.stores.get(id) === undefined && !this.#parts.disks()?.isResting(id)) continue
        logger.debug({ workload: id, error }, 'a copy could not be checked')
        findings.push({ workload: id, node: self, outcome: 'not verified', reason: messageOf(error) })
      }
      if (findings.length === found) this.#goodMs[depth].set(id, clock.monotonicMs())
      else this.#goodMs[depth].delete(id)
      if (bytesPerSecond !== undefined) this.#lastRead = id
    }
    return findings
  }

  /** Such a copy is about to be deleted or to become disks at rest, and neither kind of check can read it yet. */
  #isRetiring(id: WorkloadId): boolean {
    const { keepers, stores } = this.#life
    return this.#parts.ownership.known(id)?.ended !== undefined && stores.get(id) !== undefined && !keepers?.isLeftOver(id)
  }

  async #check(id: WorkloadId, check: CopyCheck): Promise<readonly CopyFinding[]> {
    const { logger, self } = this.#parts
    const { loaded, stores } = this.#life
    const { content, damage } = stores.get(id) ?? {}
    const finding = (outcome: CopyFinding['outcome'], reason: string, node = self): CopyFinding => ({ workload: id, node, outcome, reason })
    const disks = this.#parts.disks()
    if (stores.get(id) === undefined && disks?.isResting(id)) {
      this.#known.delete(id)
      const found = await unlessAborted(check.signal, disks.verify(id, check))
      if (found === undefined) return [finding('not verified', 'its driver cannot check disks')]
      const { fault, verifiedMs = this.#atRest.get(id)?.verifiedMs } = found
      if (fault !== undefined && this.#atRest.get(id)?.fault === undefined)
        logger.error({ workload: id, node: self, reason: fault }, 'a copy is bad, and is kept')
      this.#atRest.set(id, fault === undefined ? { verifiedMs } : { fault })
      return fault === undefined ? [] : [finding('bad', fault)]
    }
    if (content === undefined) {
      this.#known.delete(id)
      // A store may find damage by itself, as when a sync fails, and an idle owner would not hear of it.
      if (damage !== undefined) this.#life.keepers?.refuse(id, damage)
      return damage === undefined ? [] : [finding('bad', damage)]
    }
    const store = stores.of(stores.kindOf(id) ?? '')
    if (store.verify === undefined) return [finding('not verified', NO_CHECKS)]
    const workload = loaded.get(id)
    const isBusy = (): boolean => this.#life.busy(id) !== undefined && !this.#parts.standbys().keepsStandby(id)
    const isUnsettled = (): boolean => isBusy() || loaded.get(id) !== workload
    const unsettled = [finding('not verified', 'the workload is being started, moved or changed')]
    if (isUnsettled()) return unsettled
    const verdict = await unlessAborted(check.signal, store.verify(id, check))
    if (isUnsettled()) return unsettled
    const { difference, fault, replicaFaults = {} } = verdict
    const isMended = fault === undefined || verdict.isRepaired === true || (await unlessAborted(check.signal, this.#mend(id, fault)))
    const former = this.#known.get(id)
    const unseen = check.depth === 'files' && former?.lasting?.depth === 'bytes' ? former.lasting : undefined
    const lasting = unseen ?? (isMended ? undefined : { fault, depth: check.depth })
    const verifiedMs = fault === undefined ? (verdict.verifiedMs ?? former?.verifiedMs) : undefined
    this.#known.set(id, { difference, lasting, verifiedMs, writtenMs: verdict.writtenMs })
    const bad = [
      ...(fault === undefined ? [] : [finding('bad', fault)]),
      ...Object.entries(replicaFaults).map(([node, reason]) => finding('bad', reason, node)),
    ]
    // A fault that lasts is a problem of the node, and is logged once as that.
    for (const { node, reason } of isMended ? bad : []) logger.error({ workload: id, node, reason }, 'a copy is bad, and is replaced')
    if (difference !== undefined) return [...bad, finding('differs', difference)]
    const isReplicated = workload !== undefined && (loaded.replicasOf(id) ?? 0) > 0
    const isUnread = check.isOrdered && isReplicated && bad.length === 0 && verdict.verifiedMs === undefined
    return isUnread ? [finding('not verified', 'a replica could not be compared with it')] : bad
  }

  /** @returns false if the copy stays as it is, since nothing better is known */
  async #mend(id: WorkloadId, fault: string): Promise<boolean> {
    const { loaded, stores } = this.#life
    const workload = loaded.get(id)
    if (await workload?.replica.rewrite?.().catch(() => false)) return true
    if (this.#parts.standbys().keepsStandby(id))
      await Promise.all([this.#parts.standbys().dropStandbys('its copy is bad', id), this.#life.busy(id)])
    if (loaded.get(id) !== workload || this.#life.busy(id) !== undefined) return false
    const store = stores.of(stores.kindOf(id) ?? '')
    const hasReplica = (this.#life.keepers?.status(id)?.keepers.length ?? 0) > 1
    const isLast = this.#life.owned(id) ? !hasReplica : this.#life.keepers?.isLeftOver(id)
    if (store.markDamaged === undefined || isLast) return false
    // A workload that runs on the copy fails by this, and so its keepers are asked to take over.
    await store.markDamaged(id, fault)
    this.#life.keepers?.refuse(id, fault)
    return true
  }
}
