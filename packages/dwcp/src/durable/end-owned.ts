import { type Grant, isDwcpError, type OwnershipLedger } from '@dwcp/interface'

/**
 * Records the end of a workload that this node owns. Call it in the workload's turn. A node that cannot load its copy takes a new epoch
 * for each attempt, and one that began before the turn may still outdate `grant`. The end is then recorded with that epoch.
 *
 * @throws `ERR_OWNERSHIP_EPOCH` if another node owns the workload now.
 */
export async function endOwned(ownership: OwnershipLedger, grant: Grant, reason: string): Promise<void> {
  try {
    await ownership.end(grant, reason)
  } catch (error) {
    if (!isDwcpError(error, 'ERR_OWNERSHIP_EPOCH')) throw error
    const current = await ownership.current(grant.workload)
    if (current?.owner !== grant.owner) throw error
    if (current.ended === undefined) await ownership.end(current, reason)
  }
}
