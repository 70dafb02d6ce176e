import { type ConfigurationState, NO_MEMBERS, stateOf } from '../raft/configuration.js'
import type { MemberId } from '../raft/quorum.js'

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

export const MEMBERS_MIN = 4
/** The message that begins a view grows with the square of this, and must fit into 1 MiB. */
export const MEMBERS_MAX = 16

/** How many of so many members may lie. */
export const faultsOf = (members: number): number => Math.max(0, Math.floor((members - 1) / 3))

/** Any two sets of this size share an honest member. It is 2f + 1 only for 3f + 1 members. */
export const quorumOf = (members: number): number => Math.ceil((members + faultsOf(members) + 1) / 2)

export const votersOnly = (members: readonly MemberId[]): ConfigurationState => ({ ...stateOf(NO_MEMBERS), incoming: members.toSorted() })

export const keyOf = ({ keys, members }: PbftConfiguration, member: MemberId): string | undefined => keys[members.indexOf(member)]

export const primaryOf = ({ members }: PbftConfiguration, view: number): MemberId => members[view % members.length] ?? ''

/** The value that at least `count` of these reach. If f members lie, the one for f + 1 is reached by an honest member. */
export const reachedBy = (count: number, values: readonly number[]): number | undefined => values.toSorted((a, b) => b - a)[count - 1]
