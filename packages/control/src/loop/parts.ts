import type { DwcpNode, OperationCaller } from '@dwcp/core'
import type { Logger } from '@dwcp/interface'
import type { AuditLog } from '../store/audit-log.js'
import type { Contents } from '../store/contents.js'
import type { Store } from '../store/store.js'
import type { StoreQuota } from '../store/store-quota.js'
import type { Rounds } from './rounds.js'

/** What the parts of the control plane on one node share. */
export interface Parts {
  readonly node: DwcpNode
  readonly store: Store
  readonly contents: Contents
  readonly audit: AuditLog
  readonly quota: StoreQuota
  readonly rounds: Rounds
  /** The callers that stand for the loop. Its orders are recorded as decisions, and not again as changes by a user. */
  readonly ownCallers: WeakSet<OperationCaller>
  readonly logger: Logger
  /** Logs an error of work in the background, which is tried again. */
  readonly report: (error: unknown) => void
}

/** The group takes no write of the control plane from such a member. Only a PBFT group can have one. */
export const isUntrustedMember = ({ node }: Parts, member: string | undefined): boolean =>
  node.group.status().protocol === 'pbft' && node.fleet.nodes().some(({ domain, id }) => id === member && domain === 'untrusted')
