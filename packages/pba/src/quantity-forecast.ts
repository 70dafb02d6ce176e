import type { Quantiles } from '@dwcp/interface'
import { betweenHorizons, type ForecastDistribution, HORIZONS } from './forecast-distribution.js'
import { HorizonForecast, type MixedForecast } from './horizon.js'

/** A forecast and its percentiles, in the unit of the forecast quantity. */
export interface ForecastQuantiles extends Quantiles {
  /** The value with the least expected relative error. */
  readonly point: number
}

/**
 * The neural network does not forecast two observations. Their forecast lies between those for one and for five, but the best simple rule is
 * often another one than for those. So errors over two observations are followed too. `TWO_TRUST` is the initial weight of what lies between.
 */
const TWO = 2
const TWO_TRUST = 0.9
const [FIRST, ...LONGER] = HORIZONS
const FORECAST_HORIZONS = [FIRST, TWO, ...LONGER] as const

/** Forecasts one quantity of a link, such as its rate, over each of `FORECAST_HORIZONS`. */
export class QuantityForecast {
  /** The forecasts over each of {@link HORIZONS}. */
  readonly #horizons: readonly HorizonForecast[]
  readonly #two: HorizonForecast
  #count = 0
  #total = 0

  /**
   * @param guesses - The number of simple rules.
   * @param stretches - The initial stretch of the interval for each horizon, as logarithms. It is what links without training needed.
   * @param neighbour - Another link, from whose errors this one starts.
   */
  constructor(guesses: number, stretches: readonly number[], neighbour?: QuantityForecast) {
    this.#horizons = HORIZONS.map(
      (steps, at) => new HorizonForecast({ steps, guesses, stretch: stretches[at] ?? 0 }, neighbour ? neighbour.#horizons[at] : undefined),
    )
    this.#two = new HorizonForecast({ steps: TWO, guesses, stretch: 0, trust: TWO_TRUST }, neighbour ? neighbour.#two : undefined)
  }

  /**
   * @param guesses - The present forecasts of the simple rules.
   * @param spread - How much the values vary, as a logarithm.
   * @param least - Errors are relative to the measured value, or to this if it is larger.
   * @param distributions - The forecasts of the network, by horizon.
   */
  observe(value: number, guesses: Float64Array, spread: number, least: number, distributions: readonly ForecastDistribution[]): void {
    this.#count += 1
    this.#total += value
    const known = { count: this.#count, total: this.#total, guesses, spread, least }
    for (let at = 0; at < this.#horizons.length; at += 1) {
      const distribution = distributions[at]
      if (distribution) this.#horizons[at]?.observe(known, distribution)
    }
    const between = (name: keyof MixedForecast): number => betweenHorizons(TWO, (place) => this.#horizons[place]?.[name] ?? 0)
    this.#two.observe(known, { point: between('point'), low: between('low'), median: between('median'), high: between('high') })
  }

  /** Returns the forecast mean over the next `steps` observations. It is 0 before the first one. */
  ahead(steps: number): ForecastQuantiles {
    const [first, ...longer] = this.#horizons
    const forecasts = [first, this.#two, ...longer]
    const figure = (name: keyof MixedForecast): number =>
      betweenHorizons(steps, (place) => forecasts[place]?.[name] ?? 0, FORECAST_HORIZONS)
    return { point: figure('point'), p10: figure('low'), p50: figure('median'), p90: figure('high') }
  }
}
