import type { FleetMember, FleetWorkload, WorkloadStatusName } from './described.js'
import type { FleetProblem, FleetState, WorkloadInfo } from './fleet-state.js'

/** What has changed in a fleet. A later version may add kinds. */
export type FleetEvent =
  /** The whole state. It comes first, and again after a gap. */
  | ({ readonly kind: 'state' } & FleetState)
  /** No node answers. The client keeps trying. */
  | { readonly kind: 'gap'; readonly error: Error }
  | { readonly kind: 'workload-added'; readonly workload: string; readonly node: string; readonly status: WorkloadStatusName }
  | {
      readonly kind: 'status-changed'
      readonly workload: string
      readonly node: string
      readonly status: WorkloadStatusName
      readonly previous: WorkloadStatusName
    }
  /** It has ended or finished, or the disks of a machine were deleted. */
  | { readonly kind: 'workload-removed'; readonly workload: string; readonly node: string }
  /** After `failed-over`, a durable workload goes on from the copy of a replica. */
  | { readonly kind: 'moved' | 'failed-over'; readonly workload: string; readonly from: string; readonly to: string }
  /** How far a move has come, whoever has ordered it. */
  | ({ readonly kind: 'move-progress'; readonly workload: string; readonly from: string } & NonNullable<FleetWorkload['migration']>)
  /** The workloads that are left on a draining node, whoever has drained it. */
  | { readonly kind: 'drain-progress'; readonly node: string; readonly left: readonly string[] }
  | ({ readonly kind: 'node-added' | 'node-changed'; readonly node: string } & Pick<FleetMember, 'state' | 'isDraining'>)
  | { readonly kind: 'node-removed'; readonly node: string }
  | { readonly kind: 'problem-found' | 'problem-solved'; readonly problem: FleetProblem }

interface Known {
  readonly info: WorkloadInfo
  /** The last entry in which a node had it. A group names the next owner earlier, but not how the workload gets there. */
  readonly placed: WorkloadInfo
  readonly missingSinceMs?: number
}

/** The source of a move may be heard before its target, so a workload counts as removed only when it has been in no list for this long. */
const MISSING_MS = 1_000
const MISSING_IN_MOVE_MS = 10_000

/** Compares each state of a fleet with the one before. */
export class FleetChanges {
  readonly #known: Map<string, Known>
  #state: FleetState

  constructor(state: FleetState) {
    this.#state = state
    this.#known = new Map(state.workloads.map((info) => [info.id, { info, placed: info }]))
  }

  /** Whether the same state may give further events later. */
  get isWaiting(): boolean {
    return this.#known.size > this.#state.workloads.length
  }

  next(state: FleetState, nowMs: number): readonly FleetEvent[] {
    const before = this.#state
    this.#state = state
    return [
      ...nodeEvents(before, state),
      ...state.workloads.flatMap((info) => this.#update(info)),
      ...this.#removals(nowMs),
      ...drainEvents(before, state),
      ...problemEvents('problem-solved', before, state),
      ...problemEvents('problem-found', state, before),
    ]
  }

  #update(info: WorkloadInfo): readonly FleetEvent[] {
    const { id: workload, node, status, migration } = info
    const known = this.#known.get(workload)
    // The record of a former owner may come after that of the next one.
    const isStale = known !== undefined && known.info.node !== node && info.epoch !== undefined && info.epoch < (known.placed.epoch ?? 0)
    if (isStale && known.missingSinceMs === undefined) return []
    const isPlaced = info.isOff || info.epoch !== undefined
    this.#known.set(workload, { info, placed: isPlaced || known === undefined ? info : known.placed })
    const added: FleetEvent = { kind: 'workload-added', workload, node, status }
    if (known === undefined) return [added]
    const { info: before, placed, missingSinceMs } = known
    const isAnotherRun = info.epoch !== undefined && info.from === undefined && (info.epoch !== placed.epoch || node !== placed.node)
    if (missingSinceMs !== undefined && isAnotherRun && !placed.isOff)
      return [{ kind: 'workload-removed', workload, node: before.node }, added]
    const events: FleetEvent[] = []
    if (isPlaced && node !== placed.node) {
      const isFailover = info.durable !== undefined && info.from === undefined && placed.status !== 'stopped'
      events.push({ kind: isFailover ? 'failed-over' : 'moved', workload, from: placed.node, to: node })
    }
    if (status !== before.status) events.push({ kind: 'status-changed', workload, node, status, previous: before.status })
    if (migration !== undefined && JSON.stringify(migration) !== JSON.stringify(before.migration))
      events.push({ kind: 'move-progress', workload, from: node, ...migration })
    return events
  }

  #removals(nowMs: number): readonly FleetEvent[] {
    const listed = new Set(this.#state.workloads.map(({ id }) => id))
    return [...this.#known].flatMap(([workload, known]) => {
      if (listed.has(workload)) return []
      const { info, missingSinceMs = nowMs } = known
      this.#known.set(workload, { ...known, missingSinceMs })
      if (nowMs - missingSinceMs < (info.status === 'migrating' ? MISSING_IN_MOVE_MS : MISSING_MS)) return []
      this.#known.delete(workload)
      return [{ kind: 'workload-removed', workload, node: info.node }]
    })
  }
}

function nodeEvents(before: FleetState, after: FleetState): readonly FleetEvent[] {
  const former = new Map(before.nodes.map((one) => [one.id, one]))
  const changes = after.nodes.flatMap(({ id, state, isDraining }): FleetEvent[] => {
    const was = former.get(id)
    former.delete(id)
    if (was?.state === state && was.isDraining === isDraining) return []
    return [{ kind: was === undefined ? 'node-added' : 'node-changed', node: id, state, isDraining }]
  })
  return [...changes, ...[...former.keys()].map((node) => ({ kind: 'node-removed', node }) as const)]
}

function drainEvents(before: FleetState, after: FleetState): readonly FleetEvent[] {
  const leftOn = ({ workloads }: FleetState, node: string): readonly string[] =>
    workloads.flatMap((one) => (one.node === node ? [one.id] : []))
  const wereDraining = new Set(before.nodes.flatMap(({ id, isDraining }) => (isDraining ? [id] : [])))
  return after.nodes.flatMap(({ id: node, isDraining }) => {
    if (!isDraining) return []
    const left = leftOn(after, node)
    return wereDraining.has(node) && String(left) === String(leftOn(before, node)) ? [] : [{ kind: 'drain-progress', node, left }]
  })
}

/** An event for each problem that only the first state has. */
function problemEvents(kind: 'problem-found' | 'problem-solved', one: FleetState, other: FleetState): readonly FleetEvent[] {
  const known = new Set(other.problems.map((problem) => JSON.stringify(problem)))
  return one.problems.flatMap((problem) => (known.has(JSON.stringify(problem)) ? [] : [{ kind, problem }]))
}
