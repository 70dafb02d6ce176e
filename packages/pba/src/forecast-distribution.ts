import { GUESSES } from './link-history.js'

/** The horizons of forecasts, as numbers of observations. A forecast is the mean over that many. */
export const HORIZONS = [1, 5, 20, 60] as const
/** The outputs for each horizon: a weight for each simple forecast, and then logarithms of factors. */
const POINT = GUESSES
const MEDIAN = GUESSES + 1
const BELOW = GUESSES + 2
const ABOVE = GUESSES + 3
export const DISTRIBUTION_OUTPUTS: number = GUESSES + 4

/** The forecast of the neural network for one quantity and horizon, before it is corrected for this link. */
export interface ForecastDistribution {
  /** The weight of each simple forecast. They add up to 1. */
  readonly shares: Float64Array
  mixed: number
  /** The value with the least expected relative error. */
  point: number
  median: number
  low: number
  high: number
}

export const emptyDistribution = (guesses: number = GUESSES): ForecastDistribution => ({
  shares: new Float64Array(guesses),
  mixed: 0,
  point: 0,
  median: 0,
  low: 0,
  high: 0,
})

export const softplus = (value: number): number => (value > 20 ? value : Math.log1p(Math.exp(value)))

/**
 * Returns a mean of simple forecasts, weighted by softmax like attention (Bahdanau, Cho, Bengio 2015). @param shares - Receives the
 * weights.
 */
export function mixture(outputs: Float32Array, from: number, guesses: Float64Array, shares: Float64Array): number {
  let most = Number.NEGATIVE_INFINITY
  for (let guess = 0; guess < guesses.length; guess += 1) most = Math.max(most, outputs[from + guess] ?? 0)
  let sum = 0
  for (let guess = 0; guess < guesses.length; guess += 1) {
    const share = Math.exp((outputs[from + guess] ?? 0) - most)
    shares[guess] = share
    sum += share
  }
  let mixed = 0
  for (let guess = 0; guess < guesses.length; guess += 1) {
    const share = (shares[guess] ?? 0) / sum
    shares[guess] = share
    mixed += share * (guesses[guess] ?? 0)
  }
  return mixed
}

/**
 * Reads a forecast from the outputs of the neural network. The network does not output a rate, but weights for simple forecasts. So it is
 * exact wherever a simple rule is. It also outputs factors for each value. These are in units of `spread`, so that they have no effect on a
 * steady link.
 *
 * @param from - The index in `outputs` at which the numbers of the horizon start.
 */
export function readDistribution(
  outputs: Float32Array,
  from: number,
  guesses: Float64Array,
  spread: number,
  into: ForecastDistribution,
): void {
  const mixed = mixture(outputs, from, guesses, into.shares)
  into.mixed = mixed
  into.point = mixed * Math.exp(spread * (outputs[from + POINT] ?? 0))
  into.median = mixed * Math.exp(spread * (outputs[from + MEDIAN] ?? 0))
  into.low = into.median * Math.exp(-spread * softplus(outputs[from + BELOW] ?? 0))
  into.high = into.median * Math.exp(spread * softplus(outputs[from + ABOVE] ?? 0))
}

/** Interpolates between the values of two horizons. Beyond the last one its value holds. @param figure - Returns the value by the index. */
export function betweenHorizons(steps: number, figure: (place: number) => number, horizons: readonly number[] = HORIZONS): number {
  const last = horizons.length - 1
  const next = horizons.findIndex((horizon) => horizon >= steps)
  if (next <= 0) return figure(next === 0 ? 0 : last)
  const from = horizons[next - 1] ?? 1
  const to = horizons[next] ?? 1
  const share = (steps - from) / (to - from)
  return (1 - share) * figure(next - 1) + share * figure(next)
}
