import { authorityFault, messageOf } from '@dwcp/base'
import type { ReportedProblem } from '@dwcp/core'
import { Status, troubleInWords } from '../operations/read-status.js'
import type { WorkloadState } from '../plan/plan-types.js'
import { AWAITS_TURN } from '../plan/states.js'
import { splitShards } from '../store/awaited-shards.js'
import { outcomesOf, schedulesOf } from '../store/backup-outcomes.js'
import { reportFor } from '../store/hand-over-record.js'
import type { Election } from './election.js'
import { peersNow } from './observer.js'
import type { Parts } from './parts.js'

/** Something that is a problem once it has lasted for `graceMs`. Conditions with the same `key` are the same one. */
interface Condition extends ReportedProblem {
  readonly key?: string
  readonly graceMs?: number
}

/** How many bytes a store holds, and how many it may. */
export interface StoreUse {
  readonly bytes: number
  readonly bytesMax: number
}

const TICK_MS = 2000
/** What a look at the specs has found stands for so many times as long as it has taken, since it goes through all workloads. */
const STANDING_RATIO = 40
/** The store is a problem from this share on, so that there is time to act before it is full. */
const FULL_RATIO = 0.9
/** An election, or a search for room, is over by then. */
const SHORT_GRACE_MS = 10_000
/** A start, a take-over or the opening of a link is over by then. */
const LONG_GRACE_MS = 60_000
/** A rollout or the move of a large machine may take this long. */
const SLOW_GRACE_MS = 3_600_000
/** For how long a declared workload may be in a state. Those that are left out are no problem. */
const GRACE_MS: Readonly<Partial<Record<WorkloadState | 'stopped', number>>> = {
  failed: 0,
  halted: 0,
  waiting: SHORT_GRACE_MS,
  degraded: LONG_GRACE_MS,
  starting: LONG_GRACE_MS,
  ending: LONG_GRACE_MS,
  upgrading: SLOW_GRACE_MS,
  moving: SLOW_GRACE_MS,
}

/** A halt that concerns several workloads of a spec is one problem, which has the name of the spec. */
export function withOneHalt<Report extends { readonly workload: string; readonly state: string; readonly why: string }>(
  reports: readonly Report[],
  specOf: (workload: string) => string,
): readonly Report[] {
  const causes = new Map<string, Report>()
  for (const report of reports) {
    const { state, why, workload } = report
    const cause = state === 'halted' ? `${specOf(workload)} ${why}` : workload
    causes.set(cause, causes.has(cause) ? { ...report, workload: specOf(workload) } : report)
  }
  return [...causes.values()]
}

/** Finds what does not work in the control plane, and reports it to the node's health. */
export class Problems {
  /** Undefined until it is known, and for an etcd, which does not tell its limit. */
  storeUse: StoreUse | undefined
  readonly #parts: Parts
  readonly #election: Election
  #sinceMs = new Map<string, number>()
  #found: readonly ReportedProblem[] = []
  #ofLastPlan: { readonly untilMs: number; readonly conditions: readonly Condition[] } | undefined

  constructor(parts: Parts, election: Election) {
    this.#parts = parts
    this.#election = election
  }

  /** Runs until the control plane closes. */
  async run(): Promise<void> {
    const { node, rounds } = this.#parts
    using _reported = node.reportProblems(() => this.#found)
    await rounds.repeat(TICK_MS, async () => {
      await this.#look()
      // A store fills and a backup becomes overdue without an event. The leaders report that for all members.
      return this.#sinceMs.size > 0 || this.#election.leader !== undefined || node.group.status().role === 'leader'
    })
  }

  async #look(): Promise<void> {
    const { store } = this.#parts
    const unread = (error: unknown): readonly Condition[] => [
      { kind: 'store', message: `the control plane cannot read its store: ${messageOf(error)}`, key: 'unread', graceMs: SHORT_GRACE_MS },
    ]
    const conditions = [
      ...(await this.#ofStore().catch(unread)),
      ...this.#ofLoop(),
      ...this.#ofSpecs(),
      ...this.#ofBackups(),
      ...this.#ofPeers(),
    ]
    const nowMs = store.clock.nowMs()
    const keyOf = ({ key, kind, message }: Condition): string => `${kind} ${key ?? message}`
    this.#sinceMs = new Map(conditions.map((one) => [keyOf(one), Math.min(nowMs, this.#sinceMs.get(keyOf(one)) ?? nowMs)]))
    this.#found = conditions
      .filter((one) => nowMs - (this.#sinceMs.get(keyOf(one)) ?? nowMs) >= (one.graceMs ?? 0))
      .map(({ graceMs: _graceMs, key: _key, ...problem }) => problem)
  }

  /** The conditions that take a look at the store. */
  async #ofStore(): Promise<readonly Condition[]> {
    const { contents, node, store } = this.#parts
    if (node.group.status().members.incoming.length === 0) {
      const ifNew = `if it is new, it waits to be added to the group: dwcp cluster add ${node.id}`
      const ifWiped = 'If it has lost its data, it catches up once the others have a leader, for which they may need dwcp cluster recover'
      return [{ kind: 'membership', message: `${ifNew}. ${ifWiped}`, graceMs: SHORT_GRACE_MS }]
    }
    const { settings, storeBytes } = await store.use(undefined, (kv, options) => kv.status(options))
    this.storeUse = settings && { bytes: storeBytes, bytesMax: settings.storeBytesMax }
    const conditions: Condition[] = []
    if (settings !== undefined && storeBytes >= FULL_RATIO * settings.storeBytesMax) {
      const effect = 'when it is full, nothing can be applied and the loop heals nothing'
      const remedy = 'Delete keys and run dwcp kv compact, or raise the limit with dwcp kv settings --store-bytes'
      conditions.push({ kind: 'store', message: `the store is more than ${FULL_RATIO * 100} % full; ${effect}. ${remedy}`, isShared: true })
    }
    if (this.#election.hasWork && (await this.#election.leaderName()) === undefined)
      conditions.push({
        kind: 'loop',
        message: 'no member leads the control loop, so it heals nothing',
        isShared: true,
        graceMs: SHORT_GRACE_MS,
      })
    if (contents.isPaused)
      conditions.push({
        kind: 'loop',
        message: 'the control loop has been paused for a day: dwcp control resume',
        isShared: true,
        graceMs: 86_400_000,
      })
    return conditions
  }

  #ofLoop(): readonly Condition[] {
    const { failure } = this.#election.leader ?? {}
    const failing = {
      kind: 'loop',
      message: `the control loop cannot record its decisions, so it heals nothing: ${failure}`,
      key: 'failing',
    }
    const unwritten = { kind: 'audit', message: 'records of the audit log cannot be written, and are lost if this node stops' }
    return [...(failure === undefined ? [] : [failing]), ...(this.#parts.audit.unwritten > 0 ? [unwritten] : [])].map((one) => ({
      ...one,
      graceMs: SHORT_GRACE_MS,
    }))
  }

  /** Only the leader knows which orders are under way, so it speaks for the group. */
  #ofSpecs(): readonly Condition[] {
    const { leader } = this.#election
    if (leader === undefined) return []
    const { clock } = this.#parts.store
    const beganMs = clock.monotonicMs()
    if (this.#ofLastPlan === undefined || beganMs >= this.#ofLastPlan.untilMs) {
      const conditions = this.#ofStatus(new Status(this.#parts, leader.history, leader.lastPlan))
      this.#ofLastPlan = { conditions, untilMs: beganMs + Math.min(STANDING_RATIO * (clock.monotonicMs() - beganMs), SHORT_GRACE_MS) }
    }
    return this.#ofLastPlan.conditions
  }

  #ofStatus(status: Status): readonly Condition[] {
    const { declared } = this.#parts.contents
    const troubled = [...status.plan.workloads].filter(([, { state }]) => GRACE_MS[state] !== undefined)
    const reports = troubled.map(([workload]) => ({ workload, ...status.ofWorkload(workload) }))
    return withOneHalt(reports, (name) => declared.get(name)?.spec.name ?? name).flatMap((report) => {
      const { state, why, workload } = report
      // The time in the line does not count against its start. An order that holds the line up is a problem itself.
      const [key, graceMs] = why === AWAITS_TURN ? [`${workload} in line`, SLOW_GRACE_MS] : [workload, GRACE_MS[state]]
      const message = troubleInWords(workload, { ...report, why })
      // One that fails again and again goes back and forth between the states, so they share a key.
      return graceMs === undefined ? [] : [{ kind: 'spec', workload, message, isShared: true, key, graceMs }]
    })
  }

  #ofBackups(): readonly Condition[] {
    const { contents, node, store } = this.#parts
    const problem = (message: string, graceMs = 0): Condition => ({ kind: 'backup', message, isShared: true, graceMs })
    const scheduled = schedulesOf(store, contents.specs()).flatMap(({ isOverdue, last, spec }) => {
      const schedule = `the backup schedule ${spec.name}`
      if (spec.node !== undefined && !node.fleet.nodes(spec.node).some(({ state }) => state !== 'gone'))
        return [problem(`${schedule} writes nothing, since its node ${spec.node} is not there`, LONG_GRACE_MS)]
      if (last === undefined) return [problem(`${schedule} has written no backup yet`, SLOW_GRACE_MS)]
      if (last.error !== undefined) return [problem(`${schedule} has failed: ${last.error}`)]
      return isOverdue ? [problem(`${schedule} is overdue: its last backup is of ${last.time}`)] : []
    })
    const ordered = (['backup', 'drill'] as const).flatMap((kind) =>
      outcomesOf(store, kind).flatMap(([tenant, { error, spec }]) =>
        error === undefined || spec !== undefined ? [] : [problem(`the last ${kind}${tenant ? ` of ${tenant}` : ''} has failed: ${error}`)],
      ),
    )
    return [...scheduled, ...ordered]
  }

  #ofPeers(): readonly Condition[] {
    const common = { kind: 'peer', isShared: true, graceMs: LONG_GRACE_MS }
    const unlinked = peersNow(this.#parts).flatMap(({ isLinked, spec: { name }, why }) =>
      isLinked ? [] : [{ ...common, key: `link ${name}`, message: `the cluster ${name} is not linked: ${why}` }],
    )
    const { contents, node } = this.#parts
    const split = splitShards(contents.handOvers, node)
    const unfinished = [...contents.handOvers].flatMap(([workload, record]) => {
      // A declared shard is a problem by its state.
      const isSplit = split.has(workload) && !contents.declared.has(workload)
      if (!isSplit && record.open?.step !== 'offered') return []
      return [
        { ...common, workload, message: `${workload} ${isSplit ? 'is missing' : 'stands still'}: ${reportFor(record, isSplit)?.why}` },
      ]
    })
    const ending = peersNow(this.#parts).flatMap(({ spec: { authority, name } }) => {
      const fault = authorityFault(authority, this.#parts.store.clock.nowMs())
      return fault === undefined ? [] : [{ ...common, message: `the authority in the card of ${name} ${fault} apply a new card` }]
    })
    return [...unlinked, ...ending, ...unfinished]
  }
}
