import { endianness } from 'node:os'
import type { NetworkMode } from '@dwcp/interface'
import { DISTRIBUTION_OUTPUTS, HORIZONS } from './forecast-distribution.js'
import { INPUTS } from './link-history.js'
import { Lstm, type LstmShape } from './lstm.js'
import { PATH_OUTPUTS } from './path-forecast.js'
import { datacenter } from './weights/datacenter.js'
import { internet } from './weights/internet.js'
import type { TrainedWeights } from './weights/trained-weights.js'

export const CELLS = 24
/** The index of the first output for the path. The outputs for the rate come first, for each horizon. */
export const PATH_FROM: number = HORIZONS.length * DISTRIBUTION_OUTPUTS
export const SHAPE: LstmShape = { inputs: INPUTS, cells: CELLS, outputs: PATH_FROM + HORIZONS.length * PATH_OUTPUTS }

export interface Model {
  readonly lstm: Lstm
  readonly stretches: readonly number[]
}

/** @throws `RangeError` if the weights belong to another version of the network */
function loadModel({ stretches, weights }: TrainedWeights): Model {
  const bytes = Buffer.from(weights, 'base64')
  const values = new Float32Array(new Uint8Array(endianness() === 'LE' ? bytes : bytes.swap32()).buffer)
  return { lstm: new Lstm(SHAPE, values), stretches }
}

const loaded = new Map<TrainedWeights, Model>()

/** Returns the model for a kind of network. It is loaded at the first call, and shared by all links. */
export function modelFor(mode: NetworkMode): Model {
  const weights = mode === 'datacenter' ? datacenter : internet
  const model = loaded.get(weights) ?? loadModel(weights)
  loaded.set(weights, model)
  return model
}
