import type { Configuration, ConfigurationState } from './configuration.js'
import type { Index, MemberId } from './quorum.js'

/** Terms count elections, beginning with a random number. Each term has one leader at most. */
export type Term = number

/** What all members of one PBFT epoch agree on before it begins. It never changes: other members or keys begin another epoch. */
export interface PbftConfiguration {
  /** Sorted by name. */
  readonly members: readonly MemberId[]
  /** The public key of each member, in the same order. Like those of operators, it is SPKI in base64. */
  readonly keys: readonly string[]
  /** The public keys whose signed orders count. */
  readonly operators: readonly string[]
  /** All members take snapshots at the same entries, so that they can confirm each other's. */
  readonly snapshotEntries: number
}

/**
 * What an entry contains.
 *
 * - `command`: a command of the application. It names its `author` if that may lie.
 * - `configuration`: the members from this entry on.
 * - `empty`: nothing. It is the first entry of a leader.
 * - `admission`: the votes of the members with this admission number count from here on, see `VotingStatus`.
 * - `seal`: the end of the epoch. The next epoch begins with the state at this entry and with the members of `next`. It runs
 *   PBFT if there is a `pbft`, and else Raft.
 */
export type Payload =
  | { readonly kind: 'command'; readonly command: Uint8Array; readonly author?: string }
  | { readonly kind: 'configuration'; readonly configuration: ConfigurationState }
  | { readonly kind: 'empty' }
  | { readonly kind: 'admission'; readonly admissionNumber: number }
  | { readonly kind: 'seal'; readonly next: ConfigurationState; readonly reason: string; readonly pbft?: PbftConfiguration | undefined }

export interface Entry {
  readonly index: Index
  readonly term: Term
  readonly payload: Payload
}

/** Describes the snapshot that replaces all entries up to `index`. */
export interface SnapshotMark {
  readonly index: Index
  readonly term: Term
  readonly configuration: Configuration
  /** What PBFT has to remember of the entries. Raft has none. */
  readonly protocolState?: Uint8Array
}

const ENTRY_COST_BYTES = 64

/** The rough number of bytes that an entry takes in messages and in memory. */
export const costOf = ({ payload }: Entry): number => ENTRY_COST_BYTES + (payload.kind === 'command' ? payload.command.byteLength : 0)
