import type { Control } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import type { NodeIdentity, NodeTrust } from '@dwcp/core/security'
import type { Clock, ClusterId, Logger } from '@dwcp/interface'

/** What the parts of the federation on one member share. */
export interface Parts {
  readonly node: DwcpNode
  readonly control: Control
  /** This member's own cluster, its identity there, and that cluster's trust store. */
  readonly cluster: ClusterId
  readonly identity: NodeIdentity
  readonly trust: NodeTrust
  readonly clock: Clock
  readonly logger: Logger
  readonly closing: AbortSignal
}
