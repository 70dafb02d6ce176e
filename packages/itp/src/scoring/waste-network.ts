/** The slope of a hidden unit below zero. */
const LEAK = 0.05
/** This many units are computed at a time. The number of units must be a multiple of it. */
const TOGETHER = 4

const leakyRelu = (sum: number): number => (sum > 0 ? sum : LEAK * sum)

/** A neural network with one hidden layer and one output. */
export class WasteNetwork {
  readonly inputs: number
  readonly units: number
  /** For each unit its input weights, its bias and its output weight. The last number is the bias of the output. */
  readonly weights: Float32Array
  /** The hidden units of the last call of `value`. */
  readonly hidden: Float64Array

  /** @throws `RangeError` if the number of weights does not fit the inputs */
  constructor(inputs: number, weights: Float32Array) {
    const units = (weights.length - 1) / (inputs + 2)
    if (!Number.isInteger(units / TOGETHER)) throw new RangeError(`${weights.length} weights for ${inputs} inputs`)
    this.inputs = inputs
    this.units = units
    this.weights = weights
    this.hidden = new Float64Array(units)
  }

  value(inputs: Float64Array): number {
    const { hidden, inputs: width, units, weights } = this
    // Four sums are computed side by side, because each addition has to wait for the one before it.
    for (let unit = 0; unit < units; unit += TOGETHER) {
      const row = unit * (width + 2)
      const second = row + width + 2
      const third = row + 2 * (width + 2)
      const fourth = row + 3 * (width + 2)
      let one = weights[row + width] ?? 0
      let two = weights[second + width] ?? 0
      let three = weights[third + width] ?? 0
      let four = weights[fourth + width] ?? 0
      for (let at = 0; at < width; at += 1) {
        const input = inputs[at] ?? 0
        one += (weights[row + at] ?? 0) * input
        two += (weights[second + at] ?? 0) * input
        three += (weights[third + at] ?? 0) * input
        four += (weights[fourth + at] ?? 0) * input
      }
      hidden[unit] = leakyRelu(one)
      hidden[unit + 1] = leakyRelu(two)
      hidden[unit + 2] = leakyRelu(three)
      hidden[unit + 3] = leakyRelu(four)
    }
    let value = weights[weights.length - 1] ?? 0
    for (let unit = 0; unit < units; unit += 1) value += (hidden[unit] ?? 0) * (weights[unit * (width + 2) + width + 1] ?? 0)
    return value
  }

  /** Adds `slope` times the gradient of the output by each weight. The last call of `value` must have had the same inputs. */
  addGradient(inputs: Float64Array, slope: number, gradient: Float64Array): void {
    const { hidden, inputs: width, units, weights } = this
    for (let unit = 0; unit < units; unit += 1) {
      const row = unit * (width + 2)
      const answer = hidden[unit] ?? 0
      const back = slope * (weights[row + width + 1] ?? 0) * (answer > 0 ? 1 : LEAK)
      for (let at = 0; at < width; at += 1) gradient[row + at] = (gradient[row + at] ?? 0) + back * (inputs[at] ?? 0)
      gradient[row + width] = (gradient[row + width] ?? 0) + back
      gradient[row + width + 1] = (gradient[row + width + 1] ?? 0) + slope * answer
    }
    gradient[gradient.length - 1] = (gradient[gradient.length - 1] ?? 0) + slope
  }
}
