import { namesOf, type PeerOffer, PeerOfferSchema, type PeerSpec } from '@dwcp/control/internal'
import * as v from 'valibot'
import type { Parts } from './parts.js'
import { STATEMENTS_MAX } from './peer-trust.js'

/** A workload whose spec says `export: true`. */
export interface ExportedWorkload {
  readonly name: string
  readonly isRunning: boolean
}

/** What a cluster tells a peer about itself. */
export interface Entry {
  readonly offer: PeerOffer
  readonly workloads: readonly ExportedWorkload[]
  /** The rotations of its authority, and the revocations of its border nodes. */
  readonly statements: readonly string[]
}

const BORDERS_MAX = 16

export const EntrySchema: v.GenericSchema<unknown, Entry> = v.object({
  offer: PeerOfferSchema,
  workloads: v.array(v.object({ name: v.pipe(v.string(), v.regex(/^[\w./~-]{1,160}$/)), isRunning: v.boolean() })),
  statements: v.pipe(v.array(v.pipe(v.string(), v.maxLength(2048))), v.maxLength(STATEMENTS_MAX)),
})

/** Gives a cluster's entry for a peer as JSON. */
export type EntryWriter = (peer: PeerSpec, revision: number) => string

/** Reads how this cluster does now. */
export function describeCluster({ control, node }: Parts, statements: readonly string[]): EntryWriter {
  const running = new Set(node.fleet.workloads().map(({ id }) => id))
  const workloads = control
    .specs()
    .flatMap((spec) => (spec.kind === 'workload' && spec.export ? namesOf(spec) : []))
    .map((name) => ({ name, isRunning: running.has(name) }))
  const borders = control.borders.all()
  const room = node.fleet
    .nodes()
    .flatMap(({ free, id, isDraining, state }) => {
      const { drain, jurisdiction, tenant } = control.rules.node(id) ?? {}
      if (free === undefined || borders.get(id)?.address === undefined || state !== 'alive' || isDraining || drain || tenant !== undefined)
        return []
      return { cpuMilli: Math.max(0, free.cpuMilli), memoryBytes: Math.max(0, free.memoryBytes), jurisdiction }
    })
    .sort((one, other) => other.cpuMilli - one.cpuMilli)
    .slice(0, BORDERS_MAX)
  // The long part is the same for all peers.
  const shared = JSON.stringify({ workloads, statements }).slice(1)
  return ({ prices, quota, tenants = {} }, revision) => {
    const admits = [...(quota ? [{ quota }] : []), ...Object.entries(tenants).map(([tenant, terms]) => ({ tenant, ...terms }))]
    const offer: PeerOffer = { revision, room, prices, admits, exported: workloads.length }
    return `{"offer":${JSON.stringify(offer)},${shared}`
  }
}
