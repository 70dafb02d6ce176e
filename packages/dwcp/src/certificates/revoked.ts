import type { NodeId, PeerTrust } from '@dwcp/interface'
import type { NodeTrust } from '@dwcp/security'

/** A trust store of the user's own need not list its members. */
export const listsMembers = (trust: PeerTrust | undefined): trust is PeerTrust & Pick<NodeTrust, 'list' | 'membersByName'> =>
  trust !== undefined && 'membersByName' in trust

/** Whether a node's key is revoked, and it has got no other. */
export const isRevoked = (id: NodeId, { trust }: { readonly trust?: PeerTrust }): boolean =>
  listsMembers(trust) && !trust.membersByName().has(id) && trust.list().revoked.some(({ nodeId }) => nodeId === id)
