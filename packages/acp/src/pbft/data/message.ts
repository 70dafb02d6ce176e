// The messages of PBFT (Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999). docs/internals/wire/pbft.md describes each
// byte.
import type { MemberId } from '../../raft/quorum.js'
import type { PbftConfiguration } from './configuration.js'

/** SHA-256 in hex. */
export type Digest = string

export const STATEMENT_KINDS = ['request', 'prepare', 'checkpoint', 'view-change', 'new-view'] as const

/**
 * All that members sign. An honest one signs one digest for each kind, view and sequence number. In a request, `view` counts its author's
 * starts, and `sequence` the requests since the last one. A primary's proposal is its `prepare`.
 */
export interface Statement {
  readonly kind: (typeof STATEMENT_KINDS)[number]
  readonly signer: MemberId
  readonly view: number
  readonly sequence: number
  readonly digest: Digest
  readonly signature: Uint8Array
}

/** Two statements that no honest member makes both. */
export type Contradiction = readonly [Statement, Statement]

/** A member's word that it has voted for a batch. */
export type Acceptance = Pick<Statement, 'view' | 'sequence' | 'digest'>

/** The equal statements of a quorum. The checkpoint at sequence number 0 needs none. */
export interface Certificate {
  readonly view: number
  readonly sequence: number
  readonly digest: Digest
  readonly signatures: readonly Pick<Statement, 'signer' | 'signature'>[]
}

/** The members of the next epoch. Without `pbft` it runs Raft. */
export interface NextEpoch {
  readonly members: readonly MemberId[]
  readonly pbft: PbftConfiguration | undefined
}

export type Item =
  | { readonly kind: 'command'; readonly proposal: Uint8Array }
  /** The author has mounted this state machine, and can apply its commands up to this version. */
  | { readonly kind: 'offer'; readonly machine: string; readonly version: number }
  /** The author asks to end the epoch. `signature` is an operator's, or empty. */
  | { readonly kind: 'order'; readonly next: NextEpoch; readonly reason: string; readonly signature: Uint8Array }

/** Items of one member under one signature. */
export interface Request {
  readonly statement: Statement
  readonly body: Uint8Array
}

/** What one sequence number orders. */
export interface Batch {
  readonly timeMs: number
  readonly requests: readonly Request[]
}

export interface ViewChange {
  readonly statement: Statement
  readonly stable: Certificate
  /** For each batch behind the checkpoint, the latest proof that the sender has of a quorum's prepares. In ascending order. */
  readonly prepared: readonly Certificate[]
  /** The sender's latest vote for each batch behind the checkpoint, in ascending order. */
  readonly accepted: readonly Acceptance[]
}

/** Begins a view. Each member works out from the view changes what the view must order first. */
export interface NewView {
  readonly statement: Statement
  readonly changes: readonly ViewChange[]
}

export interface SnapshotOffer {
  readonly sequence: number
  readonly digest: Digest
}

/** Where a member stands. The others send it what it lacks. */
export interface Status {
  readonly view: number
  readonly isActive: boolean
  /** Whether it would like the next view. It may take that back. */
  readonly suspects: boolean
  readonly isBegun: boolean
  readonly executed: number
  readonly stable: number
  readonly snapshot: SnapshotOffer | undefined
  /** The public key that it holds. After a lost disk it is not that of the configuration. */
  readonly key: string
  /** The members against which it has evidence. */
  readonly liars: readonly MemberId[]
  /** Its reading of the log's clock. */
  readonly timeMs: number
  /** Its own clock, and the receiver's as it last heard it, advanced by the time since. They measure the round trip. */
  readonly sentMs: number
  readonly echoMs: number
}

/** What needs no signature is believed only of its sender, whom the transport has authenticated. */
export type PbftContent =
  | { readonly kind: 'request'; readonly request: Request }
  /** `isFast` asks for an `accept` in place of a `prepare`. */
  | { readonly kind: 'pre-prepare'; readonly statement: Statement; readonly batch: Batch; readonly isFast: boolean }
  | { readonly kind: 'prepare' | 'checkpoint'; readonly statement: Statement }
  | { readonly kind: 'accept' | 'commit'; readonly view: number; readonly sequence: number; readonly digest: Digest }
  | { readonly kind: 'stable'; readonly certificate: Certificate }
  | { readonly kind: 'view-change'; readonly change: ViewChange }
  | { readonly kind: 'new-view'; readonly newView: NewView }
  | { readonly kind: 'status'; readonly status: Status }
  /** Asks which batches were executed from `sequence` on. `decided` is the answer. */
  | { readonly kind: 'ask'; readonly sequence: number }
  | { readonly kind: 'decided'; readonly sequence: number; readonly digests: readonly Digest[] }
  /** Asks for the content of a batch. `batch` is the answer. */
  | { readonly kind: 'fetch'; readonly sequence: number; readonly digest: Digest }
  | { readonly kind: 'batch'; readonly sequence: number; readonly digest: Digest; readonly batch: Batch }
  | { readonly kind: 'evidence'; readonly contradiction: Contradiction }

/** Messages with the same content share it, so that it is encoded once. */
export interface PbftMessage {
  readonly from: MemberId
  readonly to: MemberId
  readonly content: PbftContent
}

export const EMPTY_BATCH: Batch = { timeMs: 0, requests: [] }
export const NO_DIGEST: Digest = '0'.repeat(64)
export const FIRST_CHECKPOINT: Certificate = { view: 0, sequence: 0, digest: NO_DIGEST, signatures: [] }

/** About how many bytes a request takes in a message. */
export const bytesOfRequest = ({ body }: Request): number => body.length + 128
