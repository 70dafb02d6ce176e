// What a member of a group does in the place of `endFormerRun` if some of its workloads have outlived its earlier process. That command
// would end those too, so the others are ended one by one, with commands that members of all versions know.
import { sleep } from '@dwcp/base'
import {
  type Clock,
  type Grant,
  isDwcpError,
  LOST_WITH_PROCESS,
  type NodeId,
  type OwnershipLedger,
  type WorkloadId,
} from '@dwcp/interface/internal'
import { RETRY_MS } from '../limits.js'

const isPlain = ({ ended, keepers }: Grant): boolean => ended === undefined && keepers === undefined

/** Ends the workloads that the earlier process ran, except the `survivors`. Repeat it if the outcome is unknown. */
export async function endLostWorkloads(
  self: NodeId,
  ownership: OwnershipLedger & { grants(): Promise<readonly Grant[]> },
  survivors: readonly WorkloadId[],
): Promise<void> {
  for (const grant of await ownership.grants())
    if (isPlain(grant) && grant.owner === self && grant.active && !survivors.includes(grant.workload))
      await ownership.end(grant, LOST_WITH_PROCESS)
}

interface HandoverParts {
  readonly self: NodeId
  readonly ownership: OwnershipLedger
  /** Whether any member still keeps the paused copy of a workload, this node included. */
  readonly isKept: (workload: WorkloadId) => Promise<boolean>
  readonly onChange: (workload: WorkloadId) => void
  readonly closing: AbortSignal
  readonly clock: Clock
}

/**
 * Follows the workloads that were changing hands when the earlier process ended. One that belongs to this node and has not begun to run
 * is lost as soon as nobody has a copy to take back. Call this before any new workload starts here.
 */
export async function endAbandonedHandovers({ self, ownership, isKept, onChange, closing, clock }: HandoverParts): Promise<void> {
  const follow = async ({ workload, epoch }: Grant): Promise<void> => {
    // Repeats until the workload runs somewhere or has ended. It comes back with the next epoch if its target dies.
    for (;;) {
      const now = ownership.known(workload)
      if (now === undefined || !isPlain(now) || now.active || now.epoch > epoch + 1) return onChange(workload)
      if (now.owner === self && !(await isKept(workload)) && ownership.known(workload)?.active === false)
        await ownership.end(now, LOST_WITH_PROCESS).catch((error: unknown) => {
          if (!isDwcpError(error)) throw error
        })
      await sleep(clock, RETRY_MS, closing)
    }
  }
  await Promise.all(
    ownership
      .allKnown()
      .filter((grant) => isPlain(grant) && !grant.active)
      .map(follow),
  )
}
