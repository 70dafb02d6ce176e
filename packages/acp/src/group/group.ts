import type { LogPartition, LogStatus, NodeId, ReplicatedLog } from '@dwcp/interface'
import type { ConfigurationState } from '../raft/configuration.js'

/** A change of members: `add` names new voters, `addLearners` new members without a vote, and `remove` those that leave. */
export interface MemberChanges {
  readonly add?: readonly NodeId[]
  readonly addLearners?: readonly NodeId[]
  readonly remove?: readonly NodeId[]
  /** Switches the protocol, in a new epoch. Any member may be asked for this. */
  readonly protocol?: 'raft' | 'pbft'
}

/** Options of {@link Group.reconfigure}. */
export interface ReconfigureOptions {
  readonly signal?: AbortSignal | undefined
  /**
   * Signs an order with the key of one of the group's `operators`: see `operatorSigner`. A PBFT group needs one to go back to Raft. With
   * one it also changes its members at once; without, f + 1 members must be asked for the same change.
   */
  readonly sign?: ((order: Uint8Array) => Uint8Array | Promise<Uint8Array>) | undefined
}

/** Shows that a member has signed two messages of which an honest one signs only one. */
export interface Evidence {
  readonly member: NodeId
  /** The public key that has signed both, as SPKI in base64. */
  readonly key: string
  readonly cluster: string
  readonly group: string
  readonly epoch: number
  readonly kind: 'request' | 'prepare' | 'checkpoint' | 'view-change' | 'new-view'
  readonly view: number
  readonly sequence: number
  /** Both messages and the epoch's keys, in base64. `checkEvidence` needs nothing else. */
  readonly proof: string
}

/** The state of the group as one member sees it. */
export interface GroupStatus extends LogStatus {
  readonly role: 'follower' | 'asking' | 'candidate' | 'leader'
  /** The leader or the primary, as far as this member knows. */
  readonly leader: NodeId | undefined
  readonly term: number
  /** Under PBFT, the same as `leader` and `term` by the names of that protocol. */
  readonly primary?: NodeId | undefined
  readonly view?: number | undefined
  /** Under PBFT, the public keys of the members and of the operators, as SPKI in base64. */
  readonly keys?: Readonly<Record<NodeId, string>> | undefined
  readonly operators?: readonly string[] | undefined
  /** Proofs that members have lied, in this epoch or an earlier one. */
  readonly evidence?: readonly Evidence[]
  readonly commitIndex: number
  readonly members: ConfigurationState
  /** Members that have no vote until they have caught up: new ones, and those that lost data. Only the leader knows of others than itself. */
  readonly newcomers: readonly NodeId[]
  /**
   * On the leader of a Raft group: the voters that have stopped answering it, and the learners that neither it nor a feeder reaches, if
   * there are any. `changes` does not report them.
   */
  readonly silent?: readonly NodeId[]
  /** In a group with more than 100 learners, the member that passes the log on to this learner. `changes` does not report it. */
  readonly feeder?: NodeId
  /** Set on the leader of such a group. It has no sessions with most of its learners. */
  readonly hasFeeders?: true
  /** Why this member does not take part, for now or for good, or what its disk has no space for. */
  readonly problem?: string | undefined
  /** The `members` option of this member, if it has no effect because the group already has other members. */
  readonly ignoredMembers?: readonly NodeId[] | undefined
}

/** A node's membership in a group, which keeps one replicated log. */
export interface Group extends ReplicatedLog, AsyncDisposable {
  readonly id: NodeId
  /** Puts a state machine on the log. Until it is mounted, its commands and all entries behind them wait and are not applied here. */
  mount(name: string, machine: Parameters<ReplicatedLog['mount']>[1]): LogPartition
  status(): GroupStatus
  /** Yields the status now and after each change, until this member leaves the group. */
  changes(): AsyncIterable<GroupStatus>
  /**
   * Changes the members, and resolves once that is committed. New voters must be running: they get their vote when they have caught up.
   * A change of the protocol, and every change under PBFT, resolves once the next epoch has begun.
   *
   * @throws `ERR_ACP_NOT_LEADER`, `ERR_ACP_CHANGE_UNDER_WAY`, `ERR_ACP_LAST_VOTER`, `ERR_ACP_PROTOCOL`, `ERR_ACP_ORDER_NEEDED`,
   * `ERR_ACP_OTHER_HISTORY`, or `signal.reason`.
   */
  reconfigure(changes: MemberChanges, options?: ReconfigureOptions): Promise<void>
  /**
   * Ends the epoch. The group continues in the next epoch with its state and with exactly these voters. Commands that are proposed
   * meanwhile are proposed again there. Resolves once the epoch has ended and, on a member of the next one, that has begun.
   *
   * @param options - `reason` appears in the logs of all members.
   * @throws the same errors as `reconfigure`.
   */
  startNextEpoch(members: readonly NodeId[], options: { readonly reason: string; readonly signal?: AbortSignal }): Promise<void>
  /**
   * Hands leadership to another voter. Resolves once this member no longer leads.
   *
   * @throws `ERR_ACP_NOT_LEADER` if this member does not lead, or `to` did not take over in time.
   */
  transferLeadership(to: NodeId): Promise<void>
  /**
   * Where this member's log of the present epoch ends. Undefined if the group cannot be recovered from it: under PBFT, while the epoch is
   * ending, and while this member is new or has lost data.
   */
  logEnd?(): { readonly term: number; readonly index: number } | undefined
  /**
   * **Use this only if a majority of the voters is lost for good**, and on the member whose epoch, and then `logEnd`, is the highest. The
   * group goes on from its log in the next epoch, with it as the only voter and the `survivors` as learners, which follow by themselves.
   * What only the lost members had is lost. The new epoch does not hear them, so they can neither disturb it nor learn of it.
   *
   * @throws `ERR_ACP_PROTOCOL` unless this member has a `logEnd`; `signal.reason`, after which the recovery may still take place.
   */
  recover?(survivors: readonly NodeId[], options?: { readonly signal?: AbortSignal }): Promise<void>
  /** Stops this member. The others continue. It can join again with the same storage. Idempotent. */
  close(): Promise<void>
}
