import type { Control } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import type { NodeIdentity, NodeTrust } from '@dwcp/core/security'
import type { Clock, ClusterId, Logger, NodeId } from '@dwcp/interface'

/** What the parts of the federation on one member share. */
export interface Parts {
  readonly node: DwcpNode
  readonly control: Control
  /** This member's own cluster, its identity there, and that cluster's trust store. */
  readonly cluster: ClusterId
  readonly identity: NodeIdentity
  readonly trust: NodeTrust
  readonly clock: Clock
  /** Times the pauses between periodic rounds. */
  readonly tickClock: Clock
  readonly logger: Logger
  readonly closing: AbortSignal
}

/** Between clusters a node is called `<cluster>.<node>`. The name of a cluster has no dot, and that of a node may have some. */
export const nameAbroad = (cluster: ClusterId, node: NodeId): NodeId => `${cluster}.${node}`

/** The cluster in a name such as `paris.east`. */
export const clusterOf = (name: NodeId): ClusterId => name.slice(0, name.indexOf('.'))

/** The node in a name such as `paris.east`. */
export const nodeOf = (name: NodeId): NodeId => name.slice(name.indexOf('.') + 1)
