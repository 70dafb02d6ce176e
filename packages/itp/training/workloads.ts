import type { FleetNode, FleetTask } from '@dwcp/interface'

/** The number of tasks in a workload. */
const TASKS = 8000
/** At most this share of the tasks with GPUs accepts only one model. */
const MAX_CHOOSY = 0.5

/**
 * Draws another workload from the same tasks. The shares of tasks with no GPU, a part of one, and several GPUs vary, and some tasks accept
 * only one model.
 */
export function variantOf(tasks: readonly FleetTask[], nodes: readonly FleetNode[], random: () => number): readonly FleetTask[] {
  const factor = (spread: number): number => spread ** (2 * random() - 1)
  const none = factor(3)
  const part = factor(2)
  const several = factor(6)
  const weights = tasks.map(({ gpu }) => (gpu === undefined ? none : gpu.milli < 1000 ? part : gpu.count > 1 ? several : 1))
  const pick = pickerOf(tasks, weights, random)
  const choosy = random() < 0.5 ? 0 : MAX_CHOOSY * random()
  const pickModel = modelPicker(nodes, random)
  return Array.from({ length: TASKS }, () => {
    const task = pick()
    if (!task.gpu || random() >= choosy) return task
    return { ...task, gpu: { ...task.gpu, models: [pickModel()] } }
  })
}

/** Returns a function that draws GPU models. Their demand does not match the supply, so that some are scarce. */
function modelPicker(nodes: readonly FleetNode[], random: () => number): () => string {
  const counts = new Map<string, number>()
  for (const { gpus } of nodes) for (const { model } of gpus) counts.set(model, (counts.get(model) ?? 0) + 1)
  const models = [...counts.keys()]
  const weights = models.map((model) => Math.sqrt(counts.get(model) ?? 0) * 4 ** random())
  return pickerOf(models, weights, random)
}

function pickerOf<Item>(items: readonly Item[], weights: readonly number[], random: () => number): () => Item {
  const ends: number[] = []
  let sum = 0
  for (const weight of weights) ends.push((sum += weight))
  return () => {
    const at = random() * sum
    let from = 0
    let to = ends.length - 1
    while (from < to) {
      const middle = (from + to) >>> 1
      if ((ends[middle] ?? 0) > at) to = middle
      else from = middle + 1
    }
    const item = items[from]
    if (item === undefined) throw new RangeError('there is nothing to draw from')
    return item
  }
}
