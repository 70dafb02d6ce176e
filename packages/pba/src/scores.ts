import { checkObject, listOf } from '@dwcp/base'
import { MIN_SHARE } from './horizon.js'
import type { LinkForecasts } from './link-forecasts.js'
import { SIMPLE_GUESSES } from './link-history.js'
import type { Trace } from './traces.js'

/** The accuracy of forecasts in percent, for one trace or as a mean over many. @public */
export interface Scores {
  /** 100 minus the mean relative error. Errors above 100 count as 100. */
  readonly acc: number
  /** The sum of all errors, relative to the sum of all measured rates. */
  readonly wape: number
  /** The median of the relative errors. */
  readonly p50: number
  readonly p90: number
  /** The share of measured rates between p10 and p90. It is undefined for predictors without an interval. */
  readonly coverage?: number
}

/** Scores by predictor and then by horizon (`h1`, `h5` …). The predictor of this package is `pba`. @public */
export type ScoreTable = Readonly<Record<string, Readonly<Record<string, Scores>>>>

/** A forecast of the rate, in bytes per second. @public */
export interface ReplayedForecast {
  /** The value with the least expected relative error. */
  readonly point: number
  readonly p10: number
  readonly p90: number
}

/** The forecasts for a trace, each from earlier observations only, and their scores. @public */
export interface Replay {
  readonly trace: string
  readonly scores: ScoreTable
  /** The forecasts of `pba` by horizon, as in `scores`. The first one was made after observation `first`. */
  readonly forecasts: Readonly<Record<string, readonly ReplayedForecast[]>>
  /** The number of observations that were only for learning. */
  readonly first: number
}

type Forecast = Pick<ReplayedForecast, 'point'> & Partial<ReplayedForecast>

/** The number of observations before the first scored forecast. `SHORT_WARM_UP` is for traces with fewer than `SHORT` observations. */
const WARM_UP = 10
const SHORT_WARM_UP = 5
const SHORT = 30
const ROUNDING = 1e-9

/**
 * Forecasts a trace step by step. Each forecast uses only earlier observations. It returns undefined if the trace is too short.
 *
 * @param link - A new object without observations.
 * @param horizons - Numbers of observations. Each forecast is the mean rate over that many.
 */
export function replay(trace: Trace, link: LinkForecasts, horizons: readonly number[]): Replay | undefined {
  const { observations } = trace
  const rates = observations.map(({ bytesPerSecond }) => bytesPerSecond)
  const first = rates.length < SHORT ? SHORT_WARM_UP : WARM_UP
  if (rates.length <= first + Math.max(...horizons) - 1) return undefined
  const ours = horizons.map((horizon) => ({ horizon, forecasts: Array.of<ReplayedForecast>() }))
  const theirs = Object.entries(SIMPLE_GUESSES).map(([name, place]) => ({ name, place, forecasts: Array.of<Forecast>() }))
  for (const [at, observation] of observations.entries()) {
    link.observe(observation)
    if (at + 1 < first) continue
    for (const { forecasts, horizon } of ours) {
      const { p10, p90, point } = link.capacity(horizon)
      forecasts.push({ point, p10, p90 })
    }
    for (const { forecasts, place } of theirs) forecasts.push({ point: link.history.guesses[place] ?? 0 })
  }
  const least = MIN_SHARE * meanOf(rates)
  const scored = (of: (at: number) => readonly Forecast[]): Readonly<Record<string, Scores>> =>
    Object.fromEntries(horizons.map((horizon, at) => [`h${horizon}`, scoresOf(of(at), meansAhead(rates, first, horizon), least)]))
  return {
    trace: trace.name,
    scores: {
      pba: scored((at) => ours[at]?.forecasts ?? []),
      ...Object.fromEntries(theirs.map(({ forecasts, name }) => [name, scored(() => forecasts)])),
    },
    forecasts: Object.fromEntries(ours.map(({ forecasts, horizon }) => [`h${horizon}`, forecasts])),
    first,
  }
}

/** Returns the mean of each score over several traces. @public */
export function meanScores(tables: readonly ScoreTable[]): ScoreTable {
  listOf(checkObject)('tables', tables)
  const first = tables.find((table) => Object.keys(table).length > 0) ?? {}
  return mapped(first, (horizons, predictor) =>
    mapped(horizons, (_, horizon) => {
      const all = tables.flatMap((table) => table[predictor]?.[horizon] ?? [])
      const mean = (pick: (scores: Scores) => number): number => meanOf(all.map(pick))
      const isBanded = all.every(({ coverage }) => coverage !== undefined)
      return {
        acc: mean(({ acc }) => acc),
        wape: mean(({ wape }) => wape),
        p50: mean(({ p50 }) => p50),
        p90: mean(({ p90 }) => p90),
        ...(isBanded ? { coverage: mean(({ coverage = 0 }) => coverage) } : {}),
      }
    }),
  )
}

function scoresOf(forecasts: readonly Forecast[], actual: readonly number[], least: number): Scores {
  const errors = actual.map((rate, at) => Math.abs((forecasts[at]?.point ?? 0) - rate))
  const relative = errors.map((error, at) => error / Math.max(actual[at] ?? 0, least, Number.MIN_VALUE))
  const sorted = relative.toSorted((one, other) => one - other)
  const isWithin = (rate: number, forecast: Forecast | undefined): boolean =>
    rate >= (forecast?.p10 ?? 0) * (1 - ROUNDING) && rate <= (forecast?.p90 ?? 0) * (1 + ROUNDING)
  return {
    acc: 100 * (1 - meanOf(relative.map((error) => Math.min(1, error)))),
    wape: (100 * meanOf(errors)) / Math.max(meanOf(actual), least, Number.MIN_VALUE),
    p50: 100 * (sorted[Math.floor(sorted.length / 2)] ?? 0),
    p90: 100 * (sorted[Math.floor(sorted.length * 0.9)] ?? 0),
    ...(forecasts[0]?.p90 === undefined
      ? {}
      : { coverage: 100 * meanOf(actual.map((rate, at) => (isWithin(rate, forecasts[at]) ? 1 : 0))) }),
  }
}

/** Returns the mean of each `horizon` successive rates, from index `first` on. */
export function meansAhead(rates: readonly number[], first: number, horizon: number): readonly number[] {
  const means: number[] = []
  let sum = 0
  for (const [at, rate] of rates.entries()) {
    if (at < first) continue
    sum += rate
    if (at - horizon >= first) sum -= rates[at - horizon] ?? 0
    if (at - horizon + 1 >= first) means.push(sum / horizon)
  }
  return means
}

export const meanOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length

function mapped<Value, Result>(
  record: Readonly<Record<string, Value>>,
  use: (value: Value, key: string) => Result,
): Readonly<Record<string, Result>> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, use(value, key)]))
}
