import { LinkedAbort } from '@dwcp/base'
import type { Clock, NodeId } from '@dwcp/interface'
import type { StateSync } from '../sync/state-sync.js'

/** By default `flush` puts a write on three disks, so one of them is reached even if two nodes are silent. */
const SILENT_MAX = 2
/** How long the last nodes are waited for, since they may have writes that nobody has flushed. */
const GRACE_MS = 250
const PEERS_AT_ONCE = 8

/** Fetches what `peers` hold. At least one of them must answer, and all but two. */
export async function catchUp(
  sync: Pick<StateSync, 'catchUp'>,
  peers: readonly NodeId[],
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  using asking = new LinkedAbort(signal)
  let missing = Math.max(1, peers.length - SILENT_MAX)
  const unasked = peers.values()
  const askNext = async (): Promise<void> => {
    for (const peer of unasked) {
      await sync.catchUp([peer], { signal: asking.signal })
      missing -= 1
      if (missing === 0) asking.abortAfter(clock, GRACE_MS, () => new Error('enough nodes have answered'))
    }
  }
  try {
    await Promise.all(Array.from({ length: PEERS_AT_ONCE }, askNext))
  } catch (error) {
    if (missing > 0) throw error
  } finally {
    asking.abort()
  }
}
