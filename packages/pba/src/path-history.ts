import { ChangeDetector } from './change-detector.js'

/** Measurements of a path besides its rate. Those that were not measured are absent. */
export interface PathObservation {
  readonly rttMs?: number | undefined
  readonly cwndBytes?: number | undefined
  /** The share of lost packets, from 0 to 1. */
  readonly lossRatio?: number | undefined
}

/** The number of simple forecasts of round trips: the last one, two exponential means, and the lowest since the path changed. */
export const RTT_GUESSES = 4
/** The number of simple forecasts of the congestion window: the last one and two exponential means. */
export const WINDOW_GUESSES = 3
/** The number of simple forecasts of losses: two exponential means and `LITTLE_LOSS`. */
export const LOSS_GUESSES = 3
const LITTLE_LOSS = 1e-4
const QUICK = 0.4
const SLOW = 0.1
export const MIN_SPREAD = 0.01
const MAX = 3
/** Shorter round trips are impossible, and are treated as not measured. */
export const MIN_RTT_MS = 0.001

export const PATH_INPUTS = 9

export const bounded = (value: number): number => Math.max(-MAX, Math.min(MAX, value))
export const mixed = (old: number | undefined, value: number, share: number): number => (old ?? 0) + share * (value - (old ?? 0))

/** Summarises the round trips, windows and losses of one path: simple forecasts of each, and the inputs of the neural network. */
export class PathHistory {
  readonly rtts: Float64Array = new Float64Array(RTT_GUESSES)
  readonly windows: Float64Array = new Float64Array(WINDOW_GUESSES)
  readonly losses: Float64Array = new Float64Array(LOSS_GUESSES)
  readonly #changes = new ChangeDetector()
  #deviation = 0
  /** The logarithm of the last change of the window. */
  #windowGrowth = 0
  /** The mean ratio of the rate to the window divided by the round trip. */
  #windowUse = 0
  #hasLosses = false

  /** How much the round trips vary, as a logarithm. */
  get spread(): number {
    return MIN_SPREAD + Math.min(1, this.#deviation)
  }

  /** Learns from an observation. @returns whether the path has changed */
  observe({ cwndBytes = 0, lossRatio, rttMs = 0 }: PathObservation): boolean {
    if (lossRatio !== undefined) {
      for (const [place, share] of [QUICK, SLOW].entries())
        this.losses[place] = mixed(this.losses[place], lossRatio, this.#hasLosses ? share : 1)
      this.losses[LOSS_GUESSES - 1] = LITTLE_LOSS
      this.#hasLosses = true
    }
    if (cwndBytes > 0) {
      this.#windowGrowth = this.windows[0] ? Math.log(cwndBytes / this.windows[0]) : 0
      smooth(this.windows, cwndBytes)
    }
    if (!(rttMs >= MIN_RTT_MS)) return false
    const [last = 0, , , least = 0] = this.rtts
    if (last > 0) this.#deviation = mixed(this.#deviation, Math.abs(Math.log(rttMs / last)), 0.15)
    smooth(this.rtts, rttMs)
    const isChanged = this.#changes.observe(Math.log(rttMs))
    if (isChanged) {
      this.#changes.begin(Math.log(rttMs))
      this.rtts.fill(rttMs)
    } else this.rtts[3] = last > 0 ? Math.min(least, rttMs) : rttMs
    return isChanged
  }

  /** Returns the rate that the window allows, by its past ratio, in bytes per second. It is undefined if the window was not measured. */
  windowRate(rate: number): number | undefined {
    const [rttMs = 0] = this.rtts
    const [cwndBytes = 0] = this.windows
    if (rttMs === 0 || cwndBytes === 0) return undefined
    const most = (cwndBytes * 1000) / rttMs
    this.#windowUse = this.#windowUse === 0 ? rate / most : mixed(this.#windowUse, rate / most, SLOW)
    return most * this.#windowUse
  }

  /** Writes {@link PATH_INPUTS} numbers to `inputs`: logarithms of ratios, and 0 for what was not measured. */
  write({ cwndBytes = 0, lossRatio, rttMs = 0 }: PathObservation, rate: number, inputs: Float32Array, from: number): void {
    inputs.fill(0, from, from + PATH_INPUTS)
    const [, quick = 0, slow = 0, least = 0] = this.rtts
    if (rttMs >= MIN_RTT_MS) {
      inputs[from] = bounded(Math.log(rttMs / least))
      inputs[from + 1] = bounded(Math.log(rttMs / quick))
      inputs[from + 2] = bounded(Math.log(rttMs / slow))
      inputs[from + 3] = 1
      if (cwndBytes > 0) inputs[from + 4] = bounded(Math.log((cwndBytes * 1000) / (rttMs * Math.max(rate, 1)))) / 2
    }
    if (cwndBytes > 0) {
      inputs[from + 5] = bounded(this.#windowGrowth)
      inputs[from + 6] = bounded(Math.log(cwndBytes / (this.windows[2] ?? 1)))
    }
    if (lossRatio !== undefined) {
      inputs[from + 7] = Math.log1p(100 * lossRatio) / 3
      inputs[from + 8] = Math.log1p(100 * (this.losses[1] ?? 0)) / 3
    }
  }
}

/** Updates the last value, a quick mean and a slow mean. */
function smooth(guesses: Float64Array, value: number): void {
  const isFirst = guesses[0] === 0
  guesses[0] = value
  for (const [place, share] of [QUICK, SLOW].entries()) guesses[place + 1] = mixed(guesses[place + 1], value, isFirst ? 1 : share)
}
