import { WASTE_INPUTS } from '../src/scoring/waste-forecast.js'
import { WasteNetwork } from '../src/scoring/waste-network.js'
import type { Step } from './experience.js'
import { PriorityTree } from './priority-tree.js'

const UNITS = 24
const BATCH = 64
/** After this many further tasks on a node, the value of the target network is used. */
const STEPS_AHEAD = 3
/** The target network becomes a copy of the trained one after this many turns. */
const TARGET_TURNS = 500
/** The exponents of prioritised replay: of the priorities (α) and of the correction for them (β). */
const PRIORITY_POWER = 0.6
const CORRECTION_POWER = 0.5
const MIN_PRIORITY = 0.02

export function firstNetwork(random: () => number): WasteNetwork {
  const weights = Float32Array.from({ length: UNITS * (WASTE_INPUTS + 2) + 1 }, () => 0.7 * (random() - 0.5))
  return new WasteNetwork(WASTE_INPUTS, weights)
}

/** Trains the network to forecast that fragmented capacity is wasted. So it starts by acting like the rule `fgd`. */
export function imitateRule(network: WasteNetwork, steps: readonly Step[], turns: number, random: () => number): void {
  minimise(network, turns, 0.004, (gradient) => {
    for (let turn = 0; turn < BATCH; turn += 1) {
      const step = steps[Math.floor(random() * steps.length)]
      if (step) network.addGradient(step.inputs, network.value(step.inputs) - step.fragment, gradient)
    }
  })
}

/**
 * Trains the network to forecast how much of a node is wasted when the fleet is full, by double deep Q-learning of after-states (van
 * Hasselt et al. 2016). The trained network chose the next tasks, and a target network, which lags behind, gives their value. Only the end
 * has a cost, because nothing is wasted before.
 */
export function learnWaste(network: WasteNetwork, steps: readonly Step[], turns: number, random: () => number): void {
  const target = new WasteNetwork(WASTE_INPUTS, network.weights.slice())
  const tree = new PriorityTree(steps.length)
  for (const number of steps.keys()) tree.set(number, 1)
  let turn = 0
  minimise(network, turns, 0.003, (gradient) => {
    if (turn++ % TARGET_TURNS === 0) target.weights.set(network.weights)
    for (let drawn = 0; drawn < BATCH; drawn += 1) {
      const number = tree.draw(random())
      const step = steps[number]
      if (!step) continue
      const error = network.value(step.inputs) - targetValue(step, target)
      const correction = Math.min(1, 1 / (steps.length * tree.share(number))) ** CORRECTION_POWER
      network.addGradient(step.inputs, correction * error, gradient)
      tree.set(number, (Math.abs(error) + MIN_PRIORITY) ** PRIORITY_POWER)
    }
  })
}

function targetValue(step: Step, target: WasteNetwork): number {
  let ahead = step
  for (let count = 0; count < STEPS_AHEAD && ahead.next; count += 1) ahead = ahead.next
  if (ahead.next === undefined || ahead.free === 0) return ahead.idle
  return Math.max(0, Math.min(ahead.free, target.value(ahead.inputs)))
}

/** Minimises the error with Adam (Kingma and Ba 2015), at a falling rate. */
function minimise(network: WasteNetwork, turns: number, rate: number, add: (gradient: Float64Array) => void): void {
  const { weights } = network
  const gradient = new Float64Array(weights.length)
  const means = new Float64Array(weights.length)
  const squares = new Float64Array(weights.length)
  for (let turn = 1; turn <= turns; turn += 1) {
    gradient.fill(0)
    add(gradient)
    const first = 1 - 0.9 ** turn
    const second = 1 - 0.999 ** turn
    const pace = rate * (1 - turn / turns) + 1e-5
    for (let at = 0; at < weights.length; at += 1) {
      const slope = (gradient[at] ?? 0) / BATCH
      means[at] = 0.9 * (means[at] ?? 0) + 0.1 * slope
      squares[at] = 0.999 * (squares[at] ?? 0) + 0.001 * slope * slope
      weights[at] = (weights[at] ?? 0) - (pace * ((means[at] ?? 0) / first)) / (Math.sqrt((squares[at] ?? 0) / second) + 1e-8)
    }
  }
}
