import type { Request } from './data/message.js'

/** Timeouts of a PBFT member, and what it puts into one message. */
export interface PbftOptions {
  /** How long a request may wait, beyond some round trips, before the primary is suspected. It doubles with each failed view. */
  readonly electionTimeoutMs: number
  /** The time between two reports of a member's status. */
  readonly heartbeatMs: number
  /** The most bytes of requests in one batch. A larger request goes alone. */
  readonly batchBytes: number
  /** The longest message that the transport carries. A request that would not fit into a proposal is refused. */
  readonly messageBytes: number
  /** The most commands that a member signs together. */
  readonly commandsPerSignature: number
  /** Whether this member proposes a request, and votes for it. It executes one that the others have decided in any case. */
  readonly admits: (request: Request) => boolean
}

export const PBFT_DEFAULTS: PbftOptions = {
  electionTimeoutMs: 1000,
  heartbeatMs: 100,
  batchBytes: 262_144,
  messageBytes: 1_048_576,
  commandsPerSignature: 256,
  admits: () => true,
}

/** The members sign a checkpoint after so many batches. */
export const CHECKPOINT_BATCHES = 16
/** A member votes on batches up to this far behind its stable checkpoint. That bounds the proofs in a view change. */
export const WINDOW_BATCHES: number = 4 * CHECKPOINT_BATCHES
/** The most batches that a primary has proposed and not yet executed. */
export const OPEN_BATCHES = 16
/** A member keeps what it hears of batches up to this far behind the last one that it has executed. */
export const AHEAD_BATCHES = 256
