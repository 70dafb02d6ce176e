/**
 * Chooses between what a shard of 3.1.0 does and what later versions do in its place. A log has to be replayed by the rules under which it
 * was written. So a record is marked if a later rule has applied in it, and all other records stay readable for 3.1.0.
 */
export class LaterRules {
  /** Is false in the replay of an unmarked record. */
  areAllowed = true
  /** Whether one has applied since the last record. */
  haveApplied = false

  /** Call this only where the rules differ. @returns whether the later one applies. */
  apply(): boolean {
    this.haveApplied ||= this.areAllowed
    return this.areAllowed
  }
}
