import { isDeepStrictEqual } from 'node:util'
import { withoutUndefined } from '@dwcp/base'
import type { FleetMember, WorkloadInfo } from '../../fleet/fleet-types.js'
import type { Problem } from '../../workloads/health-types.js'

/** The fleet with one record for each node and each workload. */
export interface Records {
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly WorkloadInfo[]
  readonly problems: readonly Problem[]
}

/** The records that are new or have changed, and those that are gone. */
export interface RecordChanges extends Records {
  readonly removedNodes: readonly string[]
  readonly removedWorkloads: readonly string[]
  readonly solvedProblems: readonly Problem[]
}

export const NO_RECORDS: Records = { nodes: [], workloads: [], problems: [] }

/** The watchers of a node mostly go from the same records to the same, so each such step is compared once. */
const compared = new WeakMap<Records, WeakMap<Records, RecordChanges>>()

export function changesBetween(before: Records, after: Records): RecordChanges {
  const known = compared.get(after) ?? new WeakMap<Records, RecordChanges>()
  const changes = known.get(before) ?? compare(before, after)
  compared.set(after, known.set(before, changes))
  return changes
}

export const isOwnOf = (tenant: string | undefined, name: string): boolean => tenant === undefined || name.startsWith(`${tenant}/`)

/** A tenant gets its own workloads. Nodes and problems tell how full a node is, and what else runs there. */
export function recordsFor(tenant: string | undefined, records: Records): Records {
  if (tenant === undefined) return records
  return { ...NO_RECORDS, workloads: records.workloads.filter(({ id }) => isOwnOf(tenant, id)).map(withoutReasons) }
}

export function changesFor(tenant: string | undefined, changes: RecordChanges): RecordChanges {
  if (tenant === undefined) return changes
  const removedWorkloads = changes.removedWorkloads.filter((id) => isOwnOf(tenant, id))
  return { ...recordsFor(tenant, changes), removedNodes: [], removedWorkloads, solvedProblems: [] }
}

/** This names the fields that pass, since any sentence may tell of a node's room or of its files. */
function withoutReasons(info: WorkloadInfo): WorkloadInfo {
  const { id, uid, node, status, isOff, kind, epoch, demand, from, migration, outlivesNode, restarts, condition, durable } = info
  const safety = durable && {
    condition: durable.condition,
    keepers: durable.keepers,
    wanted: durable.wanted,
    ...withoutUndefined({ isAsleep: durable.isAsleep, stoppedBy: durable.stoppedBy, program: durable.program }),
  }
  const details = { uid, kind, epoch, demand, from, migration, outlivesNode, restarts, durable: safety, bridge: info.bridge }
  return { id, node, status, isOff, ...withoutUndefined({ ...details, condition: condition && { name: condition.name } }) }
}

function compare(before: Records, after: Records): RecordChanges {
  const idOf = ({ id }: { readonly id: string }): string => id
  const nodes = compareLists(before.nodes, after.nodes, idOf)
  const workloads = compareLists(before.workloads, after.workloads, idOf)
  const problems = compareLists(before.problems, after.problems, (problem) => JSON.stringify(problem))
  return {
    nodes: nodes.changed,
    workloads: workloads.changed,
    problems: problems.changed,
    removedNodes: nodes.removed.map(idOf),
    removedWorkloads: workloads.removed.map(idOf),
    solvedProblems: problems.removed,
  }
}

function compareLists<T>(before: readonly T[], after: readonly T[], keyOf: (one: T) => string): { changed: T[]; removed: T[] } {
  const former = new Map(before.map((one) => [keyOf(one), one]))
  const changed = after.filter((one) => !isDeepStrictEqual(former.get(keyOf(one)), one))
  for (const one of after) former.delete(keyOf(one))
  return { changed, removed: [...former.values()] }
}
