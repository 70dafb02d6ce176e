import type { NodeId, SignedItem } from '@dwcp/interface'

/** The limits of a replica. All nodes of a fleet need the same `maxNodeBytes`. @public */
export interface ReplicaLimits {
  /** A batch that is further ahead of this node's clock has to wait, with all later writes of its node. @defaultValue 100 years */
  readonly maxDriftMs: number
  /** A batch that is further ahead of its chain is not worth keeping until the others come. @defaultValue 1,024 */
  readonly maxGapBatches: number
  /** The largest encoded value. It can only be lowered. @defaultValue 1 MiB */
  readonly maxValueBytes: number
  /** How much one node may have in the state. Each write counts about 170 bytes more than its value. @defaultValue 64 MiB */
  readonly maxNodeBytes: number
}

/** Any clock that is merely wrong stays within this, and a liar cannot use up the stamps. */
const CENTURY_MS = 100 * 365 * 86_400_000

export const REPLICA_DEFAULTS: ReplicaLimits = {
  maxDriftMs: CENTURY_MS,
  maxGapBatches: 1024,
  maxValueBytes: 2 ** 20,
  maxNodeBytes: 2 ** 26,
}

export interface ReplicaOptions {
  readonly node: NodeId
  readonly fleet: string
  /** Returns the wall clock in ms since 1970. */
  readonly now: () => number
  /** Whether each author needs its node's signature. Without it, any peer can write in any node's name. @defaultValue false */
  readonly needsEndorsement?: boolean | undefined
  readonly limits?: Partial<ReplicaLimits> | undefined
  /** Called for each stored or received batch that is more than 10 s or `maxDriftMs` ahead of this node's clock. */
  readonly onAhead?: ((node: NodeId, leadMs: number) => void) | undefined
  /** Called before a write throws `ERR_ASS_FULL`, with whether a checkpoint after a cut would make room for it. */
  readonly onFull?: ((isTemporary: boolean) => void) | undefined
}

/** A batch or a proof. Replicas that hold records with the same ids have the same state. */
export interface HeldRecord {
  /** A SHA-256 digest in hex. All proofs against one node have the same id. */
  readonly id: string
  /** The replica's own copy, which must not be changed. */
  readonly bytes: Uint8Array
  readonly node: NodeId
  /** The author's id in hex, which is empty for a proof. */
  readonly author: string
  readonly sequence: number
  readonly writes: number
}

/** What became of a record from a peer. */
export type Receipt =
  | { readonly status: 'applied'; readonly record: HeldRecord }
  | { readonly status: 'introduced'; readonly author: string }
  /** A node is excluded now, and `record` is the proof. */
  | { readonly status: 'convicted'; readonly record: HeldRecord }
  /** It is held already, a checkpoint has replaced it, or its node is excluded. */
  | { readonly status: 'known' }
  /** The caller has to verify `item`, and hand the record in again. */
  | { readonly status: 'unendorsed'; readonly item: SignedItem }
  | { readonly status: 'unknown-author'; readonly author: string }
  /** Its signature is good, but the batch before it is missing. */
  | { readonly status: 'orphan'; readonly author: string; readonly sequence: number }
  /** It may be accepted later, and the peer that relayed it is not to blame. */
  | { readonly status: 'deferred'; readonly reason: string }
  /** No honest peer sends this. */
  | { readonly status: 'refused'; readonly reason: string }
