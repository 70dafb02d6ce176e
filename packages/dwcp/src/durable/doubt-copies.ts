import type { NodeId, WorkloadId } from '@dwcp/interface'
import type { DurableWorkloads } from './durable-workloads.js'

/**
 * Has this node's copies of some workloads go on with new seeds and idempotency keys, since the `lost` nodes may have answered from later
 * states. One that runs here is loaded anew, unless none of them could take it over. This needs no majority, and no room in the store.
 */
export async function doubtCopies(life: DurableWorkloads, ids: readonly WorkloadId[], lost: readonly NodeId[]): Promise<void> {
  const { loaded, marks, stores } = life
  for (const id of ids) {
    const stored = stores.get(id)
    const isSafe = loaded.get(id) !== undefined && !life.owned(id)?.keepers?.some((keeper) => lost.includes(keeper))
    // A machine draws from its host's randomness.
    if (stored === undefined || stored.outlivesNode || isSafe) continue
    await marks.noteLoss(id, stored.content)
    await loaded.release(id)
    // A load that is under way may have missed the note. It may also wait for a majority, so nobody waits for this.
    life
      .inTurn(id, async () => ((await marks.hasLoss(id, stores.get(id)?.content)) ? loaded.release(id) : undefined))
      .catch(() => undefined)
  }
}
