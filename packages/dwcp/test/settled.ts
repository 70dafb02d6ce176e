import type { WorkloadStatus } from '../src/index.ts'
import type { NodeFleet } from './node-fleet.ts'

export type Seen = WorkloadStatus | undefined

/** Waits until two nodes report a final state of a workload, and returns both reports. */
export function settled(fleet: NodeFleet, workload: string, source: string, target: string): Promise<readonly [Seen, Seen]> {
  const look = async (): Promise<readonly [Seen, Seen]> => [await fleet.status(source, workload), await fleet.status(target, workload)]
  return fleet.until(`a settled ${workload}`, look, (seen) => seen.every(isFinal))
}

export function isFinal(status: Seen): boolean {
  return status === undefined || ['running', 'moved', 'ended'].includes(status.state)
}

/** Whether the workload still runs on its source. */
export function hasStayed(atSource: Seen, atTarget: Seen): boolean {
  return atSource?.state === 'running' && (atTarget === undefined || atTarget.state === 'moved')
}

export function hasMoved(atSource: Seen, atTarget: Seen): boolean {
  return atTarget?.state === 'running' && atSource?.state === 'moved'
}

/** Whether the workload has ended with the process of its source. The source must report that, and the target must not run it. */
export function diedWithSource(atSource: Seen, atTarget: Seen): boolean {
  return isLost(atSource) && (atTarget === undefined || hasGivenAway(atTarget, atSource))
}

export function diedWithTarget(atSource: Seen, atTarget: Seen): boolean {
  return isLost(atTarget) && hasGivenAway(atSource, atTarget)
}

/** The last owner tells the node from which it had the workload of its end. That node says `moved` only until it has heard. */
function hasGivenAway(atGiver: Seen, atOwner: Seen): boolean {
  return atGiver?.state === 'moved' || (isLost(atGiver) && atGiver?.epoch === atOwner?.epoch && atGiver?.uid === atOwner?.uid)
}

function isLost(status: Seen): boolean {
  return status?.state === 'ended' && status.reason?.startsWith('lost') === true
}
