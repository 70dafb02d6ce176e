import { HORIZONS } from '../src/forecast-distribution.js'
import { sigmoid } from '../src/lstm.js'
import {
  emptyPathDistribution,
  LOSS,
  PATH_OUTPUTS,
  RTT_ABOVE,
  RTT_BELOW,
  readPathDistribution,
  WINDOW,
  WINDOW_SPREAD,
} from '../src/path-forecast.js'
import type { PathHistory } from '../src/path-history.js'
import { meansAhead } from '../src/scores.js'
import type { Trace } from '../src/traces.js'

/** The simple forecasts for a path at one step. */
export type PathKnown = Pick<PathHistory, 'losses' | 'rtts' | 'spread' | 'windows'>

export const copyOf = ({ losses, rtts, spread, windows }: PathHistory): PathKnown => ({
  losses: losses.slice(),
  rtts: rtts.slice(),
  spread,
  windows: windows.slice(),
})

/** For each horizon and step, the means over the next observations. Lists are empty for values that were not measured. */
export interface MeasuredPath {
  readonly rtts: readonly (readonly number[])[]
  readonly windows: readonly (readonly number[])[]
  readonly losses: readonly (readonly number[])[]
}

export function measurePath({ observations }: Trace): MeasuredPath {
  const ahead = (pick: (observation: Trace['observations'][number]) => number | undefined): readonly (readonly number[])[] => {
    const values = observations.map(pick)
    if (values.every((value) => value === undefined)) return []
    let last = values.find((value) => value !== undefined) ?? 0
    const known = values.map((value) => (last = value ?? last))
    return HORIZONS.map((horizon) => meansAhead(known, 1, horizon))
  }
  return { rtts: ahead(({ rttMs }) => rttMs), windows: ahead(({ cwndBytes }) => cwndBytes), losses: ahead(({ lossRatio }) => lossRatio) }
}

/** The weights in the loss, relative to the rate, which matters most. */
const RTT_SHARE = 0.2
const WINDOW_SHARE = 0.1
const LOSS_SHARE = 2
const distribution = emptyPathDistribution()

/**
 * Computes the gradient by the outputs for the path. The loss is the pinball loss of logarithms, and for lost packets the deviance of a
 * Poisson distribution.
 */
export function pathLossGradient(
  actual: MeasuredPath,
  step: number,
  known: PathKnown,
  outputs: Float32Array,
  from: number,
  back: Float32Array,
): void {
  for (const horizon of HORIZONS.keys()) {
    const place = from + horizon * PATH_OUTPUTS
    readPathDistribution(outputs, place, known, distribution)
    const { rtt, window, lossRatio, lossShares } = distribution
    const rttMs = actual.rtts[horizon]?.[step]
    const cwndBytes = actual.windows[horizon]?.[step]
    const loss = actual.losses[horizon]?.[step]
    if (rttMs !== undefined && rtt.median > 0) {
      const pinball = (quantile: number, level: number): number => RTT_SHARE * (quantile > rttMs ? 1 - level : -level)
      const low = pinball(rtt.low, 0.1)
      const median = pinball(rtt.median, 0.5)
      const high = pinball(rtt.high, 0.9)
      weightsGradient(back, place, known.rtts, rtt.shares, rtt.mixed, low + median + high)
      back[place + known.rtts.length] = known.spread * (low + median + high)
      back[place + RTT_BELOW] = -known.spread * low * sigmoid(outputs[place + RTT_BELOW] ?? 0)
      back[place + RTT_ABOVE] = known.spread * high * sigmoid(outputs[place + RTT_ABOVE] ?? 0)
    }
    if (cwndBytes !== undefined && window.median > 0) {
      const slope = WINDOW_SHARE * (window.median > cwndBytes ? 0.5 : -0.5)
      weightsGradient(back, place + WINDOW, known.windows, window.shares, window.mixed, slope)
      back[place + WINDOW + known.windows.length] = WINDOW_SPREAD * slope
    }
    if (loss !== undefined) weightsGradient(back, place + LOSS, known.losses, lossShares, lossRatio, LOSS_SHARE * (lossRatio - loss))
  }
}

/** Writes the gradient by the weights of simple forecasts. @param slope - The gradient by the logarithm of their mean. */
export function weightsGradient(
  back: Float32Array,
  from: number,
  guesses: Float64Array,
  shares: Float64Array,
  mixed: number,
  slope: number,
): void {
  if (!(mixed > 0)) return
  for (let guess = 0; guess < guesses.length; guess += 1)
    back[from + guess] = (slope * (shares[guess] ?? 0) * ((guesses[guess] ?? 0) - mixed)) / mixed
}
