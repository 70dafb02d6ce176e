import { sleep } from '@dwcp/base'
import { type Clock, isDwcpError, type OwnershipLedger, type WorkloadId } from '@dwcp/interface'
import { RETRY_MS } from '../limits.js'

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
  // Repeats until the group has answered, or this node closes. Its next start ends the epoch then.
  for (;;) {
    try {
      return await ownership.end(grant, ending)
    } catch (error) {
      if (!isDwcpError(error) || !error.retryable) throw error
    }
    await sleep(clock, RETRY_MS, closing)
  }
}
