// A node of an older version answers without statuses. This module loads all of core, so short commands import it only for such a node.
import { deriveStatus, type StatusFacts } from '@dwcp/core'
import type { FleetView } from './fleet-view.js'

/** What the answers to `status` and `fleet` have in common. */
export interface Listing extends Partial<Pick<FleetView, 'down' | 'nodes' | 'off'>> {
  readonly workloads: readonly (StatusFacts & { readonly node?: string })[]
}

/** Adds the status to each workload of an answer that lacks it. */
export function withStatuses<Answer extends Listing>(answer: Answer): Answer {
  const { nodes = [], workloads, off, down } = answer
  const silent = new Set(nodes.flatMap(({ id, state }) => (state === 'alive' ? [] : [id])))
  const complete = (one: StatusFacts, more: StatusFacts): object => ({ ...one, status: one.status ?? deriveStatus({ ...one, ...more }) })
  return {
    ...answer,
    workloads: workloads.map((one) => complete(one, { isOwnerSilent: silent.has(one.node ?? '') })),
    ...(off && { off: off.map((one) => complete(one, { off: {} })) }),
    ...(down && { down: down.map((one) => complete(one, { isOwnerSilent: true })) }),
  }
}
