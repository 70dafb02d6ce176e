import type { Clock, OwnershipLedger, WorkloadId } from '@dwcp/interface'
import { untilKnown } from './until-known.js'

/**
 * Records that an operator has given up the state of a durable workload that has ended. An end cannot be rewritten, so the name gets one
 * more epoch, which has no keepers and ends at once. Members of any version read that as a name without state.
 *
 * @throws `ERR_OWNERSHIP_EPOCH` if the workload has been started or restored meanwhile.
 */
export async function giveUpState(
  ownership: OwnershipLedger,
  { ending, workload }: { readonly workload: WorkloadId; readonly ending: string },
  { clock, closing }: { readonly clock: Clock; readonly closing: AbortSignal },
): Promise<void> {
  const grant = await ownership.create(workload)
  // If this node closes first, its next start ends the epoch.
  await untilKnown(clock, closing, () => ownership.end(grant, ending))
}
