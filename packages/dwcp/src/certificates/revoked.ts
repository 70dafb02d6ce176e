import type { NodeId, PeerTrust } from '@dwcp/interface'
import { listsMembers } from '../links/peer-domains.js'

/** Whether a node's key is revoked, and it has got no other. */
export const isRevoked = (id: NodeId, { trust }: { readonly trust?: PeerTrust }): boolean =>
  listsMembers(trust) && !trust.membersByName().has(id) && trust.list().revoked.some(({ nodeId }) => nodeId === id)
