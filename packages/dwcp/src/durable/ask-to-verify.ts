import { withoutUndefined } from '@dwcp/base'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import type { CopyFinding } from './copy-types.js'

const Findings = v.array(
  v.object({ workload: v.string(), node: v.string(), outcome: v.picklist(['bad', 'differs', 'not verified']), reason: v.string() }),
)

/** Has another node read and compare its copy of a workload, or all its copies. @returns what is wrong */
export async function askToVerify(
  calls: Pick<FleetCalls, 'call'>,
  node: NodeId,
  workload: WorkloadId | undefined,
  signal: AbortSignal | undefined,
): Promise<readonly CopyFinding[]> {
  return v.parse(Findings, await calls.call(node, { kind: 'verify-copies', ...withoutUndefined({ workload }) }, signal))
}
