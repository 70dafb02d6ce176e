import type { FleetWorkload } from '@dwcp/core'
import type { FleetView } from '../control/fleet-view.js'
import { byUrgency } from './spec-tones.js'

/** What the loop says of a declared workload. */
export interface DeclaredState {
  readonly name: string
  /** The name of the spec that declares it. */
  readonly spec: string
  readonly state: string
  readonly why: string
  readonly node?: string | undefined
}

/** A workload as the page lists it, whether it runs, is down, is off or is only declared. */
export interface WorkloadRow {
  readonly name: string
  readonly state: string
  readonly why?: string | undefined
  readonly node?: string | undefined
  readonly spec?: string | undefined
  /** The kind of its driver, if it is known and no program. */
  readonly kind?: string | undefined
  /** Whether it is stopped or off, and so can be started. */
  readonly isAtRest?: boolean
  /** Present while a node has it loaded. */
  readonly hosted?: FleetWorkload | undefined
}

const collator = new Intl.Collator('en', { numeric: true })

/** Whether its program runs. The states `halted` and `upgrading` are about its rollout, so there its node has the say. */
export const isRunning = ({ hosted, state }: WorkloadRow): boolean =>
  (hosted !== undefined && ['halted', 'upgrading'].includes(state) ? stateOf(hosted).state : state) === 'running'

/** Joins what the nodes and the loop say. What needs attention comes first. Two nodes may have a workload of one name. */
export function workloadRows({ workloads, down = [], off = [] }: FleetView, declared: readonly DeclaredState[]): readonly WorkloadRow[] {
  const seen: readonly WorkloadRow[] = [
    ...workloads.map((hosted) => ({ name: hosted.id, node: hosted.node, kind: hosted.kind, hosted, ...stateOf(hosted) })),
    ...down.map(({ id, node }) => ({ name: id, node, state: 'down', why: `it was on ${node}, which is gone` })),
    ...off.map(({ id, node, kind, isStopped }) => ({ name: id, node, kind, state: isStopped ? 'stopped' : 'off', isAtRest: true })),
  ]
  const reports = new Map(declared.map((report) => [report.name, report]))

  const names = new Set(seen.map(({ name }) => name))
  const joined = seen.map((row) => {
    const report = reports.get(row.name)
    // The loop is asked less often than the fleet, so the worse of the two states holds. The node knows first of a stop or a start.
    const isBehind = report?.state === (row.isAtRest ? 'running' : 'stopped')
    const isLoopRight = report !== undefined && byUrgency(report, row) <= 0 && row.state !== 'down' && !isBehind
    return { ...row, spec: report?.spec, ...(isLoopRight && { state: report.state, why: report.why }) }
  })
  return [...joined, ...declared.filter(({ name }) => !names.has(name))].toSorted(
    (one, other) => byUrgency(one, other) || collator.compare(one.name, other.name),
  )
}

function stateOf({ condition, durable }: FleetWorkload): Pick<WorkloadRow, 'state' | 'why' | 'isAtRest'> {
  if (durable?.stoppedBy !== undefined) return { state: 'stopped', why: 'its state and its copies are kept', isAtRest: true }
  return { state: condition?.name ?? durable?.condition ?? 'running', why: condition?.problem ?? durable?.reason }
}
