import type { NodeId, ReplicatedLog } from '@dwcp/interface'

/** The replicated group that strong state goes through. Every member must open the state with it. */
export interface StateGroup {
  readonly log: ReplicatedLog
  members(): readonly NodeId[]
  /** The members that are known to run software without strong state. It does not begin while there are any. */
  outdated?(): readonly NodeId[]
}
