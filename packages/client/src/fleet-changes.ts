import type { FleetMember, FleetWorkload, WorkloadInfo, WorkloadStatusName } from './described.js'
import { isAlike } from './fleet-mirror.js'
import type { FleetProblem, FleetState } from './fleet-state.js'

/** An event about a workload. `info` is its record after the change, or the last one if it was removed. */
interface OfWorkload {
  readonly workload: string
  readonly info: WorkloadInfo
}

/** An event about a node. `info` is its record after the change, or the last one if it was removed. */
interface OfNode {
  readonly node: string
  readonly info: FleetMember
}

/** What has changed in a fleet. A later version may add kinds. */
export type FleetEvent =
  /** The whole state. It comes first, and again after a gap. */
  | ({ readonly kind: 'state' } & FleetState)
  /** No node answers. The client keeps trying. */
  | { readonly kind: 'gap'; readonly error: Error }
  | (OfWorkload & { readonly kind: 'workload-added'; readonly node: string; readonly status: WorkloadStatusName })
  | (OfWorkload & {
      readonly kind: 'status-changed'
      readonly node: string
      readonly status: WorkloadStatusName
      readonly previous: WorkloadStatusName
    })
  /** Its record has changed in a way that no other event tells, as when it has other replicas. */
  | (OfWorkload & { readonly kind: 'workload-updated'; readonly node: string })
  /** It has ended or finished, or the disks of a machine were deleted. */
  | (OfWorkload & { readonly kind: 'workload-removed'; readonly node: string })
  /** After `failed-over`, a durable workload goes on from the copy of a replica. */
  | (OfWorkload & { readonly kind: 'moved' | 'failed-over'; readonly from: string; readonly to: string })
  /** How far a move has come, whoever has ordered it. */
  | (OfWorkload & { readonly kind: 'move-progress'; readonly from: string } & NonNullable<FleetWorkload['migration']>)
  /** The workloads that are left on a draining node, whoever has drained it. */
  | (OfNode & { readonly kind: 'drain-progress'; readonly left: readonly string[] })
  | (OfNode & { readonly kind: 'node-added' | 'node-changed' } & Pick<FleetMember, 'state' | 'isDraining'>)
  /** Its record has changed in another way than `state` and `isDraining`, as when it has less room. */
  | (OfNode & { readonly kind: 'node-updated' })
  | (OfNode & { readonly kind: 'node-removed' })
  | { readonly kind: 'problem-found' | 'problem-solved'; readonly problem: FleetProblem }

interface Known {
  readonly info: WorkloadInfo
  /** The last entry in which a node had it. A group names the next owner earlier, but not how the workload gets there. */
  readonly placed: WorkloadInfo
}

/** Whether the name of a workload has passed to another one. */
export function isAnother(before: WorkloadInfo, info: WorkloadInfo): boolean {
  if (before.uid !== undefined && info.uid !== undefined) return before.uid !== info.uid
  // A node of 3.4.0 tells no uid. A program that is not durable gets to another node or epoch only by a move.
  const isPlain = before.epoch !== undefined && info.epoch !== undefined && before.kind === undefined && before.durable === undefined
  return isPlain && info.from === undefined && (info.node !== before.node || (info.epoch !== before.epoch && before.status !== 'migrating'))
}

/** Compares each state of a fleet with the one before. */
export class FleetChanges {
  readonly #known: Map<string, Known>
  #state: FleetState

  constructor(state: FleetState) {
    this.#state = state
    this.#known = new Map(state.workloads.map((info) => [info.id, { info, placed: info }]))
  }

  next(state: FleetState): readonly FleetEvent[] {
    const before = this.#state
    this.#state = state
    return [
      ...nodeEvents(before, state),
      ...state.workloads.flatMap((info) => this.#update(info)),
      ...this.#removals(),
      ...drainEvents(before, state),
      ...problemEvents('problem-solved', before, state),
      ...problemEvents('problem-found', state, before),
    ]
  }

  #update(info: WorkloadInfo): readonly FleetEvent[] {
    const { id: workload, node, status, migration } = info
    const known = this.#known.get(workload)
    if (known?.info === info) return []
    if (known === undefined || isAnother(known.info.uid === undefined ? known.placed : known.info, info)) {
      this.#known.set(workload, { info, placed: info })
      return [...(known === undefined ? [] : [removalOf(known)]), { kind: 'workload-added', workload, node, status, info }]
    }
    const { info: before, placed } = known
    const isPlaced = info.isOff || info.epoch !== undefined
    this.#known.set(workload, { info, placed: isPlaced ? info : placed })
    const events: FleetEvent[] = []
    if (isPlaced && node !== placed.node) {
      const isFailover = info.durable !== undefined && info.from === undefined && placed.status !== 'stopped'
      events.push({ kind: isFailover ? 'failed-over' : 'moved', workload, from: placed.node, to: node, info })
    }
    if (status !== before.status) events.push({ kind: 'status-changed', workload, node, status, previous: before.status, info })
    if (migration !== undefined && !isAlike(migration, before.migration))
      events.push({ kind: 'move-progress', workload, from: node, ...migration, info })
    if (events.length === 0 && isPlaced && !isAlike(before, info)) events.push({ kind: 'workload-updated', workload, node, info })
    return events
  }

  #removals(): readonly FleetEvent[] {
    if (this.#known.size === this.#state.workloads.length) return []
    const listed = new Set(this.#state.workloads.map(({ id }) => id))
    const removed = [...this.#known.values()].filter(({ info }) => !listed.has(info.id))
    for (const { info } of removed) this.#known.delete(info.id)
    return removed.map(removalOf)
  }
}

const removalOf = ({ info }: Known): FleetEvent => ({ kind: 'workload-removed', workload: info.id, node: info.node, info })

function nodeEvents(before: FleetState, after: FleetState): readonly FleetEvent[] {
  const former = new Map(before.nodes.map((one) => [one.id, one]))
  const changes = after.nodes.flatMap((info): FleetEvent[] => {
    const { id: node, state, isDraining } = info
    const was = former.get(node)
    former.delete(node)
    if (was?.state === state && was.isDraining === isDraining) return isAlike(was, info) ? [] : [{ kind: 'node-updated', node, info }]
    return [{ kind: was === undefined ? 'node-added' : 'node-changed', node, state, isDraining, info }]
  })
  return [...changes, ...[...former].map(([node, info]) => ({ kind: 'node-removed', node, info }) as const)]
}

function drainEvents(before: FleetState, after: FleetState): readonly FleetEvent[] {
  const leftOn = ({ workloads }: FleetState, node: string): readonly string[] =>
    workloads.flatMap((one) => (one.node === node ? [one.id] : []))
  const wereDraining = new Set(before.nodes.flatMap(({ id, isDraining }) => (isDraining ? [id] : [])))
  return after.nodes.flatMap((info) => {
    const { id: node, isDraining } = info
    if (!isDraining) return []
    const left = leftOn(after, node)
    return wereDraining.has(node) && String(left) === String(leftOn(before, node)) ? [] : [{ kind: 'drain-progress', node, left, info }]
  })
}

/** An event for each problem that only the first state has. */
function problemEvents(kind: 'problem-found' | 'problem-solved', one: FleetState, other: FleetState): readonly FleetEvent[] {
  const known = new Set(other.problems.map((problem) => JSON.stringify(problem)))
  return one.problems.flatMap((problem) => (known.has(JSON.stringify(problem)) ? [] : [{ kind, problem }]))
}
