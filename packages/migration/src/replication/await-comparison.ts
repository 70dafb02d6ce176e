import type { Grant, NodeId } from '@dwcp/interface'
import type { ReplicatorContext } from './context.js'
import type { CopyComparison } from './copy-comparison.js'

/** After a power cut, machines come back at different times. A longer wait for another copy is reported. */
const REPORT_WAIT_AFTER_MS = 10_000
/** How long a comparison waits for members of the group that are not in the replica set. */
const OUTSIDERS_MS = 2_000

/** What a comparison needs of the node that is taking over. */
interface TakeOver {
  /** Whether the node still owns the workload, in the epoch of the comparison. */
  readonly isOwner: () => boolean
  readonly otherNodes: () => readonly NodeId[]
  readonly update: (grant: Grant) => void
  /** Resolves at the next answer, heartbeat or record of the group. */
  readonly nextUpdate: () => Promise<unknown>
}

/**
 * Asks the other nodes of the replica set. Resolves with true when none of them can have a newer copy, and with false when this node is no
 * longer the owner.
 */
export async function awaitComparison(
  { clock, logger, onWaiting, ownership, transport }: ReplicatorContext,
  grant: Grant,
  comparison: CopyComparison,
  { isOwner, nextUpdate, otherNodes, update }: TakeOver,
): Promise<boolean> {
  const { workload } = grant
  const beganMs = clock.monotonicMs()
  let reported: string | undefined
  let last: { readonly objection?: string; readonly sinceMs: number } = { sinceMs: beganMs }
  comparison.ask(otherNodes())
  try {
    while (isOwner()) {
      const nowMs = clock.monotonicMs()
      const objection = comparison.objection(otherNodes())
      if (objection === undefined) {
        const { newest } = comparison
        if (newest !== undefined) update(await ownership.keep(grant, [transport.self, ...otherNodes(), newest]))
        else if (comparison.isComplete || nowMs >= beganMs + OUTSIDERS_MS) return true
      } else if (objection !== last.objection) last = { objection, sinceMs: nowMs }
      else if (objection !== reported && nowMs >= last.sinceMs + REPORT_WAIT_AFTER_MS) {
        reported = objection
        logger.error({ workload, reason: objection }, 'the workload cannot resume from the disk of this node')
        onWaiting?.(workload, objection)
      }
      await nextUpdate()
    }
    return false
  } finally {
    if (reported !== undefined) onWaiting?.(workload, undefined)
  }
}
