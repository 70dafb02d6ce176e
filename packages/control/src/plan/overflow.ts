import type { NodeResources } from '@dwcp/core'
import { whyOverQuota } from '../tenants/quota.js'
import type { Rules } from '../tenants/rules.js'
import type { Claim, NodeLoad } from './node-load.js'
import type { Peer } from './plan-types.js'

/** What the catalogue says of a peer that the spec of a workload names. */
export interface PeerChoice {
  /** The target of a move, such as `cluster:paris`. */
  readonly node: string
  readonly isFit: boolean
  readonly why: string
}

/** Judges the peers that the spec of a workload names. Those that could take it come first: the cheapest, and then in the spec's order. */
export function rankPeers(
  claim: Pick<Claim, 'load' | 'refused'> & { readonly workload: Pick<Claim['workload'], 'name' | 'spec'> },
  peers: readonly Peer[],
  rules: Rules,
): readonly PeerChoice[] {
  const { load, refused, workload } = claim
  return (workload.spec.peers ?? [])
    .map((name) => {
      const node = `cluster:${name}`
      const peer = peers.find(({ spec }) => spec.name === name)
      const { usdPerCoreHour = 0, usdPerGibHour = 0 } = peer?.offer?.prices ?? {}
      const usd = (usdPerCoreHour * load.cpuMilli) / 1000 + (usdPerGibHour * load.memoryBytes) / 2 ** 30
      const whyNot = refused[node] ?? whyNotAt(peer, workload.name, load, rules)
      const price = usd > 0 ? `, for $${Number(usd.toPrecision(2))} an hour` : ''
      return { usd, choice: { node, isFit: whyNot === undefined, why: whyNot ?? `its spec allows ${name}, which has room for it${price}` } }
    })
    .sort((one, other) => Number(other.choice.isFit) - Number(one.choice.isFit) || one.usd - other.usd)
    .map(({ choice }) => choice)
}

function whyNotAt(peer: Peer | undefined, workload: string, load: NodeResources, rules: Rules): string | undefined {
  if (peer === undefined) return 'its card was not applied'
  if (!peer.isLinked || peer.offer === undefined) return 'it is not linked'
  const tenant = rules.tenantOf(workload)
  const { quota } = peer.offer.admits.find((one) => one.tenant === tenant) ?? {}
  if (quota === undefined) return `it gives this cluster no quota for ${tenant ?? 'workloads without a tenant'}`
  const over = whyOverQuota(quota, { ...load, workloads: 1 })
  if (over !== undefined) return `the workload alone would pass ${over}`
  const fitting = peer.offer.room.filter(({ cpuMilli, memoryBytes }) => cpuMilli >= load.cpuMilli && memoryBytes >= load.memoryBytes)
  const abroad = fitting.map(({ jurisdiction }) => rules.whyNotIn(workload, jurisdiction))
  return abroad.includes(undefined) ? undefined : (abroad[0] ?? 'it has too little room')
}

/** Says which of the workloads that wait for room could start if this one left its node. Undefined if none could. */
export function whyMakeRoom({ load, workload }: Claim, node: NodeLoad | undefined, waiting: readonly Claim[]): string | undefined {
  node?.add(load, -1)
  const helped = waiting.find((other) => node?.takes(other))?.workload
  node?.add(load)
  // A tenant must not learn the names of other workloads.
  return helped && `${helped.tenant === workload.tenant ? helped.name : 'another workload'} waits for its place on ${node?.id}`
}
