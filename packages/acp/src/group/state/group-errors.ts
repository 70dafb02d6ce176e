import { DwcpError, type DwcpErrorOptions } from '@dwcp/interface'

/**
 * The error codes of a group.
 *
 * - `ERR_LOG_REFUSED`: the command was not applied and will not be.
 * - `ERR_LOG_OUTCOME_UNKNOWN`: the command may have been applied, or may still be. Repeat it with the same id.
 * - `ERR_ACP_CLOSED`: this member has left the group, or its storage failed.
 * - `ERR_ACP_DAMAGED`: some data that this member stored cannot be read, and no other member has it.
 * - `ERR_ACP_NOT_LEADER`: only the leader can do this. `details.leader` names it, if it is known.
 * - `ERR_ACP_OTHER_MEMBERS`: the group has a member that is not in the given list.
 * - `ERR_ACP_VERSION`: the group uses commands of a version that a state machine of this member does not support.
 * - `ERR_ACP_SEALED`: the epoch has ended. Its next members continue in the next epoch.
 * - `ERR_ACP_CHANGE_UNDER_WAY`: another membership change is in progress; retry when it has finished.
 * - `ERR_ACP_UNTRUSTED`: the transport trusts too few voters for this member to ever hear a majority, a new member of a Raft group is
 *   not trusted, or a command is beyond this member's limits.
 * - `ERR_ACP_PROTOCOL`: the group cannot run that protocol with these members, or its protocol cannot do what was asked.
 * - `ERR_ACP_ORDER_NEEDED`: one member of a PBFT group cannot make this change alone.
 * - `ERR_ACP_OTHER_HISTORY`: too few members have the same state for the next epoch to begin.
 */
export type GroupErrorCode =
  | 'ERR_LOG_REFUSED'
  | 'ERR_LOG_OUTCOME_UNKNOWN'
  | 'ERR_ACP_CLOSED'
  | 'ERR_ACP_DAMAGED'
  | 'ERR_ACP_NOT_LEADER'
  | 'ERR_ACP_OTHER_MEMBERS'
  | 'ERR_ACP_SEALED'
  | 'ERR_ACP_CHANGE_UNDER_WAY'
  | 'ERR_ACP_UNTRUSTED'
  | 'ERR_ACP_VERSION'
  | 'ERR_ACP_PROTOCOL'
  | 'ERR_ACP_ORDER_NEEDED'
  | 'ERR_ACP_OTHER_HISTORY'

const RETRYABLE: readonly GroupErrorCode[] = [
  'ERR_LOG_REFUSED',
  'ERR_LOG_OUTCOME_UNKNOWN',
  'ERR_ACP_NOT_LEADER',
  'ERR_ACP_SEALED',
  'ERR_ACP_CHANGE_UNDER_WAY',
]

export const groupError = (code: GroupErrorCode, message: string, options: DwcpErrorOptions = {}): DwcpError<GroupErrorCode> =>
  new DwcpError(code, message, { retryable: RETRYABLE.includes(code), ...options })
