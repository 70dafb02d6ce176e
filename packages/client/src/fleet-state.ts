import type { Call, Cancellable, ResultOf } from './call.js'
import type { FleetMember, WorkloadInfo } from './described.js'
import { checkOptions, isUnknownOperation } from './errors.js'

/** Something that an operator must act on. */
export type FleetProblem = ResultOf<'fleet'>['problems'][number]

/** The fleet as one node sees it. Its news of other nodes may be a moment old. A tenant gets only its own workloads. */
export interface FleetState {
  readonly nodes: readonly FleetMember[]
  /** Each workload that has not ended, once, sorted by name. */
  readonly workloads: readonly WorkloadInfo[]
  readonly problems: readonly FleetProblem[]
}

/** The names of some nodes and workloads. */
export interface Names {
  readonly nodes?: readonly string[]
  readonly workloads?: readonly string[]
}

export const byId = (one: { readonly id: string }, other: { readonly id: string }): number => (one.id < other.id ? -1 : 1)

/** Makes one record for each workload of the lists that `fleet` gives. */
export function workloadsOf(view: Pick<ResultOf<'fleet'>, 'workloads' | 'off' | 'down' | 'unloaded'>): readonly WorkloadInfo[] {
  const { workloads, off, down, unloaded = [] } = view
  // A workload may be in several lists for a moment, and the later entry tells more.
  const entries: readonly WorkloadInfo[] = [
    ...[...unloaded, ...down].map(({ id, uid, node, status = 'unreachable' }) => ({ id, ...(uid && { uid }), node, status, isOff: false })),
    ...off.map(({ id, uid, node, status, kind }) => ({ id, ...(uid && { uid }), node, status, kind, isOff: true })),
    ...workloads.toSorted((one, other) => one.epoch - other.epoch).map((one) => ({ ...one, isOff: false })),
  ]
  // The group may know of an end before the owner has withdrawn its record.
  const present = entries.filter(({ status }) => status !== 'ended' && status !== 'finished')
  return [...new Map(present.map((one) => [one.id, one])).values()].sort(byId)
}

export async function readState(call: Call, options: Cancellable = {}): Promise<FleetState> {
  const { nodes, workloads, problems } = await readRecords(call, {}, options)
  return { nodes, workloads: workloads.toSorted(byId), problems }
}

/** Reads the records of some names, or else all. A node of 3.4.0 always gives all, as it has heard them. */
export async function readRecords(call: Call, names: Names, options: Cancellable = {}): Promise<ResultOf<'fleet.records'>> {
  checkOptions('a listing', options, ['signal'])
  return await call('fleet.records', names, options).catch(async (error: unknown) => {
    if (!isUnknownOperation(error)) throw error
    const view = await call('fleet', {}, options)
    return { nodes: view.nodes, workloads: workloadsOf(view), problems: view.problems, unsureNodes: [], unsureWorkloads: [] }
  })
}
