import { expect, test } from 'vitest'
import { Lstm, type LstmShape, layoutOf } from '../src/lstm.js'
import { LstmGradient } from './gradient.js'

const SHAPE: LstmShape = { inputs: 3, cells: 4, outputs: 2 }
const STEPS = 6
const waves = (length: number, pace: number): Float32Array => Float32Array.from({ length }, (_, at) => Math.sin(1 + at * pace))

test('steps one by one and steps in a row say the same', () => {
  const weights = waves(layoutOf(SHAPE).length, 1.7)
  const inputs = waves(STEPS * SHAPE.inputs, 0.9)
  const lstm = new Lstm(SHAPE, weights)
  const passage = lstm.passage(STEPS)
  lstm.forward(inputs, STEPS, passage)
  const state = new Float32Array(2 * SHAPE.cells)
  for (let step = 0; step < STEPS; step += 1) {
    const outputs = lstm.step(inputs.subarray(step * SHAPE.inputs, (step + 1) * SHAPE.inputs), state)
    expect(outputs).toEqual(passage.outputs.subarray(step * SHAPE.outputs, (step + 1) * SHAPE.outputs))
  }
})

test('the gradient is how the loss changes with each weight', () => {
  const weights = waves(layoutOf(SHAPE).length, 1.7)
  const inputs = waves(STEPS * SHAPE.inputs, 0.9)
  const back = waves(STEPS * SHAPE.outputs, 2.3)
  const lstm = new Lstm(SHAPE, weights)
  const wayBack = new LstmGradient(SHAPE, weights)
  const passage = lstm.passage(STEPS)
  const loss = (): number => {
    lstm.forward(inputs, STEPS, passage)
    return passage.outputs.reduce((sum, output, at) => sum + output * (back[at] ?? 0), 0)
  }
  loss()
  wayBack.backward(inputs, STEPS, passage, back)
  for (const [at, weight] of weights.slice().entries()) {
    const change = 1 / 128
    weights[at] = weight + change
    const more = loss()
    weights[at] = weight - change
    const less = loss()
    weights[at] = weight
    expect(wayBack.gradient[at], `weight ${at}`).toBeCloseTo((more - less) / (2 * change), 2)
  }
})
