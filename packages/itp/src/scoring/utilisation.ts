import type { FleetTask } from '@dwcp/interface'
import type { GpuShape } from '../fleet/gpu-shapes.js'
import type { Condition } from '../fleet/node-state.js'
import type { DemandEstimate } from './demand-estimate.js'
import type { WasteForecast } from './waste-forecast.js'

/** The policies for the objective `utilisation`. @public */
export type UtilisationPolicy = 'first-fit' | 'best-fit' | 'dot-product' | 'fgd' | 'fgd-coarse' | 'learned'

/** Returns a penalty from 0 to 1. Lower is better. If `isExact` is false, a lower bound is enough, which is cheaper. */
export type UtilisationPenalty = (task: FleetTask, before: Condition, after: GpuShape, isExact: boolean) => number

export const POLICIES: readonly UtilisationPolicy[] = ['first-fit', 'best-fit', 'dot-product', 'fgd', 'fgd-coarse', 'learned']

/**
 * Fragmentation is rounded to this many steps, as by Weng et al., and more coarsely. So the earlier of two nodes gets a task if they differ
 * little.
 */
const STEPS = 100
const COARSE_STEPS = 10
/** The unit of fragmentation in the sigmoid function, in thousandths of a GPU. */
const SIGMOID_SCALE = 1000
/**
 * The weights besides fragmentation in the policy `learned`: the scarcity of a GPU model, the growth of the forecast waste (limited to
 * `MAX_WASTE`), the free share of the node's GPUs, and the size of a node whose GPUs are all free. The last two keep nodes whole for large
 * tasks, above all the largest nodes, which rare tasks need.
 */
const SCARCITY_SHARE = 0.25
const WASTE_SHARE = 0.2
const MAX_WASTE = 0.15
const FREE_SHARE = 0.02
const WHOLE_SHARE = 0.1
/** With this power, only nodes close to the largest one count as large. */
const SIZE_POWER = 8

const sigmoid = (value: number): number => 1 / (1 + Math.exp(-value))

export function utilisationPenalty(policy: UtilisationPolicy, demand: DemandEstimate, waste: WasteForecast): UtilisationPenalty {
  const fragments = (steps: number): UtilisationPenalty => {
    return ({ demand: { cpuMilli } }, before, after) => {
      const grown = demand.fragmentation.of(after, before.free.cpuMilli - cpuMilli) - demand.notesOf(before).fragmentMilli
      return Math.floor(steps * sigmoid(grown / SIGMOID_SCALE)) / steps
    }
  }
  const fine = fragments(STEPS)
  const most = 1 + SCARCITY_SHARE + 2 * WASTE_SHARE * MAX_WASTE + FREE_SHARE + WHOLE_SHARE
  const policies: Readonly<Record<UtilisationPolicy, UtilisationPenalty>> = {
    'first-fit': () => 0,
    'best-fit': ({ demand: wants }, { capacity, free }, after) =>
      ((free.cpuMilli - wants.cpuMilli) / capacity.cpuMilli +
        (free.memoryBytes - wants.memoryBytes) / capacity.memoryBytes +
        ratio(after.freeMilli, 1000 * after.devices.length)) /
      3,
    'dot-product': ({ demand: wants }, { capacity, free, gpus }, after) =>
      1 -
      ((wants.cpuMilli * free.cpuMilli) / capacity.cpuMilli ** 2 +
        (wants.memoryBytes * free.memoryBytes) / capacity.memoryBytes ** 2 +
        ratio((gpus.freeMilli - after.freeMilli) * gpus.freeMilli, (1000 * gpus.devices.length) ** 2)) /
        3,
    fgd: fine,
    'fgd-coarse': fragments(COARSE_STEPS),
    learned(task, before, after, isExact) {
      const scarcity = task.gpu ? scarcityOf(demand, before.gpus) : 0
      const free = ratio(before.gpus.freeMilli, 1000 * before.gpus.devices.length)
      const size = free === 1 ? Math.min(1, before.free.cpuMilli / demand.largestCpuMilli) ** SIZE_POWER : 0
      const base = fine(task, before, after, isExact) + SCARCITY_SHARE * scarcity + FREE_SHARE * free + WHOLE_SHARE * size
      const grown = isExact ? waste.grownBy(task, before, after) : waste.leastGrown(before)
      return (base + WASTE_SHARE * (MAX_WASTE + Math.max(-MAX_WASTE, Math.min(MAX_WASTE, grown)))) / most
    },
  }
  return policies[policy]
}

const ratio = (part: number, whole: number): number => (whole > 0 ? part / whole : 0)

/** Returns the scarcity of the first GPU's model. Hardly any node has several models. */
const scarcityOf = (demand: DemandEstimate, { devices }: GpuShape): number => (devices[0] ? demand.scarcity(devices[0].model) : 0)
