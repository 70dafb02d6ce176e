import type { NodeId } from '@dwcp/interface'
import { lossIn } from '../../jobs/incidents.js'
import type { OperationContext } from '../entry/operation.js'

/** Declares a node dead, and records the loss of each workload that ends with it. */
export async function bury(dead: NodeId, { context, node: { ownership }, signal }: OperationContext): Promise<void> {
  const live = ownership.allKnown().filter(({ ended }) => ended === undefined)
  await ownership.declareNodeDead(dead, { signal })
  for (const loss of live.flatMap(({ workload }) => lossIn(ownership.known(workload)) ?? [])) context.jobs.noteIncident(loss)
}
