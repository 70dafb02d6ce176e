import type { Digest, EncoderStats, NodeId, ReusedBytes, WorkloadId } from '@dwcp/interface'

/** Options of one migration: its downtime, when to give up, how to follow and how to cancel it. */
export interface MigrateOptions {
  /** How long the workload may be stopped, in ms. @defaultValue 100, and 300 for a virtual machine */
  readonly downtimeMs?: number
  /** The most rounds before the migration gives up or, with `exceedDowntime`, stops the workload anyway. @defaultValue 30 */
  readonly maxRounds?: number
  /** Whether to stop and move the workload even if that takes longer than `downtimeMs`. @defaultValue false */
  readonly exceedDowntime?: boolean
  /** Cancels the migration. After ownership was offered to the target, it may be too late for that. */
  readonly signal?: AbortSignal
  readonly onProgress?: (progress: MigrationProgress) => void
}

/**
 * The steps of a migration. `settling` means that the target may own the workload but does not answer; the workload runs nowhere until
 * it does.
 */
export type MigrationPhase = 'preparing' | 'copying' | 'stopped' | 'transferring' | 'settling' | 'starting' | 'done'

/** How far a migration has come. */
export interface MigrationProgress {
  readonly phase: MigrationPhase
  /** The number of the current round, counted from 1. */
  readonly round: number
  /** State sent in all rounds so far, before it was encoded. */
  readonly rawBytes: number
  readonly roundRawBytes: number
  /** Encoded state of all rounds so far. `ackedBytes` of it have arrived. */
  readonly wireBytes: number
  readonly ackedBytes: number
  /** An estimate of the state that has yet to be sent, before it is encoded, if the driver has one. */
  readonly pendingBytes?: number
}

/** The measurements of one round, that is, of one pass over the changed state. */
export interface MigrationRound {
  readonly rawBytes: number
  readonly wireBytes: number
  readonly durationMs: number
  /** State that changed while this round ran, before it is encoded. */
  readonly remainingBytes: number
  readonly dirtyBytesPerSecond: number
  readonly throttleRatio: number
  /** The downtime to expect if the workload had been stopped after this round. */
  readonly downtimeMsPredicted: number
}

/** The result of a migration. Every number was measured in it. */
export interface MigrationReport {
  readonly workload: WorkloadId
  readonly from: NodeId
  readonly to: NodeId
  readonly epoch: number
  readonly digest: Digest
  readonly totalMs: number
  /** The time from the stop until the source learned that the workload runs on the target. Users wait no longer than this. */
  readonly pausedMs: number
  /**
   * The parts of `pausedMs`: until the last round was queued; until ownership had moved (transfer of the last bytes, verification,
   * journals); until the source learned that the target runs the workload.
   */
  readonly pause: { readonly lastRoundMs: number; readonly transferMs: number; readonly startMs: number }
  /** How often a virtual machine was stopped before that pause, so that it changed less, and for how long in all. */
  readonly throttled?: { readonly stops: number; readonly totalMs: number }
  readonly rawBytes: number
  readonly wireBytes: number
  /** The last entry is the round after the stop. */
  readonly rounds: readonly MigrationRound[]
  readonly budgetMs: number
  /** How its pages were encoded, and by which codecs. */
  readonly encoding: EncoderStats
  /** What the target of a machine had already. `rawBytes` does not count it. */
  readonly reusedBytes?: ReusedBytes
  /** How many connections of their own carried the pages, each with a native thread. Absent if they went through the session. */
  readonly lanes?: number
  /**
   * Present if the move was prepared: what had been sent before the command to move. The byte counts above include that, while `totalMs`
   * and `rounds` begin at that command.
   */
  readonly prepared?: { readonly rawBytes: number; readonly wireBytes: number }
}

/** A move that is prepared. Its target keeps a standby of the workload, which a `migrate` to that node adopts. */
export interface PreparedMove {
  /** Resolves when the first round has arrived. Rejects with what has ended the standby before that. */
  readonly warm: Promise<void>
  /**
   * Resolves with what has ended the standby, when its export is undone or a move has adopted it. `details.reason` of that error is
   * `gave-way` if the workload was needed for other work, after which it can be prepared again.
   */
  readonly ended: Promise<unknown>
}

/** How to follow and how to cancel a prefetch. */
export type PrefetchOptions = Pick<MigrateOptions, 'signal' | 'onProgress'>

/** The result of a prefetch. */
export type PrefetchReport = Pick<MigrationReport, 'workload' | 'from' | 'to' | 'totalMs' | 'rawBytes' | 'wireBytes'>
