import type { ForecastDistribution } from './forecast-distribution.js'

/** The initial weight of the neural network, where the options do not say otherwise. The simple rules share the rest. */
const TRUST = 0.4
/** The learning rate of the weights. Forecasts that overlap share it, because they all err for the same reason. */
const GATE_RATE = 3
/** The learning rate of the factor that corrects the neural network. */
const FACTOR_RATE = 0.005
/** The largest correction, in units of the spread. With a larger one, errors could become too large to be learned from. */
const MAX_FACTOR = 1
/** Errors of rates are relative to at least this share of the mean rate, so that they stay finite in an outage. */
export const MIN_SHARE = 0.05
/** The share of a neighbour's learned weights that a new link starts with. */
const NEIGHBOUR_SHARE = 0.25
/** The most forecasts of one horizon that wait for their outcome. Of longer horizons, only some forecasts are checked. */
const OPEN = 5
/** The lowest score of a rule. It allows every rule to regain its weight after some hundred good forecasts. */
const MIN_SCORE = -20
/**
 * The numbers that are kept of a waiting forecast, after those of each expert: the sum of all values so far, the spread and the interval.
 */
const TOTAL = 0
const SPREAD = 1
const LOW = 2
const HIGH = 3
const KEPT = 4

/** The forecast that is mixed with those of the simple rules: mostly that of the neural network. */
export type MixedForecast = Pick<ForecastDistribution, 'high' | 'low' | 'median' | 'point'>

/** What is known about a quantity at present. */
export interface Figure {
  /** The number of observations so far. */
  readonly count: number
  /** The sum of all observed values. */
  readonly total: number
  readonly guesses: Float64Array
  /** How much the values vary, as a logarithm. */
  readonly spread: number
  /** Errors are relative to the measured value, or to this if it is larger. It must be above 0. */
  readonly least: number
}

/** The options of a {@link HorizonForecast}. */
export interface HorizonOptions {
  readonly steps: number
  readonly guesses: number
  /** The initial stretch of the interval, as a logarithm. It is what links without training needed. */
  readonly stretch: number
  /** The initial weight of the forecast that is mixed with the simple rules. */
  readonly trust?: number
}

/**
 * Forecasts one quantity of a link over one horizon. Each forecast is later compared with the measured value. Three things learn from this:
 * a factor corrects the neural network by the gradient of the relative error, Hedge (Freund and Schapire 1997) weights the network and the
 * simple rules, and the interval between the 10th and the 90th percentile is stretched on each side until one value in ten falls outside of
 * that side (adaptive conformal inference, Gibbs and Candès 2021).
 */
export class HorizonForecast {
  /**
   * The value with the least expected relative error. It is below the median, because errors are relative to the result (Gneiting 2011).
   */
  point = 0
  low = 0
  median = 0
  high = 0
  readonly #steps: number
  readonly #every: number
  readonly #gateRate: number
  readonly #waiting: Float64Array
  /** The logarithmic weights of the neural network and then of each simple rule. */
  readonly #scores: Float64Array
  /** The factor by which each side of the interval is stretched, as a natural logarithm. */
  #below: number
  #above: number
  /** The correction of the neural network for this link, in units of the spread. */
  #factor = 0

  /** @param neighbour - A forecast of another link. This one starts with its interval, and with a part of its weights. */
  constructor({ guesses, steps, stretch, trust = TRUST }: HorizonOptions, neighbour?: HorizonForecast) {
    this.#steps = steps
    this.#every = Math.max(1, Math.floor(steps / OPEN))
    const overlapping = steps / this.#every
    this.#gateRate = GATE_RATE / overlapping
    this.#waiting = new Float64Array(overlapping * (guesses + 1 + KEPT))
    this.#scores = new Float64Array(guesses + 1).fill(Math.log((1 - trust) / guesses))
    this.#scores[0] = Math.log(trust)
    this.#below = neighbour ? neighbour.#below : stretch
    this.#above = neighbour ? neighbour.#above : stretch
    if (!neighbour) return
    for (const [expert, score] of neighbour.#scores.entries()) this.#scores[expert] = (this.#scores[expert] ?? 0) + NEIGHBOUR_SHARE * score
  }

  observe({ count, guesses, least, spread, total }: Figure, distribution: MixedForecast): void {
    const isKept = count % this.#every === 0
    const from = ((count / this.#every) * (guesses.length + 1 + KEPT)) % this.#waiting.length
    const rest = from + guesses.length + 1
    if (isKept && count > this.#steps) {
      const value = (total - (this.#waiting[rest + TOTAL] ?? 0)) / this.#steps
      const scale = Math.max(value, least)
      this.#correct(this.#waiting[from] ?? 0, value, scale, this.#waiting[rest + SPREAD] ?? 0)
      this.#learn(from, value, scale)
      const margin = 1e-9 * value
      this.#below = adaptStretch(this.#below, value < (this.#waiting[rest + LOW] ?? 0) - margin)
      this.#above = adaptStretch(this.#above, value > (this.#waiting[rest + HIGH] ?? 0) + margin)
    }
    const corrected = distribution.point * Math.exp(spread * this.#factor)
    this.#mix(corrected, guesses, distribution, least)
    if (!isKept) return
    this.#waiting[from] = corrected
    this.#waiting.set(guesses, from + 1)
    this.#waiting[rest + TOTAL] = total
    this.#waiting[rest + SPREAD] = spread
    this.#waiting[rest + LOW] = this.low
    this.#waiting[rest + HIGH] = this.high
  }

  /** Adapts the correction. Errors of 100 % and more have no gradient, because all of them count as 1. */
  #correct(corrected: number, value: number, scale: number, spread: number): void {
    if (corrected >= value + scale) return
    const factor = this.#factor - FACTOR_RATE * spread * Math.sign(corrected - value) * (corrected / scale)
    this.#factor = Math.max(-MAX_FACTOR, Math.min(MAX_FACTOR, factor))
  }

  #learn(from: number, value: number, scale: number): void {
    const experts = this.#scores.length
    let best = Number.NEGATIVE_INFINITY
    for (let expert = 0; expert < experts; expert += 1) {
      const loss = Math.min(1, Math.abs((this.#waiting[from + expert] ?? 0) - value) / scale)
      const score = (this.#scores[expert] ?? 0) - this.#gateRate * loss
      this.#scores[expert] = score
      best = Math.max(best, score)
    }
    for (let expert = 0; expert < experts; expert += 1) this.#scores[expert] = Math.max(MIN_SCORE, (this.#scores[expert] ?? 0) - best)
  }

  #mix(corrected: number, guesses: Float64Array, distribution: MixedForecast, least: number): void {
    const ours = Math.exp(this.#scores[0] ?? 0)
    let sum = ours
    let mixed = ours * corrected
    for (let guess = 0; guess < guesses.length; guess += 1) {
      const share = Math.exp(this.#scores[guess + 1] ?? 0)
      sum += share
      mixed += share * (guesses[guess] ?? 0)
    }
    this.point = mixed / sum
    // The neural network gives the width of the interval, and the weighted mean gives its middle.
    const center = this.point + least
    const upper = stretched((distribution.high + least) / (distribution.point + least), this.#above)
    const lower = stretched((distribution.point + least) / (distribution.low + least), this.#below)
    this.low = Math.max(0, center * Math.exp(-lower) - least)
    this.high = center * Math.exp(upper) - least
    const median = (center * (distribution.median + least)) / (distribution.point + least) - least
    this.median = Math.min(this.high, Math.max(this.low, median))
  }
}

const STEP = 0.1
const MIN = -1.5
const MAX = 4
const OUTSIDE = 0.1
/** The least and the largest width of each side, in natural logarithms. */
const MIN_WIDTH = 0.002
const MAX_WIDTH = 5

/** Returns the width of one side, as a logarithm. @param ratio - The ratio of its ends, by the network. */
function stretched(ratio: number, stretch: number): number {
  return Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, Math.log(ratio)) * Math.exp(stretch))
}

function adaptStretch(stretch: number, isOutside: boolean): number {
  return Math.min(MAX, Math.max(MIN, stretch + STEP * ((isOutside ? 1 : 0) - OUTSIDE)))
}
