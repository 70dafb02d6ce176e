import type { FleetNode, FleetTask, NetworkMode, NodeId } from '@dwcp/interface'
import { createPlacer, type ObjectiveWeights, type Placer, type PlacerOptions } from '@dwcp/itp'
import { usesV3 } from '../flags/flags.js'
import type { DwcpNode } from './node-options.js'

/**
 * The default objectives by the class of a node's links. In a datacenter it counts how well the fleet is used; over the internet, where
 * the nodes are and what they cost.
 */
const PLACEMENT_OBJECTIVES: Readonly<Record<NetworkMode, ObjectiveWeights>> = {
  datacenter: { utilisation: 1, reliability: 0.5 },
  hybrid: { utilisation: 1, latency: 0.5, cost: 0.5, reliability: 0.5 },
  internet: { utilisation: 0.5, latency: 1, cost: 1, reliability: 1 },
}

/** The assumed rate of links that this node does not measure. */
const UNKNOWN_BYTES_PER_SECOND = 125e6
const FORECAST_MS = 10_000

/**
 * Creates a placer that follows a node: its flags (without `enableV3Placement` it takes the first node that fits, as v1 did), the class
 * of its links (unless `objectives` are given), and the forecasts of its links, from which it takes the seconds that moving a task
 * would cost.
 *
 * @example
 * ```ts
 * import { createNodePlacer } from '@dwcp/core/placement'
 * import { startNode } from '@dwcp/core'
 * await using node = await startNode({ id: 'a', dataDirectory: '/tmp/dwcp-placing' })
 * const placer = createNodePlacer(node)
 * const fleet = placer.fleet()
 * const room = { cpuMilli: 4000, memoryBytes: 8e9 }
 * for (const id of ['a', 'b']) fleet.upsert({ id, capacity: room, free: room, gpus: [], architecture: 'x64', labels: {}, taints: [] })
 * placer.place({ id: 'chain', demand: { cpuMilli: 500, memoryBytes: 1e8 }, tolerations: [], priority: 0 }, fleet)
 * ```
 */
export function createNodePlacer(node: Pick<DwcpNode, 'flags' | 'forecast' | 'id' | 'links'>, options: PlacerOptions = {}): Placer {
  const v1 = createPlacer({ ...options, objectives: { utilisation: 1 }, policy: 'first-fit' })
  const placers = new Map<NetworkMode, Placer>()
  const current = (): Placer => {
    if (!usesV3(node.flags().flags, 'placement', node.id)) return v1
    const mode = modeOf(node)
    const placer = placers.get(mode) ?? createPlacer({ objectives: PLACEMENT_OBJECTIVES[mode], ...options })
    placers.set(mode, placer)
    return placer
  }
  const secondsToMove = ({ demand }: FleetTask, from: FleetNode, to: FleetNode): number =>
    demand.memoryBytes / (rateBetween(node, from.id, to.id) ?? UNKNOWN_BYTES_PER_SECOND)
  return {
    fleet: () => v1.fleet(),
    place: (task, fleet) => current().place(task, fleet),
    placeAll: (tasks, fleet) => current().placeAll(tasks, fleet),
    rebalance: (fleet, wanted) => current().rebalance(fleet, { costOf: secondsToMove, ...wanted }),
    observe: (placement, outcome) => current().observe(placement, outcome),
  }
}

/** The common class of all links of a node; `hybrid` if they differ, or if there are none yet. */
function modeOf(node: Pick<DwcpNode, 'links'>): NetworkMode {
  const modes = new Set(node.links().map(({ mode }) => mode))
  const [mode = 'hybrid'] = modes
  return modes.size > 1 ? 'hybrid' : mode
}

/** The forecast rate between two nodes in bytes per second. Undefined unless one of them is this node, and it has measured the link. */
function rateBetween(node: Pick<DwcpNode, 'forecast' | 'id'>, from: NodeId, to: NodeId): number | undefined {
  if (from !== node.id && to !== node.id) return undefined
  const { shareBytesPerSecond, source } = node.forecast(from === node.id ? to : from, { horizonMs: FORECAST_MS, class: 'migration' })
  return source === 'prior' || shareBytesPerSecond.p50 <= 0 ? undefined : shareBytesPerSecond.p50
}
