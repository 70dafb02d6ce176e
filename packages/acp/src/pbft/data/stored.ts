import type { SnapshotMark } from '../../raft/entry.js'
import type { Batch, Certificate, Contradiction, Digest, NewView, ViewChange } from './message.js'

/** What a member keeps on disk besides its records. Its view change is kept because another one for the same view would be a lie. */
export interface Ballot {
  /** How often this member has started in this epoch. */
  readonly starts: number
  readonly isBegun: boolean
  readonly view: number
  /** Set while it waits for `view` to begin. */
  readonly change: ViewChange | undefined
  /** Set once `view` has begun, unless that is 0. */
  readonly newView: NewView | undefined
  readonly evidence: readonly Contradiction[]
}

export const FIRST_BALLOT: Ballot = { starts: 0, isBegun: false, view: 0, change: undefined, newView: undefined, evidence: [] }

export type PbftRecord =
  | { readonly kind: 'batch'; readonly sequence: number; readonly digest: Digest; readonly batch: Batch }
  | { readonly kind: 'accepted'; readonly sequence: number; readonly digest: Digest; readonly view: number }
  | { readonly kind: 'decided'; readonly sequence: number; readonly digest: Digest }
  | { readonly kind: 'prepared' | 'stable'; readonly certificate: Certificate }

/** Whether a snapshot at this sequence number makes the record needless. */
export const isCovered = (record: PbftRecord, sequence: number): boolean =>
  'sequence' in record ? record.sequence <= sequence : record.certificate.sequence + Number(record.kind === 'stable') <= sequence

/** One atomic write. Its records are appended. A snapshot drops those that it covers. */
export interface PbftWrite {
  readonly ballot: Ballot | undefined
  readonly records: readonly PbftRecord[]
  /** A snapshot of other members that this one continues from. */
  readonly snapshot: SnapshotMark | undefined
}

/** A stored snapshot. The `term` of its mark is the sequence number of its last batch. */
export interface PbftSnapshot {
  readonly mark: SnapshotMark
  readonly digest: Digest
}

export interface PbftRecovered {
  readonly ballot: Ballot
  readonly records: readonly PbftRecord[]
  /** Undefined for a member that has to get the state from the others. */
  readonly snapshot: PbftSnapshot | undefined
}
