// The loop gives no order to stop a workload or to let it go on: its owner follows the spec. The plan only says how far that has come.
import { isMachine } from '../specs/image-specs.js'
import type { Declared } from './declared.js'
import type { ObservedWorkload, WorkloadReport } from './plan-types.js'
import { conditionText } from './states.js'

/** Whether a workload is stopped, or is about to be. It is neither upgraded, revived nor handed over then, since that runs its code. */
export const isStopped = ({ spec }: Declared, seen: ObservedWorkload | undefined): boolean =>
  spec.stopped === true || seen?.report?.stoppedBy !== undefined

/** Says which order lets a stopped workload go on. The name may be that of its spec. */
export const stoppedUntil = (name: string): string => `it was stopped, and stays so until "dwcp start ${name}"`

/** The report on a workload that has no owner, and is not to be started. */
export function offReport({ name, spec }: Declared): WorkloadReport {
  const empty = spec.program === undefined ? '' : '; it has no state, and will start empty'
  const why = spec.stopped ? `its spec says "stopped"${empty}` : `it was stopped, and stays off until "dwcp start --machine ${name}"`
  return { state: 'finished', isStopped: true, why }
}

/** The report on a workload that has an owner, and for which `isStopped` holds. */
export function stopReport(workload: Declared, { keepers, node, report }: ObservedWorkload): WorkloadReport {
  const { name, spec } = workload
  const { condition = 'running', program = spec.program, stoppedBy } = report ?? {}
  if (keepers === undefined && !isMachine(spec))
    return { node, state: 'degraded', why: 'it was started before its spec, and is not durable, so it cannot be stopped: end it' }
  if (stoppedBy === undefined) return { node, state: 'waiting', why: `its spec says "stopped", and ${node} is to stop it` }
  if (stoppedBy === 'spec' && !spec.stopped)
    return { node, state: 'starting', why: `its spec no longer says "stopped", and ${node} is to start it` }
  if (report && condition !== 'running') return { node, state: 'degraded', why: `it is stopped, and ${conditionText(report)}` }
  const until = spec.stopped ? 'its spec says "stopped"' : stoppedUntil(spec.shards ? spec.name : name)
  const upgrade = program === spec.program ? '' : '; it gets the program of its spec after its start'
  return { node, state: 'finished', isStopped: true, why: until + upgrade }
}
