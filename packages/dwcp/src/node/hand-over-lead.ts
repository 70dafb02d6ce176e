import type { Group } from '@dwcp/acp'
import { sleepUntilAborted } from '@dwcp/base'
import type { Clock, Logger, NodeId } from '@dwcp/interface'

interface LeadParts {
  readonly group: Pick<Group, 'id' | 'status' | 'transferLeadership'>
  /** Says why this node should not lead, as the words that follow "this node": it is hidden, or its disk has failed. */
  readonly whyNotLead: () => string | undefined
  /** Whether another node is alive, is connected, and has no such reason. */
  readonly canLead: (node: NodeId) => boolean
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

const POLL_MS = 1000
/** The group takes no writes during an attempt, so each one doubles the pause before the next, from `first` up to `most`. */
const PAUSE_MS = { first: 5000, most: 300_000 }

/**
 * While this node leads under Raft and should not, it hands the lead to a voter that may have it. Raft sends that voter what it lacks
 * first, and gives up if that takes longer than an election. Such a voter never hands the lead on, so it does not go back and forth.
 */
export async function handOverLead({ group, whyNotLead, canLead, clock, logger, signal }: LeadParts): Promise<void> {
  let attempts = 0
  let attemptedAtMs = 0
  while (!signal.aborted) {
    await sleepUntilAborted(clock, POLL_MS, signal)
    if (signal.aborted) return
    const { members, newcomers, protocol, role } = group.status()
    const why = role === 'leader' ? whyNotLead() : undefined
    if (why === undefined || protocol === 'pbft' || members.outgoing.length > 0) continue
    const voters = members.incoming.filter((id) => id !== group.id && !newcomers.includes(id) && canLead(id))
    if (clock.monotonicMs() - attemptedAtMs > 2 * PAUSE_MS.most) attempts = 0
    // A voter that has not taken over may be behind, so the next attempt goes to another.
    const to = voters[attempts % voters.length]
    if (to === undefined) continue
    logger.info({ to }, `this node ${why}, so it hands the lead of the group to ${to}`)
    await group
      .transferLeadership(to)
      .catch((error: unknown) => signal.aborted || logger.warn({ to, error }, `${to} has not taken the lead`))
    attemptedAtMs = clock.monotonicMs()
    await sleepUntilAborted(clock, Math.min(PAUSE_MS.most, PAUSE_MS.first * 2 ** attempts++), signal)
  }
}
