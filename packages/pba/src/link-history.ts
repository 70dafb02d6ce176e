import { CHANGE_RUN, ChangeDetector } from './change-detector.js'
import { bounded, MIN_SPREAD, mixed, PATH_INPUTS, PathHistory, type PathObservation } from './path-history.js'

/** What a link carried since the observation before. */
export interface Observation extends PathObservation {
  readonly bytesPerSecond: number
  /** The time since the observation before. */
  readonly seconds: number
}

const SMOOTHING = [0.7, 0.4, 0.2, 0.08, 0.03] as const
/** The indexes of the simple forecasts in {@link LinkHistory.guesses}. */
const LAST = 0
const MEDIAN = 1
const WINDOW = 2
const SMOOTHED = 3
const MEAN = 8
const HIGH = 9
const LOW = 10
const HARMONIC = 11
const HOLT = 12
export const GUESSES = 13
/** The indexes of the simple forecasts that are in common use, by name. */
export const SIMPLE_GUESSES: Readonly<Record<string, number>> = {
  last: LAST,
  'ewma 0.7': SMOOTHED,
  'ewma 0.4': SMOOTHED + 1,
  'ewma 0.2': SMOOTHED + 2,
  'ewma 0.08': SMOOTHED + 3,
  'ewma 0.03': SMOOTHED + 4,
  mean: MEAN,
  harmonic: HARMONIC,
  holt: HOLT,
}

const RECENT = 8
const HARMONIC_SPAN = 5
/** A single pause counts as at most this many times the usual interval, so that it does not distort the mean interval. */
const MAX_LONGER = 2
export const INPUTS: number = 16 + PATH_INPUTS + RECENT

/** Rates below this share of the mean are treated as an outage. */
const MIN_SHARE = 0.03
const MEGABIT_BYTES = 125_000

/** Summarises the past of one link in a fixed number of values: simple forecasts, and the inputs of the neural network. */
export class LinkHistory {
  /** The forecasts of the rate by simple rules. They are valid until the next observation. */
  readonly guesses: Float64Array = new Float64Array(GUESSES)
  readonly path: PathHistory = new PathHistory()
  /** The smoothed time between two observations. */
  seconds = 0
  /** Whether the latest observation showed that the link has changed. */
  hasChanged = false
  /** The latest rates, newest first. */
  readonly #recent = new Float64Array(RECENT)
  readonly #changes = new ChangeDetector()
  #count = 0
  /** The number of observations since the link last changed. */
  #age = 0
  #deviation = 0
  #level = 0
  #trend = 0

  /** The mean rate since the link last changed. */
  get mean(): number {
    return this.guesses[MEAN] ?? 0
  }

  /** How much the rates vary, as a logarithm. A forecast may differ from the simple ones by about this much. */
  get spread(): number {
    return MIN_SPREAD + Math.min(1, this.#deviation)
  }

  /** Learns from an observation, and writes {@link INPUTS} numbers to `inputs`: logarithms of ratios, and 0 for unknown ones. */
  observe(observation: Observation, inputs: Float32Array): void {
    const { bytesPerSecond: rate, seconds } = observation
    const before = this.#recent[0] ?? 0
    this.#count += 1
    this.#age += 1
    if (this.#count === 1) this.#recent.fill(rate)
    else this.#recent.copyWithin(1, 0)
    this.#recent[0] = rate
    const isOtherPath = this.path.observe(observation)
    // The interval of the first observation is unknown, so that of the second one replaces it.
    if (this.#count <= 2) this.seconds = seconds
    else this.seconds += 0.2 * (Math.min(seconds, MAX_LONGER * this.seconds) - this.seconds)
    this.#updateGuesses(rate)

    this.#detectChange(rate, before)
    this.hasChanged ||= isOtherPath
    const least = this.#least
    const reference = Math.log((this.guesses[SMOOTHED + 2] ?? 0) + least)
    const ratio = (value: number): number => bounded(Math.log(value + least) - reference)

    let at = 0
    for (let guess = WINDOW; guess < GUESSES; guess += 1) inputs[at++] = ratio(this.guesses[guess] ?? 0)
    inputs[at++] = Math.min(2, this.#deviation)
    inputs[at++] = 1 / Math.sqrt(this.#age)
    inputs[at++] = Math.log(Math.max(seconds, 0.001)) / 3
    inputs[at++] = rate <= MIN_SHARE * this.mean ? 1 : 0
    inputs[at++] = Math.log10(rate / MEGABIT_BYTES + 0.01) / 2
    this.path.write(observation, rate, inputs, at)
    at += PATH_INPUTS
    for (let back = 0; back < RECENT; back += 1) inputs[at++] = ratio(this.#recent[back] ?? 0)
  }

  /** Rates below this are not told apart. */
  get #least(): number {
    return Math.max(MIN_SHARE * this.mean, 1)
  }

  #detectChange(rate: number, before: number): void {
    const least = this.#least
    const change = this.#count === 1 ? 0 : Math.log((rate + least) / (before + least))
    this.#deviation += (this.#count < 7 ? 1 / this.#count : 0.15) * (Math.abs(change) - this.#deviation)
    this.hasChanged = this.#changes.observe(Math.log(rate + least))
    if (this.hasChanged) this.#restart()
  }

  /** Starts again from the latest rates, after a change. */
  #restart(): void {
    let rate = 0
    for (let back = 0; back < CHANGE_RUN; back += 1) rate += (this.#recent[back] ?? 0) / CHANGE_RUN
    this.#age = CHANGE_RUN
    this.#deviation = this.#changes.deviation
    this.guesses.fill(rate, SMOOTHED)
    this.#recent.fill(rate, CHANGE_RUN)
    this.#level = rate
    this.#trend = 0
    this.#changes.begin(Math.log(rate + this.#least))
  }

  #updateGuesses(rate: number): void {
    const { guesses } = this
    const [first = 0, second = 0, third = 0] = this.#recent
    guesses[LAST] = rate
    guesses[MEDIAN] = Math.max(Math.min(first, second), Math.min(Math.max(first, second), third))
    for (const [place, share] of SMOOTHING.entries())
      guesses[SMOOTHED + place] = mixed(guesses[SMOOTHED + place], rate, Math.max(share, 1 / this.#age))
    guesses[MEAN] = mixed(guesses[MEAN], rate, 1 / this.#age)
    guesses[WINDOW] = this.path.windowRate(rate) ?? guesses[SMOOTHED + 1] ?? 0
    const middle = guesses[SMOOTHED + 2] ?? 0
    const [high, low] = this.#count === 1 ? [rate, rate] : [guesses[HIGH] ?? 0, guesses[LOW] ?? 0]
    guesses[HIGH] = Math.max(rate, mixed(high, middle, 0.03))
    guesses[LOW] = Math.min(rate, mixed(low, middle, 0.03))
    let inverse = 0
    const span = Math.min(HARMONIC_SPAN, this.#count)
    for (let back = 0; back < span; back += 1) inverse += 1 / Math.max(this.#recent[back] ?? 0, MIN_SHARE * (guesses[MEAN] ?? 0), 1)
    // The floor of 1 must not give a rate to a link that carries nothing.
    guesses[HARMONIC] = guesses[MEAN] === 0 ? 0 : span / inverse
    const level = this.#count === 1 ? rate : mixed(this.#level + this.#trend, rate, 0.5)
    this.#trend = this.#count === 1 ? 0 : mixed(this.#trend, level - this.#level, 0.2)
    this.#level = level
    guesses[HOLT] = Math.max(0, level + this.#trend)
  }
}
