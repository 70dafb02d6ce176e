import { addProduct, type Column, type LstmShape, layoutOf, type Passage } from '../src/lstm.js'

/** Computes the gradient of an `Lstm` by truncated back-propagation through time (Williams and Peng 1990). */
export class LstmGradient {
  readonly gradient: Float32Array
  readonly #shape: LstmShape
  readonly #weights: Float32Array

  constructor(shape: LstmShape, weights: Float32Array) {
    this.#shape = shape
    this.#weights = weights
    this.gradient = new Float32Array(weights.length)
  }

  /** Adds to the gradient. @param outputsBack - The gradient of the loss by each output of each step. */
  backward(inputs: Float32Array, steps: number, { cells: kept, gates, hidden }: Passage, outputsBack: Float32Array): void {
    const { cells, inputs: width, outputs: answers } = this.#shape
    const weights = this.#weights
    const layout = layoutOf(this.#shape)
    const hiddenBack = new Float32Array(cells)
    const cellsBack = new Float32Array(cells)
    /** The gradient of the loss by the gates of each step. */
    const gatesBack = new Float32Array(steps * 4 * cells)
    for (let step = steps - 1; step >= 0; step -= 1) {
      const gate = step * 4 * cells
      const here = step * cells
      const next = (step + 1) * cells
      for (let row = 0; row < cells; row += 1)
        hiddenBack[row] = (hiddenBack[row] ?? 0) + dot(outputsBack, step * answers, weights, layout.readout + row * answers, answers)
      for (let cell = 0; cell < cells; cell += 1) {
        const entering = gates[gate + cell] ?? 0
        const forget = gates[gate + cells + cell] ?? 0
        const candidate = gates[gate + 2 * cells + cell] ?? 0
        const leaving = gates[gate + 3 * cells + cell] ?? 0
        const squashed = Math.tanh(kept[next + cell] ?? 0)
        const back = (cellsBack[cell] ?? 0) + (hiddenBack[cell] ?? 0) * leaving * (1 - squashed * squashed)
        gatesBack[gate + cell] = back * candidate * entering * (1 - entering)
        gatesBack[gate + cells + cell] = back * (kept[here + cell] ?? 0) * forget * (1 - forget)
        gatesBack[gate + 2 * cells + cell] = back * entering * (1 - candidate * candidate)
        gatesBack[gate + 3 * cells + cell] = (hiddenBack[cell] ?? 0) * squashed * leaving * (1 - leaving)
        cellsBack[cell] = back * forget
      }
      for (let row = 0; row < cells; row += 1) hiddenBack[row] = dot(gatesBack, gate, weights, (width + row) * 4 * cells, 4 * cells)
    }
    const all = { values: new Float32Array(steps).fill(1), first: 0, stride: 1 }
    const add = (at: number, length: number, column: Column, back: Float32Array): void =>
      addProduct(this.gradient, at, length, column, back, 0, steps)
    add(layout.gateBiases, 4 * cells, all, gatesBack)
    add(layout.outputBiases, answers, all, outputsBack)
    for (let row = 0; row < width; row += 1) {
      const column = { values: inputs, first: row, stride: width }
      add(row * 4 * cells, 4 * cells, column, gatesBack)
      add(layout.readout + (cells + row) * answers, answers, column, outputsBack)
    }
    for (let row = 0; row < cells; row += 1) {
      // The hidden state after a step is an input of the next one.
      add((width + row) * 4 * cells, 4 * cells, { values: hidden, first: row, stride: cells }, gatesBack)
      add(layout.readout + row * answers, answers, { values: hidden, first: cells + row, stride: cells }, outputsBack)
    }
  }
}

/** Returns a dot product. It adds four sums side by side, because each addition has to wait for the one before it. */
function dot(one: Float32Array, at: number, other: Float32Array, from: number, length: number): number {
  let first = 0
  let second = 0
  let third = 0
  let fourth = 0
  let index = 0
  for (; index + 4 <= length; index += 4) {
    first += (one[at + index] ?? 0) * (other[from + index] ?? 0)
    second += (one[at + index + 1] ?? 0) * (other[from + index + 1] ?? 0)
    third += (one[at + index + 2] ?? 0) * (other[from + index + 2] ?? 0)
    fourth += (one[at + index + 3] ?? 0) * (other[from + index + 3] ?? 0)
  }
  for (; index < length; index += 1) first += (one[at + index] ?? 0) * (other[from + index] ?? 0)
  return first + second + third + fourth
}
