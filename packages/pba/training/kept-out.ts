import { HORIZONS } from '../src/forecast-distribution.js'
import { LinkForecasts } from '../src/link-forecasts.js'
import type { Lstm } from '../src/lstm.js'
import { meanOf, meanScores, replay, type ScoreTable } from '../src/scores.js'
import type { Trace } from '../src/traces.js'
import { type PathErrors, replayPath } from './path-errors.js'
import { replayTransfers, type TransferErrors } from './transfers.js'

/** A trained network, and the traces that it was not trained on, by family. */
export interface KeptOut {
  readonly seed: number
  readonly lstm: Lstm
  readonly families: ReadonlyMap<string, readonly Trace[]>
}

/** The initial stretches of intervals that are tried, and the share of values that intervals should contain, in percent. */
const [STRETCHES, COVERAGE] = [[0, 0.2, 0.4, 0.6, 0.8], 80] as const

/**
 * Finds the best initial stretch for each horizon, because short traces are too short to learn their own. It is the one with which the
 * coverage of the worst family is nearest to `COVERAGE`, for the networks of the first seed.
 */
export function neededStretches(networks: readonly KeptOut[]): readonly number[] {
  const all = networks.filter(({ seed }) => seed === networks[0]?.seed)
  return HORIZONS.map((horizon) => {
    const tried = STRETCHES.map((stretch) => ({ stretch, distance: worstDistance(all, horizon, stretch) }))
    return tried.toSorted((one, other) => one.distance - other.distance)[0]?.stretch ?? 0
  })
}

function worstDistance(all: readonly KeptOut[], horizon: number, stretch: number): number {
  const stretches = HORIZONS.map(() => stretch)
  const coverages = byFamily(
    all,
    (trace, lstm) => replay(trace, new LinkForecasts({ lstm, stretches }), [horizon])?.scores['pba']?.[`h${horizon}`]?.coverage,
  )
  return Math.max(0, ...[...coverages.values()].flatMap((some) => (some.length > 0 ? Math.abs(meanOf(some) - COVERAGE) : [])))
}

/** The horizons that are scored, as numbers of observations. */
export const SCORED_HORIZONS = [1, 2, 5, 20] as const

/** Returns the mean scores of each family, for each seed. */
export function scoresBySeed(all: readonly KeptOut[], stretches: readonly number[]): readonly Readonly<Record<string, ScoreTable>>[] {
  const seeds = [...new Set(all.map(({ seed }) => seed))]
  return seeds.map((seed) => {
    const tables = byFamily(
      all.filter((one) => one.seed === seed),
      (trace, lstm) => replay(trace, new LinkForecasts({ lstm, stretches }), SCORED_HORIZONS)?.scores,
    )
    return Object.fromEntries([...tables].map(([family, scores]) => [family, meanScores(scores)]))
  })
}

export function transfersOf(all: readonly KeptOut[], stretches: readonly number[]): ReadonlyMap<string, readonly TransferErrors[]> {
  return byFamily(all, (trace, lstm) => replayTransfers(trace, new LinkForecasts({ lstm, stretches })))
}

export function pathsOf(all: readonly KeptOut[], stretches: readonly number[]): ReadonlyMap<string, readonly PathErrors[]> {
  return byFamily(all, (trace, lstm) => replayPath(trace, new LinkForecasts({ lstm, stretches })))
}

function byFamily<Result>(
  all: readonly KeptOut[],
  use: (trace: Trace, lstm: Lstm) => Result | undefined,
): ReadonlyMap<string, readonly Result[]> {
  const results = new Map<string, readonly Result[]>()
  for (const { families, lstm } of all)
    for (const [family, traces] of families)
      results.set(family, [...(results.get(family) ?? []), ...traces.flatMap((trace) => listOf(use(trace, lstm)))])
  return results
}

const listOf = <Value>(value: Value | undefined): readonly Value[] => (value === undefined ? [] : [value])
