import { withoutUndefined } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { FleetCounts, FleetMember, NodeResources, NodeTally } from '../../fleet/fleet-types.js'

/** What a caller wants to see of a large fleet. */
export interface PageRequest {
  /** How many nodes of each tally and workloads of each status the page has, and how many matches. */
  readonly limit?: number | undefined
  /** Words that must all occur in a node's name, state or labels, or in a workload's name, node or status. */
  readonly match?: string | undefined
  /** Nodes, which come with the workloads that they keep copies of, and workloads, which come with their owners and keepers. */
  readonly names?: readonly string[] | undefined
}

interface Listed {
  readonly id: string
  readonly node: NodeId
  readonly status?: string | undefined
  readonly durable?: { readonly keepers: readonly NodeId[] } | undefined
  readonly copies?: { readonly keepers: readonly NodeId[] } | undefined
}

interface Lists {
  readonly self: NodeId
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly Listed[]
  readonly unloaded: readonly Listed[]
  readonly off: readonly Listed[]
  readonly down: readonly Listed[]
  readonly links: readonly { readonly from: NodeId }[]
}

/** A fleet of up to so many nodes is always listed whole. */
const WHOLE_FLEET_MAX = 200
const NOTHING: NodeResources = { cpuMilli: 0, memoryBytes: 0 }

/**
 * With a `limit`, adds the counts to the view of a fleet, and cuts the lists of a large one down to a page. A rare state is on the page
 * however many nodes have another. Each node of the page has all its workloads and links there, and what is wrong stays whole.
 */
export function pageOf<View extends Lists>(view: View, request: PageRequest): View & { counts?: FleetCounts; isPage?: boolean } {
  const { limit, match = '', names: asked = [] } = request
  if (limit === undefined) return view
  const tallies = [...Map.groupBy(view.nodes, tallyKeyOf).values()]
  const counts = { nodes: tallies.flatMap(tallyOf), workloads: countWorkloads(view) }
  if (view.nodes.length <= WHOLE_FLEET_MAX) return { ...view, counts }
  const words = match.toLowerCase().split(/\s+/).filter(Boolean)
  const matching = <Entry>(entries: readonly Entry[], textOf: (entry: Entry) => string): readonly Entry[] =>
    words.length === 0 ? [] : entries.filter((one) => hasAll(textOf(one).toLowerCase(), words)).slice(0, limit)
  const names = new Set(asked)
  const shown = new Set([view.self, ...asked])
  const named = [view.workloads, view.unloaded, view.off, view.down].flatMap((list) => list.filter(({ id }) => names.has(id)))
  const nodes = new Set([
    ...shown,
    ...named.flatMap((one) => [one.node, ...keepersOf(one)]),
    ...[...tallies.flatMap((alike) => alike.slice(0, limit)), ...matching(view.nodes, nodeText)].map(({ id }) => id),
  ])
  const cut = (list: readonly Listed[]): readonly Listed[] => {
    const first = [...Map.groupBy(list, ({ status }) => status).values()].flatMap((alike) => alike.slice(0, limit))
    const chosen = new Set([...first, ...named, ...matching(list, ({ id, node, status }) => `${id} ${node} ${status}`)])
    return list.filter((one) => chosen.has(one) || nodes.has(one.node) || keepersOf(one).some((node) => shown.has(node)))
  }
  return {
    ...view,
    nodes: view.nodes.filter(({ id }) => nodes.has(id)),
    workloads: cut(view.workloads),
    unloaded: cut(view.unloaded),
    off: cut(view.off),
    links: view.links.filter(({ from }) => nodes.has(from)),
    counts,
    isPage: true,
  }
}

const keepersOf = ({ copies, durable }: Listed): readonly NodeId[] => (durable ?? copies)?.keepers ?? []

const tallyKeyOf = ({ disk, domain, isDraining, isHidden, state, version }: FleetMember): string =>
  `${state} ${isDraining} ${isHidden} ${disk} ${domain} ${version}`

function tallyOf(alike: readonly FleetMember[]): readonly NodeTally[] {
  const sum = (part: 'capacity' | 'free'): NodeResources =>
    alike.reduce(
      (total, { [part]: one = NOTHING }) => ({ cpuMilli: total.cpuMilli + one.cpuMilli, memoryBytes: total.memoryBytes + one.memoryBytes }),
      NOTHING,
    )
  return alike.slice(0, 1).map(({ disk, domain, isDraining, isHidden, state, version }) => ({
    count: alike.length,
    state,
    isDraining,
    ...withoutUndefined({ isHidden, disk, domain, version }),
    capacity: sum('capacity'),
    free: sum('free'),
  }))
}

/** A workload may be in two lists while it changes hands. The later one tells more. */
function countWorkloads({ down, off, unloaded, workloads }: Lists): FleetCounts['workloads'] {
  const statuses = new Map<string, string>()
  for (const list of [off, down, unloaded, workloads]) for (const { id, status = 'unknown' } of list) statuses.set(id, status)
  const counts = new Map<string, number>()
  for (const status of statuses.values()) counts.set(status, (counts.get(status) ?? 0) + 1)
  return Object.fromEntries(counts)
}

function nodeText({ disk, id, isDraining, labels, state }: FleetMember): string {
  const pairs = Object.entries(labels).map((pair) => pair.join('='))
  return [id, state, isDraining ? 'draining' : '', disk ? `disk ${disk}` : '', ...pairs].join(' ')
}

const hasAll = (text: string, words: readonly string[]): boolean => words.every((word) => text.includes(word))
