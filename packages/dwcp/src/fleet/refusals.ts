import type { NodeId } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import type { FindProblems } from '../workloads/health-types.js'

/**
 * Reports that other nodes refuse this one, to which they would otherwise only seem to be gone. A refusal counts only while this node has
 * no session at all, since a newcomer is refused by each node that has not yet heard of it.
 */
export function watchRefusals(network: Network): FindProblems {
  const refusing = new Set<NodeId>()
  network.failedDials.follow(({ peer, error }) => {
    if (error.details['peerCode'] === 'ERR_AMST_UNTRUSTED') refusing.add(peer)
    else refusing.delete(peer)
  })
  return () => {
    if (refusing.size > 0 && network.peers.nodes().some((peer) => network.isConnected(peer))) refusing.clear()
    if (refusing.size === 0) return []
    const message =
      `other nodes refuse this one, so they only seem to be gone: see "dwcp trust list" on ${[...refusing].toSorted()[0]}. ` +
      'If this node was revoked, stop it, move its identity directory away, and join again with a new token'
    return [{ kind: 'membership', message }]
  }
}
