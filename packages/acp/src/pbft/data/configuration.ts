import { type ConfigurationState, NO_MEMBERS, stateOf } from '../../raft/configuration.js'
import type { PbftConfiguration } from '../../raft/entry.js'
import type { MemberId } from '../../raft/quorum.js'

export type { PbftConfiguration }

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
