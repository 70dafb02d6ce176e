import type { FleetWorkload, OffWorkloadStatus } from '@dwcp/core'
import type { FleetView } from '../connection/fleet-view.js'
import { shownState } from '../connection/shown-state.js'
import { restartsText } from '../terminal/units.js'
import { byUrgency, isDown } from './spec-tones.js'

/** What the loop says of a declared workload. */
export interface DeclaredState {
  readonly name: string
  /** The name of the spec that declares it. */
  readonly spec: string
  /** Absent if the member has an older version. */
  readonly status?: string | undefined
  readonly state: string
  readonly why: string
  readonly node?: string | undefined
  /** The digest of its program as a spec has it. That of a shard's module is another one. */
  readonly program?: string | undefined
}

/** A workload as the page lists it, whether it runs, is down, is off or is only declared. */
export interface WorkloadRow {
  readonly name: string
  /** Absent if it is only declared, and for a program on a node of 3.4.0. */
  readonly uid?: string | undefined
  readonly status: string
  /** The text of its badge, which also tells of a rollout that has halted. */
  readonly state: string
  readonly why?: string | undefined
  readonly node?: string | undefined
  readonly spec?: string | undefined
  /** The digest of its program. */
  readonly program?: string | undefined
  /** The kind of its driver, if it is known and no program. */
  readonly kind?: string | undefined
  /** Whether it is stopped or off, and so can be started. */
  readonly isAtRest?: boolean
  /** Present while a node has it loaded. */
  readonly hosted?: FleetWorkload | undefined
  /** Present if it is durable: the nodes that have all its writes, and how many should. */
  readonly copies?: OffWorkloadStatus['copies']
}

const collator = new Intl.Collator('en', { numeric: true })

/** Whether it answers calls. */
export const isRunning = ({ status }: WorkloadRow): boolean => ['running', 'sleeping', 'degraded'].includes(status)

/** Whether it lacks a copy and is not down. A stopped workload can lack one too. */
export const isAtRisk = ({ hosted, status }: WorkloadRow): boolean => hosted?.durable?.condition === 'short of copies' && !isDown(status)

/** Whether a node has it, and so could send it to another. */
export const isMovable = ({ hosted, isAtRest }: WorkloadRow): boolean => hosted !== undefined || isAtRest === true

/** Joins what the nodes and the loop say. What needs attention comes first. Two nodes may have a workload of one name. */
export function workloadRows(
  { workloads, down = [], off = [], unloaded = [] }: FleetView,
  declared: readonly DeclaredState[],
): readonly WorkloadRow[] {
  // One that moves while it is off is among the workloads.
  const resting = off.filter(({ id, kind }) => !workloads.some((one) => one.id === id && one.kind === kind))
  const seen: readonly Omit<WorkloadRow, 'state'>[] = [
    ...workloads.map((hosted) => ({
      name: hosted.id,
      uid: hosted.uid,
      node: hosted.node,
      status: hosted.status,
      kind: hosted.kind,
      hosted,
      copies: hosted.durable,
      ...detailsOf(hosted),
    })),
    ...down.map(({ id, uid, node, status }) => ({
      name: id,
      uid,
      node,
      status,
      why: status === 'lost' ? 'it waits to be restored or ended' : `it was on ${node}, which is gone`,
    })),
    ...unloaded.map(({ id, uid, node, status }) => ({ name: id, uid, node, status })),
    ...resting.map(({ id, uid, node, status, kind, copies }) => ({ name: id, uid, node, status, kind, copies, isAtRest: true })),
  ]
  const reports = new Map(declared.map((report) => [report.name, report]))

  const names = new Set(seen.map(({ name }) => name))
  const joined = seen.map((row) => {
    const report = reports.get(row.name)
    // The loop is asked less often than the fleet, so its reason may be about an earlier status.
    const isCurrent = report !== undefined && (report.state === 'halted' || (report.status ?? report.state) === row.status)
    const state = shownState({ state: report?.state ?? '', status: row.status })
    const program = report?.program ?? row.hosted?.durable?.program
    return { ...row, state, program, spec: report?.spec, ...(isCurrent && { why: report.why }) }
  })
  const unseen = declared
    .filter(({ name }) => !names.has(name))
    .map((one) => ({ ...one, status: one.status ?? one.state, state: shownState(one) }))
  return [...joined, ...unseen].toSorted((one, other) => byUrgency(one, other) || collator.compare(one.name, other.name))
}

function detailsOf({ condition, durable, restarts }: FleetWorkload): Pick<WorkloadRow, 'why' | 'isAtRest'> {
  if (durable?.stoppedBy !== undefined) return { why: durable.reason ?? 'its state and its copies are kept', isAtRest: true }
  return { why: [condition?.problem ?? durable?.reason ?? condition?.name, restartsText(restarts)].filter(Boolean).join('; ') || undefined }
}
