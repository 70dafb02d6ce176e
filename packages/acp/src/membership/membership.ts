import type { Clock, Logger, NodeId, Roster, RosterEntry, Signer } from '@dwcp/interface'
import type { SwimTuning } from '../swim/tuning.js'

/** What a member announces of itself. */
export interface MemberProfile {
  /** Where others reach the member, in at most 300 bytes. */
  readonly address: string
  /** The member's region, in at most 64 bytes. */
  readonly region: string
  /** At most 1,024 bytes that mean nothing to the protocol. Each change goes to the whole fleet, so it should be rare. */
  readonly metadata: Uint8Array
}

/** Another member of the fleet. */
export interface Member extends RosterEntry, MemberProfile {
  /** Whether the member is gone because it said so. */
  readonly hasLeft: boolean
}

/** Something that gossip cannot mend. None of these is a proof against the peer. */
export interface MembershipProblem {
  /**
   * `other-fleet`: the peer's fleet has another name. `same-name`: another running node has this node's name. `misbehaviour`: the peer
   * has sent bytes that cannot be read, or too many.
   */
  readonly kind: 'other-fleet' | 'same-name' | 'misbehaviour'
  readonly peer: NodeId
  readonly message: string
}

/** Options of `startMembership`. The parts of the profile are empty unless given. */
export interface MembershipOptions extends Partial<MemberProfile> {
  /** The fleet's name, in at most 255 bytes. Fleets of different names never merge. */
  readonly fleet: string
  /** Signs what this member announces, and verifies what others announce. Give one to all members or none. */
  readonly signer?: Signer | undefined
  /** Hears of each kind of problem with a peer at most once a minute. Problems are also logged as warnings. */
  readonly onProblem?: (problem: MembershipProblem) => void
  /** @defaultValue `SWIM_DEFAULTS` */
  readonly tuning?: Partial<SwimTuning>
  readonly clock?: Clock
  /** @defaultValue silent */
  readonly logger?: Logger
}

/** This node's view of the fleet. */
export interface Membership extends Roster, AsyncDisposable {
  members(): readonly Member[]
  member(id: NodeId): Member | undefined
  /** A number that each start of a member draws anew. It also knows that of this member. */
  instanceOf?(id: NodeId): number | undefined
  /**
   * Reports each new member, before anything is sent to it, and each change of state, profile or instance. A member that is taken off
   * the list is reported once more as `gone`; `member(id)` is then undefined.
   */
  onChange(listener: (member: Member) => void): Disposable
  /** Exchanges lists with a peer that the transport can reach by name, and keeps trying whenever that peer is no live member. */
  join(peer: NodeId): void
  /** Announces a change of this member's profile. @throws RangeError for a part that is too long. */
  update(profile: Partial<MemberProfile>): void
  /** Takes a member off this node's list, and ignores it from now on. */
  exclude(id: NodeId): void
  /** Tells the fleet that this member leaves, and stops. It waits for no answer, so close the transport gracefully afterwards. */
  close(): Promise<void>
}
