import type { FleetNode, FleetTask } from '@dwcp/interface'

/** GPU and CPU amounts, such as the capacity of a cluster or what is allocated. */
export interface Amounts {
  readonly gpuMilli: number
  readonly cpuMilli: number
}

/** Each task that arrives is held in memory. */
const MAX_ARRIVALS = 2_000_000

export const gpuMilliOf = ({ gpu }: FleetTask): number => (gpu ? gpu.count * gpu.milli : 0)

export const capacityOf = (nodes: readonly FleetNode[]): Amounts => ({
  gpuMilli: 1000 * nodes.reduce((sum, { gpus }) => sum + gpus.length, 0),
  cpuMilli: nodes.reduce((sum, node) => sum + node.capacity.cpuMilli, 0),
})

/** Returns all tasks in a random order, and then randomly drawn ones, until the next one would exceed the capacity times `ratio`. */
export function arrivalsOf(tasks: readonly FleetTask[], capacity: Amounts, ratio: number, random: () => number): readonly FleetTask[] {
  const isGpu = capacity.gpuMilli > 0
  const most = ratio * (isGpu ? capacity.gpuMilli : capacity.cpuMilli)
  const sizeOf = (task: FleetTask): number => (isGpu ? gpuMilliOf(task) : task.demand.cpuMilli)
  if (!tasks.some((task) => sizeOf(task) > 0))
    throw new RangeError('no task asks for GPUs, or for CPU if the cluster has no GPUs: there is nothing to fill it with')
  const expected = (most * tasks.length) / tasks.reduce((sum, task) => sum + sizeOf(task), 0)
  if (expected > MAX_ARRIVALS)
    throw new RangeError(`it takes about ${Math.round(expected)} such tasks to fill the cluster so far, and ${MAX_ARRIVALS} are the limit`)
  const order = shuffled(tasks, random)
  const arriving: FleetTask[] = []
  // The loop is bounded by the capacity, because at least one task has a size above 0 and is drawn again and again.
  for (let asked = 0; ;) {
    const task = order[arriving.length] ?? tasks[Math.floor(random() * tasks.length)]
    if (task === undefined) return arriving
    asked += sizeOf(task)
    if (asked > most) return arriving
    arriving.push({ ...task, id: `${task.id} ${arriving.length}` })
  }
}

/** Returns the items in a random order (Fisher and Yates). */
function shuffled<Item>(items: readonly Item[], random: () => number): readonly Item[] {
  const order = [...items]
  for (let last = order.length - 1; last > 0; last -= 1) {
    const other = Math.floor(random() * (last + 1))
    const one = order[last]
    const two = order[other]
    if (one === undefined || two === undefined) continue
    order[last] = two
    order[other] = one
  }
  return order
}
