import type { NodeId, PeerTrust } from '@dwcp/interface'
import * as v from 'valibot'

const Entries = v.array(v.object({ nodeId: v.string() }))
const Listed = v.object({ members: Entries, revoked: Entries })

/** Whether a node's key is revoked, and it has got no other. A trust store of the user's own need not list its members. */
export function isRevoked(id: NodeId, { trust }: { readonly trust?: PeerTrust }): boolean {
  const { output, success } = v.safeParse(Listed, trust && 'list' in trust && typeof trust.list === 'function' ? trust.list() : undefined)
  const has = (list: 'members' | 'revoked'): boolean => success && output[list].some(({ nodeId }) => nodeId === id)
  return has('revoked') && !has('members')
}
