import { writeAddress } from '@dwcp/base'
import { type PeerOffer, PeerOfferSchema, type PeerSpec } from '@dwcp/control'
import { type AddedOperation, defineOperation } from '@dwcp/core'
import type { Address } from '@dwcp/interface'
import * as v from 'valibot'
import type { Catalogue } from './catalogue.js'
import type { ExportedWorkload } from './entry.js'
import { federationError } from './errors.js'
import type { Parts } from './parts.js'

/** What another cluster needs to link with this one. Nothing in it is secret. */
export type PeerCard = Pick<PeerSpec, 'kind' | 'name' | 'authority' | 'nodes'>

/** A peer, and its entry in the catalogue. */
export interface PeerStatus {
  readonly name: string
  readonly isLinked: boolean
  readonly why: string
  /** How old the offer may be. It is 0 while the link lasts. */
  readonly ageMs?: number | undefined
  readonly offer?: PeerOffer | undefined
  /** Only a border node knows their names. */
  readonly workloads?: readonly ExportedWorkload[] | undefined
}

/** @throws `ERR_FEDERATION_SETUP` */
export function cardOf({ cluster, control, node, trust }: Parts, own: Address | undefined): PeerCard {
  const { incoming, learners } = node.group.status().members
  const admitted = new Set(trust.list().members.map(({ nodeId }) => nodeId))
  // This node's own record may still be on its way.
  const records = new Map([...control.borders.all(), [node.id, { address: own && writeAddress(own), peers: [] }]])
  const nodes = [...records].flatMap(([id, { address }]) =>
    address !== undefined && admitted.has(id) && [...incoming, ...learners].includes(id) ? [[id, address] as const] : [],
  )
  if (nodes.length === 0)
    throw federationError(
      'ERR_FEDERATION_SETUP',
      `no member of ${cluster} has opened a port for peers: start two or three with --federation`,
    )
  return {
    kind: 'peer',
    name: cluster,
    authority: trust.authorities().join(''),
    nodes: Object.fromEntries(nodes.sort(([one], [other]) => one.localeCompare(other))),
  }
}

export function listPeers({ clock, control }: Parts, catalogue: Catalogue | undefined): readonly PeerStatus[] {
  return control.peers().map(({ heardMs, isLinked, offer, spec: { name }, why }) => ({
    name,
    isLinked,
    why,
    ageMs: isLinked ? 0 : heardMs && Math.max(0, clock.nowMs() - heardMs),
    offer,
    workloads: catalogue?.entry(name)?.workloads,
  }))
}

export function peerOperations(
  card: (signal: AbortSignal) => Promise<PeerCard>,
  peers: (signal: AbortSignal) => Promise<readonly PeerStatus[]>,
): Readonly<Record<string, AddedOperation>> {
  const reading = { right: 'view', role: 'viewer', args: v.object({}) } as const
  return {
    'peer.card': defineOperation({
      summary: 'Gives the card of this cluster, which another cluster applies as a spec.',
      ...reading,
      result: v.object({ kind: v.literal('peer'), name: v.string(), authority: v.string(), nodes: v.record(v.string(), v.string()) }),
      handle: (_args, { signal }) => card(signal),
    }),
    'peer.list': defineOperation({
      summary: 'Lists the peers, each with its link, its room, its prices and what it admits of this cluster.',
      ...reading,
      result: v.object({
        peers: v.array(
          v.object({
            name: v.string(),
            isLinked: v.boolean(),
            why: v.string(),
            ageMs: v.optional(v.number()),
            offer: v.optional(v.pipe(PeerOfferSchema, v.description('PeerOffer'))),
            workloads: v.optional(v.array(v.object({ name: v.string(), isRunning: v.boolean() }))),
          }),
        ),
      }),
      handle: async (_args, { signal }) => ({ peers: await peers(signal) }),
    }),
  }
}
