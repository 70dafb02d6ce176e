import { DISTRIBUTION_OUTPUTS, emptyDistribution, HORIZONS, readDistribution } from './forecast-distribution.js'
import { MIN_SHARE } from './horizon.js'
import { GUESSES, INPUTS, LinkHistory, type Observation } from './link-history.js'
import { CELLS, type Model, PATH_FROM } from './model.js'
import { PathForecast, type PathQuantiles } from './path-forecast.js'
import type { PathObservation } from './path-history.js'
import { type ForecastQuantiles, QuantityForecast } from './quantity-forecast.js'

const MIN_STEP_SECONDS = 0.001
/** The distance from the 10th to the 90th percentile of a normal distribution, in standard deviations. */
const NORMAL_BAND = 2.563
/**
 * How much the forecast duration of a transfer is below its median, in units of the variance of rates. A shorter forecast has the lower
 * relative error. In theory 1 is best for lognormal rates, but on links without training the median error was lowest with this value.
 */
const SOONER = 0.25

// All links of a thread use these buffers, one after the other.
const inputs = new Float32Array(INPUTS)
const distributions = HORIZONS.map(() => emptyDistribution(GUESSES))

/** Forecasts one link from its history. */
export class LinkForecasts {
  readonly history: LinkHistory = new LinkHistory()
  readonly #path = new PathForecast(this.history.path)
  readonly #state: Float32Array = new Float32Array(2 * CELLS)
  readonly #rate: QuantityForecast
  #model: Model

  /** @param neighbour - Another link, from whose errors this one starts. */
  constructor(model: Model, neighbour?: LinkForecasts) {
    this.#model = model
    this.#rate = new QuantityForecast(GUESSES, model.stretches, neighbour ? neighbour.#rate : undefined)
  }

  /** Switches to another neural network. Its state starts empty, but what was learned from errors stays. */
  use(model: Model): void {
    if (model === this.#model) return
    this.#model = model
    this.#state.fill(0)
  }

  /** Learns from an observation in which the link carried as much as it can. */
  observe(observation: Observation): void {
    const { history } = this
    history.observe(observation, inputs)
    const outputs = this.#model.lstm.step(inputs, this.#state)
    for (const [at, distribution] of distributions.entries())
      readDistribution(outputs, at * DISTRIBUTION_OUTPUTS, history.guesses, history.spread, distribution)
    this.#rate.observe(observation.bytesPerSecond, history.guesses, history.spread, Math.max(1, MIN_SHARE * history.mean), distributions)
    this.#path.observe(observation, outputs, PATH_FROM)
  }

  /** Learns from an observation in which the link could have carried more. @returns whether its path has changed */
  observePath(observation: PathObservation): boolean {
    const isOther = this.history.path.observe(observation)
    this.#path.observe(observation)
    return isOther
  }

  /** Returns the forecast mean rate over the next `steps` observations. */
  capacity(steps: number): ForecastQuantiles {
    return this.#rate.ahead(steps)
  }

  /** Returns the forecast duration of a transfer in seconds. */
  completion(bytes: number): ForecastQuantiles {
    const p50 = this.#secondsFor(bytes, (rates) => rates.p50)
    const { p10, p90 } = this.capacity(p50 / this.#stepSeconds)
    const deviation = p10 > 0 ? Math.min(1, Math.log(p90 / p10) / NORMAL_BAND) : 1
    return {
      point: p50 * Math.exp(-SOONER * deviation ** 2),
      p10: this.#secondsFor(bytes, (rates) => rates.p90),
      p50,
      p90: this.#secondsFor(bytes, (rates) => rates.p10),
    }
  }

  get #stepSeconds(): number {
    return Math.max(this.history.seconds, MIN_STEP_SECONDS)
  }

  /**
   * Returns how long a transfer takes at the forecast rates. Between two horizons the bytes grow evenly. After the last one the mean rate
   * of the link is assumed.
   * @param pick - Chooses the percentile of the rate.
   */
  #secondsFor(bytes: number, pick: (rates: ForecastQuantiles) => number): number {
    const stepSeconds = this.#stepSeconds
    let steps = 0
    let carried = 0
    for (const horizon of HORIZONS) {
      // The forecast for a longer time may be fewer bytes than for a shorter one, but bytes that were sent stay sent.
      const after = Math.max(carried, horizon * stepSeconds * pick(this.capacity(horizon)))
      if (after >= bytes && after > carried) return stepSeconds * (steps + ((horizon - steps) * (bytes - carried)) / (after - carried))
      carried = after
      steps = horizon
    }
    const far = this.capacity(steps)
    return stepSeconds * steps + (bytes - carried) / (this.history.mean * (far.p50 > 0 ? pick(far) / far.p50 : 1))
  }

  path(steps: number): PathQuantiles {
    return this.#path.ahead(steps)
  }
}
