import type { EventOf, ResultOf } from './call.js'
import type { FleetMember, WorkloadInfo } from './described.js'
import { byId, type FleetProblem, type FleetState, type Names } from './fleet-state.js'

/** How long after a watch was taken up again each change is confirmed. It also bounds the wait for an owner that does not answer. */
const WARY_MS = 30_000
/**
 * A node of 3.4.0 confirms nothing, and the source of a move may be heard before its target. So a workload counts as removed only when it
 * has been missing for this long. A node that has just joined may be unknown to another for the longer time.
 */
const MISSING_MS = 1_000
const MISSING_LONG_MS = 10_000
/** Nobody can confirm a problem, so a change of one must last this long. */
const PROBLEM_MS = 2_000
/** These fields of a node differ by the node that tells of it. */
const OF_VIEWER = { isSelf: 0, mode: 0, reputation: 0, domain: 0, address: 0 }

/** Whether two records say the same, in whichever order their fields are. */
export function isAlike(one: object | undefined, other: object | undefined): boolean {
  if (one === other || one === undefined || other === undefined) return one === other
  const inOrder = (_key: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value
  return JSON.stringify({ ...one, ...OF_VIEWER }, inOrder) === JSON.stringify({ ...other, ...OF_VIEWER }, inOrder)
}

/** The records of one kind, by their keys. */
class Table<T extends object> {
  /** What the watch says. */
  readonly heard = new Map<string, T>()
  /** What the readers get. */
  readonly told = new Map<string, T>()
  /** The keys for which the watch is not believed, with the time since which each is unconfirmed. */
  readonly doubts = new Map<string, number>()

  doubt(key: string, nowMs: number): void {
    if (!this.doubts.has(key)) this.doubts.set(key, nowMs)
  }

  /** Passes a confirmed record on. It stays in doubt until the watch has caught up with it. */
  confirm(key: string, record: T | undefined, nowMs: number): void {
    put(this.told, key, record)
    this.doubts.set(key, nowMs)
  }

  endDoubtIfAgreed(key: string): void {
    if (isAlike(this.heard.get(key), this.told.get(key))) this.doubts.delete(key)
  }
}

function put<T>(map: Map<string, T>, key: string, record: T | undefined): void {
  if (record === undefined) map.delete(key)
  else map.set(key, record)
}

/**
 * The client's copy of the fleet. The news of a watch may be late, and those of the node that takes it up again may be older than what the
 * readers know. So an end, and for a while after such a change of nodes any change, reaches them only when it was confirmed.
 */
export class FleetMirror {
  readonly #nodes = new Table<FleetMember>()
  readonly #workloads = new Table<WorkloadInfo>()
  readonly #problems = new Table<FleetProblem>()
  #state: FleetState | undefined
  #isBegun = false
  #waryUntilMs = Number.NEGATIVE_INFINITY

  /** It is the same object until something has changed. */
  get state(): FleetState {
    return (this.#state ??= {
      nodes: [...this.#nodes.told.values()].sort(byId),
      workloads: [...this.#workloads.told.values()].sort(byId),
      problems: [...this.#problems.told.values()],
    })
  }

  get hasDoubts(): boolean {
    return this.#nodes.doubts.size + this.#workloads.doubts.size + this.#problems.doubts.size > 0
  }

  get doubts(): Required<Names> {
    return { nodes: [...this.#nodes.doubts.keys()], workloads: [...this.#workloads.doubts.keys()] }
  }

  workload(name: string): WorkloadInfo | undefined {
    return this.#workloads.told.get(name)
  }

  /** Ends the first state, which is taken as it comes. */
  begin(): void {
    this.#isBegun = true
  }

  /** Says that the news from now on come from another watch. */
  resume(nowMs: number): void {
    if (this.#isBegun) this.#waryUntilMs = nowMs + WARY_MS
  }

  doubt(workload: string, nowMs: number): void {
    this.#workloads.doubt(workload, nowMs)
  }

  hear(changes: EventOf<'fleet.changes'>, nowMs: number): void {
    const { isWhole, tenant } = changes
    const take = <T extends object>(
      table: Table<T>,
      records: readonly (readonly [string, T])[],
      removed: readonly string[],
      isDoubtful: (told: T | undefined, heard: T | undefined) => boolean = () => false,
    ): void => {
      const replaced = isWhole ? [...table.heard.keys()].filter((key) => tenant === undefined || key.startsWith(`${tenant}/`)) : removed
      for (const [key, record] of new Map([...replaced.map((one) => [one, undefined] as const), ...records])) {
        put(table.heard, key, record)
        const told = table.told.get(key)
        if (table.doubts.has(key) || isAlike(told, record)) continue
        if (this.#isBegun && (nowMs < this.#waryUntilMs || isDoubtful(told, record))) table.doubt(key, nowMs)
        else put(table.told, key, record)
      }
    }
    const withIds = <T extends { readonly id: string }>(all: readonly T[]): (readonly [string, T])[] => all.map((one) => [one.id, one])
    const keyOf = (problem: FleetProblem): string => JSON.stringify(problem)
    take(this.#nodes, withIds(changes.nodes), changes.removedNodes)
    take(this.#workloads, withIds(changes.workloads), changes.removedWorkloads, mayBeLate)
    const problems = changes.problems.map((one) => [keyOf(one), one] as const)
    take(this.#problems, problems, changes.solvedProblems.map(keyOf))
    this.#state = undefined
  }

  /** Takes the answer to a question about names that are in doubt. @returns the workloads whose records can now be believed. */
  settle(asked: Required<Names>, answer: ResultOf<'fleet.records'>, nowMs: number): readonly string[] {
    const settleAll = <T extends { readonly id: string }>(
      table: Table<T>,
      keys: readonly string[],
      [records, unsure]: readonly [readonly T[], readonly string[]],
      isPlausible: (told: T, found: T | undefined, ageMs: number) => boolean,
    ): readonly string[] =>
      keys.filter((key) => {
        const found = records.find(({ id }) => id === key)
        const told = table.told.get(key)
        const ageMs = nowMs - (table.doubts.get(key) ?? nowMs)
        const isSure = !unsure.includes(key) && (told === undefined || isPlausible(told, found, ageMs))
        // No wait makes an absence true.
        const isSettled = isSure || (found !== undefined && ageMs >= WARY_MS)
        if (isSettled) table.confirm(key, isAlike(told, found) ? told : found, nowMs)
        if (isSettled || table.heard.has(key)) table.endDoubtIfAgreed(key)
        return isSettled
      })
    this.#state = undefined
    settleAll(this.#nodes, asked.nodes, [answer.nodes, answer.unsureNodes], (told, found, ageMs) =>
      found === undefined ? ageMs >= MISSING_LONG_MS : told.state !== 'gone' || found.state !== 'suspect',
    )
    return settleAll(this.#workloads, asked.workloads, [answer.workloads, answer.unsureWorkloads], (told, found, ageMs) =>
      found === undefined ? ageMs >= (told.status === 'migrating' ? MISSING_LONG_MS : MISSING_MS) : !isFormerRecord(found, told),
    )
  }

  /** Passes on the changes of problems that have lasted, unless their workload or their node is in doubt. */
  settleProblems(nowMs: number): void {
    const table = this.#problems
    for (const [key, sinceMs] of table.doubts) {
      const { node = '', workload = '' } = table.heard.get(key) ?? table.told.get(key) ?? {}
      const isHeld = nowMs - sinceMs < PROBLEM_MS || this.#nodes.doubts.has(node) || this.#workloads.doubts.has(workload)
      if (!isHeld || nowMs - sinceMs >= WARY_MS) table.confirm(key, table.heard.get(key), nowMs)
      table.endDoubtIfAgreed(key)
      this.#state = undefined
    }
  }
}

/** The record of a former owner may come after that of the next one. */
const isFormerRecord = (one: WorkloadInfo, told: WorkloadInfo): boolean =>
  one.uid === told.uid && one.node !== told.node && (one.epoch ?? Number.POSITIVE_INFINITY) < (told.epoch ?? 0)

function mayBeLate(told: WorkloadInfo | undefined, heard: WorkloadInfo | undefined): boolean {
  if (heard === undefined || heard.status === 'unknown') return true
  return told !== undefined && (heard.uid !== told.uid || isFormerRecord(heard, told))
}
