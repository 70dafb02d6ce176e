/** The number of inputs, cells and outputs of a network. */
export interface LstmShape {
  readonly inputs: number
  readonly cells: number
  readonly outputs: number
}

/**
 * The offset of each part of the weights, which begin with those of the gates. Matrices have a row for each input. The gates are in the
 * order input, forget, candidate, output.
 */
export interface LstmLayout {
  readonly gateBiases: number
  /** The output weights of the hidden state, and then of the inputs, which are connected to the outputs too. */
  readonly readout: number
  readonly outputBiases: number
  readonly length: number
}

export function layoutOf({ cells, inputs, outputs }: LstmShape): LstmLayout {
  const gateBiases = (inputs + cells) * 4 * cells
  const readout = gateBiases + 4 * cells
  const outputBiases = readout + (cells + inputs) * outputs
  return { gateBiases, readout, outputBiases, length: outputBiases + outputs }
}

export const sigmoid = (value: number): number => 1 / (1 + Math.exp(-value))

/** The values that a network computes in successive steps. Training needs them for the way back. */
export interface Passage {
  readonly gates: Float32Array
  /** The hidden states. There is one more than steps, because the first is the initial state. */
  readonly hidden: Float32Array
  readonly cells: Float32Array
  readonly outputs: Float32Array
}

/**
 * A long short-term memory network with a forget gate (Gers, Schmidhuber, Cummins 2000). The caller keeps its state, so that one network
 * serves any number of links.
 */
export class Lstm {
  readonly shape: LstmShape
  readonly #weights: Float32Array
  readonly #layout: LstmLayout
  readonly #step: Passage

  /** @throws `RangeError` if the number of weights does not fit the shape */
  constructor(shape: LstmShape, weights: Float32Array) {
    this.shape = shape
    this.#weights = weights
    this.#layout = layoutOf(shape)
    this.#step = this.passage(1)
    if (weights.length !== this.#layout.length) throw new RangeError(`${weights.length} weights for a network of ${this.#layout.length}`)
  }

  passage(steps: number): Passage {
    const { cells, outputs } = this.shape
    return {
      gates: new Float32Array(steps * 4 * cells),
      hidden: new Float32Array((steps + 1) * cells),
      cells: new Float32Array((steps + 1) * cells),
      outputs: new Float32Array(steps * outputs),
    }
  }

  /**
   * Computes one step, and updates the state.
   *
   * @param state - The hidden state and then the cells: 2 × `cells` numbers, which are 0 at the start.
   * @returns the outputs, which are valid until the next step
   */
  step(inputs: Float32Array, state: Float32Array): Float32Array {
    const { cells } = this.shape
    const { cells: kept, hidden, outputs } = this.#step
    for (let cell = 0; cell < cells; cell += 1) {
      hidden[cell] = state[cell] ?? 0
      kept[cell] = state[cells + cell] ?? 0
    }
    this.forward(inputs, 1, this.#step)
    for (let cell = 0; cell < cells; cell += 1) {
      state[cell] = hidden[cells + cell] ?? 0
      state[cells + cell] = kept[cells + cell] ?? 0
    }
    return outputs
  }

  /** Computes several steps from the first hidden state and cells of the passage. @param inputs - The inputs of all steps. */
  forward(inputs: Float32Array, steps: number, { cells: kept, gates, hidden, outputs }: Passage): void {
    const { cells, inputs: width, outputs: answers } = this.shape
    const weights = this.#weights
    const layout = this.#layout
    for (let step = 0; step < steps; step += 1) {
      const gate = step * 4 * cells
      const here = step * cells
      const next = (step + 1) * cells
      const answer = step * answers
      for (let at = 0; at < 4 * cells; at += 1) gates[gate + at] = weights[layout.gateBiases + at] ?? 0
      const known = { values: inputs, first: step * width, stride: 1 }
      addProduct(gates, gate, 4 * cells, known, weights, 0, width)
      addProduct(gates, gate, 4 * cells, { values: hidden, first: here, stride: 1 }, weights, width * 4 * cells, cells)
      for (let cell = 0; cell < cells; cell += 1) {
        const entering = sigmoid(gates[gate + cell] ?? 0)
        const forget = sigmoid(gates[gate + cells + cell] ?? 0)
        const candidate = Math.tanh(gates[gate + 2 * cells + cell] ?? 0)
        const leaving = sigmoid(gates[gate + 3 * cells + cell] ?? 0)
        gates[gate + cell] = entering
        gates[gate + cells + cell] = forget
        gates[gate + 2 * cells + cell] = candidate
        gates[gate + 3 * cells + cell] = leaving
        const value = forget * (kept[here + cell] ?? 0) + entering * candidate
        kept[next + cell] = value
        hidden[next + cell] = leaving * Math.tanh(value)
      }
      for (let at = 0; at < answers; at += 1) outputs[answer + at] = weights[layout.outputBiases + at] ?? 0
      addProduct(outputs, answer, answers, { values: hidden, first: next, stride: 1 }, weights, layout.readout, cells)
      addProduct(outputs, answer, answers, known, weights, layout.readout + cells * answers, width)
    }
  }
}

/** A column of a matrix. Each number is `stride` after the one before. */
export interface Column {
  readonly values: Float32Array
  readonly first: number
  readonly stride: number
}

/**
 * Multiplies a column with a matrix, and adds the result to `sums` from `at` on. The matrix starts at `from` and has `rows` rows of
 * `length` numbers. Four rows are added at a time, so that the sums are read and written a quarter as often.
 */
export function addProduct(
  sums: Float32Array,
  at: number,
  length: number,
  { first, stride, values }: Column,
  matrix: Float32Array,
  from: number,
  rows: number,
): void {
  let row = 0
  for (; row + 4 <= rows; row += 4) {
    const place = first + row * stride
    const one = values[place] ?? 0
    const two = values[place + stride] ?? 0
    const three = values[place + 2 * stride] ?? 0
    const four = values[place + 3 * stride] ?? 0
    // Inputs are 0 if something about a link is unknown, so such rows can often be skipped.
    if (one === 0 && two === 0 && three === 0 && four === 0) continue
    const here = from + row * length
    for (let index = 0; index < length; index += 1)
      sums[at + index] =
        (sums[at + index] ?? 0) +
        one * (matrix[here + index] ?? 0) +
        two * (matrix[here + length + index] ?? 0) +
        three * (matrix[here + 2 * length + index] ?? 0) +
        four * (matrix[here + 3 * length + index] ?? 0)
  }
  for (; row < rows; row += 1) {
    const factor = values[first + row * stride] ?? 0
    for (let index = 0; index < length; index += 1)
      sums[at + index] = (sums[at + index] ?? 0) + factor * (matrix[from + row * length + index] ?? 0)
  }
}
