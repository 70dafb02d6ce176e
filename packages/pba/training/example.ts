import { DISTRIBUTION_OUTPUTS, emptyDistribution, HORIZONS, readDistribution } from '../src/forecast-distribution.js'
import { MIN_SHARE } from '../src/horizon.js'
import { GUESSES, INPUTS, LinkHistory } from '../src/link-history.js'
import { sigmoid } from '../src/lstm.js'
import { PATH_FROM, SHAPE } from '../src/model.js'
import { meanOf, meansAhead } from '../src/scores.js'
import type { Trace } from '../src/traces.js'
import { copyOf, type MeasuredPath, measurePath, type PathKnown, pathLossGradient, weightsGradient } from './path-loss.js'

/** A trace as the neural network sees it, with the values that it should forecast. */
export interface Example {
  readonly steps: number
  readonly inputs: Float32Array
  readonly guesses: readonly Float64Array[]
  readonly spreads: Float64Array
  /** For each horizon and step, the mean rate over the next observations. It is missing where the trace ends too early. */
  readonly actual: readonly (readonly number[])[]
  readonly least: number
  readonly paths: readonly PathKnown[]
  readonly actualPath: MeasuredPath
}

function exampleOf(trace: Trace): Example {
  const { observations } = trace
  const inputs = new Float32Array(observations.length * INPUTS)
  const history = new LinkHistory()
  const spreads = new Float64Array(observations.length)
  const paths: PathKnown[] = []
  const guesses = observations.map((observation, at) => {
    history.observe(observation, inputs.subarray(at * INPUTS, (at + 1) * INPUTS))
    spreads[at] = history.spread
    paths.push(copyOf(history.path))
    return history.guesses.slice()
  })
  const rates = observations.map(({ bytesPerSecond }) => bytesPerSecond)
  const actual = HORIZONS.map((horizon) => meansAhead(rates, 1, horizon))
  return {
    steps: rates.length,
    inputs,
    guesses,
    spreads,
    actual,
    least: Math.max(1, MIN_SHARE * meanOf(rates)),
    paths,
    actualPath: measurePath(trace),
  }
}

/**
 * Makes an example of each trace, and a second one without round trips if it has any. Only few kinds of links have measured round trips,
 * and the network must not learn to tell the kind of a link by whether they are known.
 */
export function examplesOf(traces: readonly Trace[]): readonly Example[] {
  return traces.flatMap((trace) => {
    if (trace.observations.every(({ rttMs }) => rttMs === undefined)) return [exampleOf(trace)]
    const observations = trace.observations.map(({ bytesPerSecond, seconds }) => ({ bytesPerSecond, seconds }))
    return [exampleOf(trace), exampleOf({ ...trace, observations })]
  })
}

/** The weight of each horizon in the loss, and of the quantiles relative to the point. */
const HORIZON_SHARES = [1, 1, 0.4, 1]
const QUANTILE_SHARE = 0.3
const distribution = emptyDistribution()

/**
 * Computes the gradient of the loss by the outputs of one step. The loss of the point is the score itself, the relative error of at most 1.
 * That of the quantiles is the pinball loss (Koenker and Bassett 1978) of logarithms.
 */
export function lossGradient(
  { actual, guesses, least, actualPath: actualPaths, paths, spreads }: Example,
  step: number,
  outputs: Float32Array,
  from: number,
  back: Float32Array,
): void {
  back.fill(0, from, from + SHAPE.outputs)
  const known = guesses[step]
  const spread = spreads[step] ?? 0
  const path = paths[step]
  if (!known || !path) return
  pathLossGradient(actualPaths, step, path, outputs, from + PATH_FROM, back)
  for (const [at, share] of HORIZON_SHARES.entries()) {
    const rate = actual[at]?.[step]
    if (rate === undefined) continue
    const place = from + at * DISTRIBUTION_OUTPUTS
    readDistribution(outputs, place, known, spread, distribution)
    const { high, low, median, mixed, point, shares } = distribution
    const scale = Math.max(rate, least)
    const pointBack = Math.abs(point - rate) < scale || point < rate ? (Math.sign(point - rate) * point) / scale : 0
    const pinball = (quantile: number, level: number): number =>
      (((quantile > rate ? 1 - level : -level) * quantile) / (quantile + least)) * QUANTILE_SHARE
    const lowBack = pinball(low, 0.1)
    const medianBack = pinball(median, 0.5)
    const highBack = pinball(high, 0.9)
    weightsGradient(back, place, known, shares, mixed, share * (pointBack + lowBack + medianBack + highBack))
    back[place + GUESSES] = spread * share * pointBack
    back[place + GUESSES + 1] = spread * share * (lowBack + medianBack + highBack)
    back[place + GUESSES + 2] = -spread * share * lowBack * sigmoid(outputs[place + GUESSES + 2] ?? 0)
    back[place + GUESSES + 3] = spread * share * highBack * sigmoid(outputs[place + GUESSES + 3] ?? 0)
  }
}
