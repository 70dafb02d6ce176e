import type { ResultOf } from './call.js'
import type { FleetMember, FleetWorkload } from './described.js'

/** A workload, whether it runs, is off or is down. Only one that a node has loaded has the optional fields. */
export interface WorkloadInfo
  extends Pick<FleetWorkload, 'id' | 'node' | 'status'>,
    Partial<Omit<FleetWorkload, 'id' | 'node' | 'status'>> {
  /** Whether only its disks are on `node`, as with a machine that was stopped. */
  readonly isOff: boolean
}

/** Something that an operator must act on. */
export type FleetProblem = ResultOf<'fleet'>['problems'][number]

/** The fleet as one node sees it. Its news of other nodes may be a moment old. */
export interface FleetState {
  readonly nodes: readonly FleetMember[]
  /** Each workload that has not ended, once, sorted by name. */
  readonly workloads: readonly WorkloadInfo[]
  readonly problems: readonly FleetProblem[]
}

export function stateOf({ nodes, workloads, off, down, unloaded = [], problems }: ResultOf<'fleet'>): FleetState {
  // A workload may be in several lists for a moment, and the later entry tells more.
  const entries: readonly WorkloadInfo[] = [
    ...[...unloaded, ...down].map(({ id, uid, node, status = 'unreachable' }) => ({ id, ...(uid && { uid }), node, status, isOff: false })),
    ...off.map(({ id, uid, node, status, kind }) => ({ id, ...(uid && { uid }), node, status, kind, isOff: true })),
    ...workloads.toSorted((one, other) => one.epoch - other.epoch).map((one) => ({ ...one, isOff: false })),
  ]
  const byName = new Map(entries.map((one) => [one.id, one]))
  return { nodes, workloads: [...byName.values()].sort((one, other) => (one.id < other.id ? -1 : 1)), problems }
}
