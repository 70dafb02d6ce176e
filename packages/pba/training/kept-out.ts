import { HORIZONS } from '../src/forecast-distribution.js'
import { LinkForecasts } from '../src/link-forecasts.js'
import type { Lstm } from '../src/lstm.js'
import { meanOf, meanScores, replay, type ScoreTable } from '../src/scores.js'
import type { Trace } from '../src/traces.js'

/** A trained network, and the traces that it was not trained on, by family. */
export interface KeptOut {
  readonly seed: number
  readonly lstm: Lstm
  readonly families: ReadonlyMap<string, readonly Trace[]>
}

/** The initial stretches of intervals that are tried, and the share of values that intervals should contain, in percent. */
const STRETCHES = [0, 0.2, 0.4, 0.6, 0.8]
const COVERAGE = 80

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
  const coverages = replayFamilies(
    all,
    stretches,
    (trace, link) => replay(trace, link, [horizon])?.scores['pba']?.[`h${horizon}`]?.coverage,
  )
  return Math.max(0, ...[...coverages.values()].flatMap((some) => (some.length > 0 ? Math.abs(meanOf(some) - COVERAGE) : [])))
}

/** The horizons that are scored, as numbers of observations. */
export const SCORED_HORIZONS = [1, 2, 5, 20] as const

/** Returns the mean scores of each family, for each seed. */
export function scoresBySeed(all: readonly KeptOut[], stretches: readonly number[]): readonly Readonly<Record<string, ScoreTable>>[] {
  const seeds = [...new Set(all.map(({ seed }) => seed))]
  return seeds.map((seed) => {
    const own = all.filter((one) => one.seed === seed)
    const tables = replayFamilies(own, stretches, (trace, link) => replay(trace, link, SCORED_HORIZONS)?.scores)
    return Object.fromEntries([...tables].map(([family, scores]) => [family, meanScores(scores)]))
  })
}

/** Replays each trace with a new forecast by the network that was not trained on it, and collects the results of each family. */
export function replayFamilies<Result>(
  all: readonly KeptOut[],
  stretches: readonly number[],
  use: (trace: Trace, link: LinkForecasts) => Result | undefined,
): ReadonlyMap<string, readonly Result[]> {
  const results = new Map<string, readonly Result[]>()
  for (const { families, lstm } of all)
    for (const [family, traces] of families) {
      const found = traces.map((trace) => use(trace, new LinkForecasts({ lstm, stretches }))).filter((result) => result !== undefined)
      results.set(family, [...(results.get(family) ?? []), ...found])
    }
  return results
}
