/** The id of a command, which the proposer chooses. It must be unique in its session: a command with the same id is applied only once. */
export type CommandId = string

/** The state of the log on this member, and the protocol that it runs. */
export interface LogStatus {
  readonly epoch: number
  readonly protocol: string
  readonly faultModel: 'crash' | 'byzantine'
  readonly appliedIndex: number
  /** The number of committed entries that this member has not applied yet. */
  readonly lagEntries: number
}

/** A replicated log that several state machines share, so that their commands have one common order. `@dwcp/acp` implements it. */
export interface ReplicatedLog {
  mount(name: string, machine: StateMachine): LogPartition
  status(): LogStatus
  changes(): AsyncIterable<LogStatus>
}

/** A state machine on a replicated log. It must be deterministic: it may read the time only from the entry. */
export interface StateMachine {
  /** The lowest and highest command version that it can apply, from 1. A group moves on to the highest that all members can apply. */
  readonly versions: readonly [min: number, max: number]
  /**
   * The highest version that the group should agree on for now. A member that does not know the agreed version has to leave, so a
   * machine can postpone a new version until somebody needs it. @defaultValue the highest that it can apply
   */
  readonly wantedVersion?: number
  apply(entry: {
    readonly index: number
    readonly epoch: number
    /** A time that never goes back, even if a clock is set. It is not the time of day: it stands still while no member runs. */
    readonly timeMs: number
    readonly version: number
    readonly command: Uint8Array
  }): Uint8Array
  query(query: Uint8Array): Uint8Array
  /** Returns the state at the moment when the first piece is asked for, whatever is applied before the last piece is read. */
  snapshot(): AsyncIterable<Uint8Array>
  restore(snapshot: AsyncIterable<Uint8Array>): Promise<void>
  /** Called when the log continues from one member's copy, so that reported results may be lost. Give out no number twice. */
  skipAhead?(): void
}

/** The part of the log that belongs to one mounted state machine. */
export interface LogPartition {
  /** The highest command version that all members can apply, as far as this one knows. Use it for new commands. It never falls. */
  readonly version: number
  /** The longest command, in bytes. @defaultValue any number */
  readonly commandBytesMax?: number
  /** Whether this member gets the commands of others in batches, seconds apart. A `read` still brings all of them at once. @defaultValue false */
  readonly isPaced?: boolean
  /**
   * Proposes a command. Rejects with `ERR_LOG_REFUSED` if it was certainly not applied, for example because some member may not know
   * its `version`. Rejects with `ERR_LOG_OUTCOME_UNKNOWN` if it may have been applied: propose it again with the same id, unless the
   * error is not `retryable`, because then the outcome can never be known.
   */
  propose(
    command: Uint8Array,
    options: { readonly id: CommandId; readonly version: number; readonly signal?: AbortSignal },
  ): Promise<{ readonly index: number; readonly epoch: number; readonly result: Uint8Array; readonly proof?: Uint8Array }>
  read(
    query: Uint8Array,
    options?: { readonly stale?: boolean; readonly signal?: AbortSignal },
  ): Promise<{ readonly index: number; readonly result: Uint8Array }>
}
