import { ELECTION_TIMEOUT_MS } from '@dwcp/base'

/** Timeouts of a member, and how much it sends before it waits for acknowledgements. */
export interface RaftOptions {
  /** A member that hears no leader for one to two times this long starts an election. @defaultValue 1000 */
  readonly electionTimeoutMs: number
  /** The time between two heartbeats of a leader. @defaultValue 100 */
  readonly heartbeatMs: number
  /** The most bytes of entries in one message. A larger entry is sent alone. @defaultValue 1 MiB */
  readonly appendBytes: number
  /** The most unacknowledged messages with entries to one member. @defaultValue 64 */
  readonly appendsInFlight: number
  /** The most unacknowledged entries to one member. @defaultValue 16,384 */
  readonly entriesInFlight: number
  /**
   * Turns on read leases: a leader answers reads without asking the others, while these may elect nobody else (thesis, § 6.4.1). The value
   * is how much faster or slower than true time any member's clock may run, from 0 to below 1. It must be the same for all members, as must
   * `electionTimeoutMs`. Reads may return old data if a clock is further off, or stands still as in a paused virtual machine.
   *
   * @defaultValue none: no leases
   */
  readonly leaseDriftRatio: number | undefined
}

export interface CoreOptions extends RaftOptions {
  /** While members keep stalling, the election timeout may grow by up to this factor. */
  readonly longestTimeouts: number
  /** The most learners that one member sends the log to. In a group with more, learners feed learners. */
  readonly fanOut: number
  /** Whether others reach this member only through a relay. It then feeds learners only if none of them can. */
  readonly isHidden: () => boolean
  /** Whether another member is believed to be dead. It is then called only now and then. */
  readonly isGone: (member: string) => boolean
}

export const RAFT_DEFAULTS: RaftOptions = {
  // This is ten heartbeats, and many round trips between any two places on earth (thesis, § 9.2).
  electionTimeoutMs: ELECTION_TIMEOUT_MS,
  heartbeatMs: 100,
  appendBytes: 1_048_576,
  // 64 appends of 1 MiB allow a gigabyte a second at a round trip of 60 ms.
  appendsInFlight: 64,
  entriesInFlight: 16_384,
  leaseDriftRatio: undefined,
}

export const CORE_DEFAULTS: CoreOptions = {
  ...RAFT_DEFAULTS,
  longestTimeouts: 1,
  // So many cost a member a few percent of a core at rest.
  fanOut: 100,
  isHidden: () => false,
  isGone: () => false,
}
