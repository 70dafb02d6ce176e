import { seededRandom } from '@dwcp/base'
import { type FleetTask, isDwcpError } from '@dwcp/interface'
import { type ClusterReplayOptions, checkReplay } from '../replay/replay.js'
import { arrivalsOf, capacityOf, gpuMilliOf } from '../replay/task-arrivals.js'
import { allocationBound } from './allocation-bound.js'
import { placeOptimally } from './place-optimally.js'

/** The largest possible allocation. @public */
export interface Optimum {
  /** The allocated share of all GPUs in percent. */
  readonly gpuAllocationRatio: number
  /** The allocated share of all CPU in percent. It is undefined for a bound, which only covers GPUs. */
  readonly cpuAllocationRatio: number | undefined
  /** Whether this is only an upper bound, and it is unknown if a placement reaches it. It is false for small clusters. */
  readonly isBound: boolean
}

/**
 * Computes the best possible allocation for the tasks that `replayCluster` would place, if all were known in advance. If there are too many
 * of them, it returns an upper bound. @public
 */
export async function replayOptimum(options: ClusterReplayOptions): Promise<Optimum> {
  checkReplay(options)
  const { arrivalRatio = 1, nodes, seed = 1, tasks } = options
  const capacity = capacityOf(nodes)
  const arriving = arrivalsOf(tasks, capacity, arrivalRatio, seededRandom(seed))
  try {
    const { isProven, placed } = await placeOptimally(arriving, nodes)
    const ids = new Set(placed.map(({ task }) => task))
    const there = arriving.filter(({ id }) => ids.has(id))
    const share = (of: number, amountOf: (task: FleetTask) => number): number =>
      of > 0 ? (100 * there.reduce((sum, task) => sum + amountOf(task), 0)) / of : 0
    if (isProven) {
      const gpuAllocationRatio = share(capacity.gpuMilli, gpuMilliOf)
      return { gpuAllocationRatio, cpuAllocationRatio: share(capacity.cpuMilli, ({ demand }) => demand.cpuMilli), isBound: false }
    }
  } catch (error) {
    if (!isDwcpError(error, 'ERR_ITP_TOO_LARGE')) throw error
  }
  return { gpuAllocationRatio: await allocationBound(arriving, nodes), cpuAllocationRatio: undefined, isBound: true }
}
