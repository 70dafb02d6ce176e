import { seededRandom } from '@dwcp/base'
import { DISTRIBUTION_OUTPUTS, HORIZONS } from '../src/forecast-distribution.js'
import { INPUTS } from '../src/link-history.js'
import { Lstm, layoutOf } from '../src/lstm.js'
import { CELLS, SHAPE } from '../src/model.js'
import { type Example, lossGradient } from './example.js'
import { LstmGradient } from './gradient.js'

export interface TrainingOptions {
  readonly seed: number
  /** The number of passes over all observations. */
  readonly epochs: number
}

/** The traces of one kind of links. */
export type Family = readonly Example[]

/** The number of steps that a gradient reaches back, and the number of traces in a batch. */
const SPAN = 64
const STREAMS = 8
const RATE = 0.004
const DECAY = 0.01
/** From this share of the training on, the weights are averaged, and the mean is the result (Polyak and Juditsky 1992). */
const AVERAGED_FROM = 0.7

/** Trains a network on these traces. @returns its weights, which are the same for the same seed */
export function trainNetwork(families: readonly Family[], { epochs, seed }: TrainingOptions): Float32Array {
  const random = seededRandom(seed)
  const weights = firstWeights(random)
  const lstm = new Lstm(SHAPE, weights)
  const wayBack = new LstmGradient(SHAPE, weights)
  const { gradient } = wayBack
  const passage = lstm.passage(SPAN)
  const back = new Float32Array(SPAN * SHAPE.outputs)
  const average = new Float32Array(weights.length)
  const optimize = adamFor(weights)
  const pick = pickerOf(families, random)
  const streams = Array.from({ length: STREAMS }, pick)
  const spans = families.flat().reduce((sum, { steps }) => sum + Math.ceil(steps / SPAN), 0)
  const turns = Math.ceil((spans * epochs) / STREAMS)
  const averaged = Math.ceil(turns * AVERAGED_FROM)
  for (let turn = 0; turn < turns; turn += 1) {
    gradient.fill(0)
    for (const [at, old] of streams.entries()) {
      const stream = old.at < old.example.steps - 1 ? old : pick()
      streams[at] = stream
      const steps = Math.min(SPAN, stream.example.steps - stream.at)
      const inputs = stream.example.inputs.subarray(stream.at * INPUTS, (stream.at + steps) * INPUTS)
      passage.hidden.set(stream.hidden)
      passage.cells.set(stream.cells)
      lstm.forward(inputs, steps, passage)
      for (let step = 0; step < steps; step += 1)
        lossGradient(stream.example, stream.at + step, passage.outputs, step * SHAPE.outputs, back)
      wayBack.backward(inputs, steps, passage, back)
      stream.hidden.set(passage.hidden.subarray(steps * CELLS, (steps + 1) * CELLS))
      stream.cells.set(passage.cells.subarray(steps * CELLS, (steps + 1) * CELLS))
      stream.at += steps
    }
    const way = turn / turns
    // The learning rate rises for a short time and then falls by half a cosine (Loshchilov and Hutter 2017).
    optimize(gradient, RATE * (way < 0.05 ? way / 0.05 : 0.51 + 0.5 * Math.cos(Math.PI * way)))
    if (turn >= averaged)
      for (const [place, weight] of weights.entries())
        average[place] = (average[place] ?? 0) + (weight - (average[place] ?? 0)) / (turn - averaged + 1)
  }
  return average
}

interface Stream {
  readonly example: Example
  readonly hidden: Float32Array
  readonly cells: Float32Array
  at: number
}

/** Returns a function that draws traces. Families count by the root of their length, so that long ones do not dominate the training. */
function pickerOf(families: readonly Family[], random: () => number): () => Stream {
  const weights = families.map((family) => Math.sqrt(family.reduce((sum, { steps }) => sum + steps, 0)))
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  return () => {
    let rest = random() * total
    const family = families[weights.findIndex((weight) => (rest -= weight) < 0)] ?? families[0] ?? []
    const example = family[Math.floor(random() * family.length)]
    if (!example) throw new RangeError('there is nothing to learn from')
    const at = Math.floor(random() * Math.min(SPAN, Math.max(0, example.steps - 20)))
    return { example, hidden: new Float32Array(CELLS), cells: new Float32Array(CELLS), at }
  }
}

function firstWeights(random: () => number): Float32Array {
  const layout = layoutOf(SHAPE)
  const weights = new Float32Array(layout.length)
  const width = 1 / Math.sqrt(INPUTS + CELLS)
  for (let at = 0; at < layout.gateBiases; at += 1) weights[at] = (2 * random() - 1) * width
  for (let at = layout.readout; at < layout.readout + CELLS * SHAPE.outputs; at += 1) weights[at] = 0.3 * (2 * random() - 1) * width
  // At first the network remembers its state (Jozefowicz, Zaremba, Sutskever 2015), and prefers the last value, mostly for short horizons.
  weights.fill(1, layout.gateBiases + CELLS, layout.gateBiases + 2 * CELLS)
  for (const at of HORIZONS.keys()) {
    const from = layout.outputBiases + at * DISTRIBUTION_OUTPUTS
    weights[from] = 2 - 0.7 * at
    weights.fill(1, from + DISTRIBUTION_OUTPUTS - 2, from + DISTRIBUTION_OUTPUTS)
  }
  return weights
}

/** Adam with decoupled weight decay (Loshchilov and Hutter 2019). Gradients are scaled to a length of at most 1. */
function adamFor(weights: Float32Array): (gradient: Float32Array, rate: number) => void {
  const means = new Float32Array(weights.length)
  const squares = new Float32Array(weights.length)
  let turns = 0
  return (gradient, rate) => {
    turns += 1
    const length = Math.sqrt(gradient.reduce((sum, value) => sum + value * value, 0))
    const factor = 1 / Math.max(STREAMS * SPAN, length)
    const first = 1 - 0.9 ** turns
    const second = 1 - 0.999 ** turns
    for (let at = 0; at < weights.length; at += 1) {
      const slope = factor * (gradient[at] ?? 0)
      const mean = 0.9 * (means[at] ?? 0) + 0.1 * slope
      const square = 0.999 * (squares[at] ?? 0) + 0.001 * slope * slope
      means[at] = mean
      squares[at] = square
      const weight = weights[at] ?? 0
      weights[at] = weight - rate * (mean / first / (Math.sqrt(square / second) + 1e-8) + DECAY * weight)
    }
  }
}
