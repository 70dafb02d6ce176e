import { DwcpError, type FleetNode, type FleetTask } from '@dwcp/interface'
import { checkCluster } from '../fleet/validate.js'
import { capacityOf } from '../replay/task-arrivals.js'
import { LinearProgram, sumOf, type Term } from './linear-program.js'

const WHOLE_MILLI = 1000
const TIMEOUT_MS = 300_000
/** The most combinations of parts that can fill a GPU. */
const MAX_PATTERNS = 50_000

/** A group of tasks with equal demands for each GPU. */
interface TaskGroup {
  readonly milli: number
  readonly models: readonly string[] | undefined
  readonly cpuMilli: number
  devices: number
}

/**
 * Computes an upper bound for the share of all GPUs, in percent, that any placement of some of these tasks can allocate. GPUs of each model
 * are filled with parts (Gilmore and Gomory 1961) or allocated whole, within the CPU of the nodes that have this model. The bound ignores
 * which GPUs are in the same node.
 *
 * @public
 */
export async function allocationBound(tasks: readonly FleetTask[], nodes: readonly FleetNode[]): Promise<number> {
  checkCluster(tasks, nodes)
  const sorts = groupTasks(tasks)
  const sizes = [...new Set(sorts.map(({ milli }) => milli))].toSorted((one, other) => other - one)
  const patterns = patternsOf(sizes)
  const program = new LinearProgram()
  const allocated = new Map<TaskGroup, Term[]>(sorts.map((sort) => [sort, []]))
  for (const model of new Set(nodes.flatMap(({ gpus }) => gpus.map((gpu) => gpu.model)))) {
    const having = nodes.filter(({ gpus }) => gpus.some((gpu) => gpu.model === model))
    const devices = having.reduce((sum, { gpus }) => sum + gpus.filter((gpu) => gpu.model === model).length, 0)
    const filled = patterns.map((pattern) => ({ pattern, variable: program.variable(0, devices, false) }))
    program.atMost(devices, sumOf(filled.map(({ variable }) => variable)))
    const bySize = new Map<number, Term[]>(
      sizes.map((size) => [
        size,
        filled.flatMap(({ pattern, variable }) => {
          const count = pattern.filter((one) => one === size).length
          return count > 0 ? [{ variable, factor: -count }] : []
        }),
      ]),
    )
    const cpu: Term[] = []
    for (const sort of sorts) {
      if (sort.models?.includes(model) === false) continue
      const variable = program.variable(sort.milli, sort.devices, false)
      allocated.get(sort)?.push({ variable, factor: 1 })
      bySize.get(sort.milli)?.push({ variable, factor: 1 })
      cpu.push({ variable, factor: sort.cpuMilli / 1000 })
    }
    for (const terms of bySize.values()) program.atMost(0, terms)
    const cores = having.reduce((sum, { capacity }) => sum + capacity.cpuMilli / 1000, 0)
    program.atMost(cores, cpu)
  }
  for (const [{ devices }, terms] of allocated) program.atMost(devices, terms)
  const { isProven, worth } = await program.solve(TIMEOUT_MS)
  if (!isProven) throw new DwcpError('ERR_ITP_TOO_LARGE', `no bound was found within ${TIMEOUT_MS / 1000} s`)
  return (100 * worth) / capacityOf(nodes).gpuMilli
}

function groupTasks(tasks: readonly FleetTask[]): readonly TaskGroup[] {
  const sorts = new Map<string, TaskGroup>()
  for (const { demand, gpu } of tasks) {
    if (!gpu) continue
    const cpuMilli = demand.cpuMilli / gpu.count
    const key = `${gpu.milli} ${cpuMilli} ${gpu.models?.join(' ') ?? ''}`
    const sort = sorts.get(key) ?? { milli: gpu.milli, models: gpu.models, cpuMilli, devices: 0 }
    sort.devices += gpu.count
    sorts.set(key, sort)
  }
  return [...sorts.values()]
}

/** Returns all ways to fill a GPU so that no further part fits. @param sizes - The sizes of the parts, descending. */
function patternsOf(sizes: readonly number[]): readonly (readonly number[])[] {
  const patterns: (readonly number[])[] = []
  const open: { readonly pattern: readonly number[]; readonly from: number; readonly left: number }[] = [
    { pattern: [], from: 0, left: WHOLE_MILLI },
  ]
  for (let one = open.pop(); one; one = open.pop()) {
    const { from, left, pattern } = one
    const next = sizes.flatMap((size, at) =>
      at >= from && size <= left ? [{ pattern: [...pattern, size], from: at, left: left - size }] : [],
    )
    if (next.length === 0) patterns.push(pattern)
    else open.push(...next)
    if (patterns.length > MAX_PATTERNS) throw new RangeError(`parts of ${sizes.length} sizes fill a device in too many ways`)
  }
  return patterns
}
