import type { ClusterId, NodeId } from '@dwcp/interface'

/** Between clusters a node is called `<cluster>.<node>`. The name of a cluster has no dot, and that of a node may have some. */
export const nameAbroad = (cluster: ClusterId, node: NodeId): NodeId => `${cluster}.${node}`

/** The cluster in a name such as `paris.east`. */
export const clusterOf = (name: NodeId): ClusterId => name.slice(0, name.indexOf('.'))

/** The node in a name such as `paris.east`. */
export const nodeOf = (name: NodeId): NodeId => name.slice(name.indexOf('.') + 1)
