import type { LinkForecasts } from '../src/link-forecasts.js'
import type { PathQuantiles } from '../src/path-forecast.js'
import type { PathHistory, PathObservation } from '../src/path-history.js'
import { meanOf, meansAhead } from '../src/scores.js'
import type { Trace } from '../src/traces.js'

/** The mean errors in percent, by quantity with horizon and then by predictor, and the share of values in the interval if there is one. */
export type PathErrors = Readonly<Record<string, Readonly<Record<string, number>>>>

interface Figure {
  readonly actual: (observation: PathObservation) => number | undefined
  readonly ours: (path: PathQuantiles) => number
  readonly rules: (history: PathHistory) => Readonly<Record<string, number | undefined>>
  /** Whether errors are relative. Those of losses are absolute, because most losses are 0. */
  readonly isRelative: boolean
}

const FIGURES: Readonly<Record<string, Figure>> = {
  rtt: {
    actual: ({ rttMs }) => rttMs,
    ours: ({ rttMs }) => rttMs.p50,
    rules: ({ rtts: [last, quick, slow] }) => ({ last, 'ewma 0.4': quick, 'ewma 0.1': slow }),
    isRelative: true,
  },
  cwnd: {
    actual: ({ cwndBytes }) => cwndBytes,
    ours: ({ cwndBytes }) => cwndBytes,
    rules: ({ windows: [last, quick, slow] }) => ({ last, 'ewma 0.4': quick, 'ewma 0.1': slow }),
    isRelative: true,
  },
  loss: {
    actual: ({ lossRatio }) => lossRatio,
    ours: ({ lossRatio }) => lossRatio,
    rules: ({ losses: [quick, slow] }) => ({ 'ewma 0.4': quick, 'ewma 0.1': slow }),
    isRelative: false,
  },
}
const WARM_UP = 10
const HORIZONS = [1, 5]

/** Forecasts the round trips, windows and losses of a trace step by step. @param link - A new object without observations. */
export function replayPath({ observations }: Trace, link: LinkForecasts): PathErrors {
  const errors = new Map<string, Map<string, number[]>>()
  const note = (figure: string, predictor: string, value: number): void => {
    const known = errors.get(figure) ?? new Map<string, number[]>()
    const values = known.get(predictor) ?? []
    values.push(100 * value)
    errors.set(figure, known.set(predictor, values))
  }
  const measured = Object.entries(FIGURES).flatMap(([name, figure]) => {
    const values = observations.map(figure.actual)
    if (!values.every((value) => value !== undefined)) return []
    return HORIZONS.map((horizon) => ({ name: `${name} h${horizon}`, figure, horizon, actual: meansAhead(values, 0, horizon) }))
  })
  for (const [at, observation] of observations.entries()) {
    link.observe(observation)
    if (at + 1 < WARM_UP) continue
    for (const { actual, figure, horizon, name } of measured) {
      const value = actual[at + 1]
      if (value === undefined) continue
      const path = link.path(horizon)
      const error = (guess: number): number => (figure.isRelative ? Math.min(1, Math.abs(guess - value) / value) : Math.abs(guess - value))
      note(name, 'pba', error(figure.ours(path)))
      for (const [rule, guess = 0] of Object.entries(figure.rules(link.history.path))) note(name, rule, error(guess))
      if (figure === FIGURES['rtt']) note(name, 'in the band', value >= path.rttMs.p10 && value <= path.rttMs.p90 ? 1 : 0)
    }
  }
  return Object.fromEntries(
    [...errors].map(([figure, known]) => [figure, Object.fromEntries([...known].map(([name, values]) => [name, meanOf(values)]))]),
  )
}
