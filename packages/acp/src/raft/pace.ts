// How a leader serves the learners of a large group. No quorum waits for them, so what they cost need not grow with the writes.
import type { Configuration } from './configuration.js'
import type { RaftOptions } from './options.js'
import type { Index, MemberId } from './quorum.js'

/** A group with more learners than this is large. Fewer cost a leader little, and get each entry at once. */
const EAGER_LEARNERS_MAX = 16
/** Every so many heartbeats of a paced learner, one brings the new entries. Each such batch costs the learner a sync. */
const BEATS_PER_BATCH = 4
/** How many learners a leader first contacts in one heartbeat interval. Hundreds of handshakes at once would cost it the lead. */
export const FIRST_CONTACTS_MAX = 10

export const isLarge = ({ learners }: Configuration): boolean => learners.size > EAGER_LEARNERS_MAX

/** Whether a member gets the log in batches. */
export const isPaced = (configuration: Configuration, member: MemberId): boolean =>
  isLarge(configuration) && configuration.learners.has(member)

/** What is due for one paced learner. */
export class Pace {
  due: 'nothing' | 'heartbeat' | 'batch' = 'nothing'
  /** The entry that a request of the learner waits for, or 0. It is served like a voter until it was told that this is committed. */
  awaitedIndex: Index = 0
  #beatMs: number | undefined
  #beats = 0

  get hasBegun(): boolean {
    return this.#beatMs !== undefined
  }

  /** Call this at each heartbeat of the voters. A learner forgets a leader that is silent for an election timeout, so it gets two in that. */
  tick(nowMs: number, { electionTimeoutMs, heartbeatMs }: RaftOptions): void {
    if (this.#beatMs !== undefined && nowMs - this.#beatMs < (electionTimeoutMs - heartbeatMs) / 2) return
    this.#beatMs = nowMs
    this.due = this.#beats++ % BEATS_PER_BATCH === 0 || this.due === 'batch' ? 'batch' : 'heartbeat'
  }
}
