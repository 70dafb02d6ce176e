import { writeFile } from 'node:fs/promises'
import { meanScores, parseTraces, type Replay, replayTrace, type ScoreTable, type Trace } from '@dwcp/core/forecast'
import { usageError } from '../../errors.js'
import { readTableText } from '../../files/text-files.js'
import { type Output, outputFor } from '../../terminal/output.js'
import { formatTable, right } from '../../terminal/table.js'
import { drawForecasts } from './chart.js'

const FIGURES = ['acc', 'wape', 'p50', 'p90', 'coverage'] as const

export interface ForecastFlags {
  readonly horizon: readonly number[]
  readonly mode?: 'internet' | 'datacenter'
  readonly plot?: string
  readonly json?: boolean
}

export async function forecastFile(path: string, { horizon: horizons, json = false, mode, plot }: ForecastFlags): Promise<void> {
  const output = outputFor(json)
  const traces = parseTraces(await readTableText(path))
  const replays: { readonly trace: Trace; readonly replay: Replay }[] = []
  for (const trace of traces) {
    const replay = replayTrace(trace, { horizons, ...(mode === undefined ? {} : { mode }) })
    if (replay) replays.push({ trace, replay })
    else {
      output.line(`${trace.name}: ${trace.observations.length} observations are too few`)
      output.record({ trace: trace.name, tooFew: trace.observations.length })
    }
  }
  if (replays.length === 0) throw usageError(`${path}: no trace is long enough: give some with 30 observations or more`)
  for (const { replay } of replays) output.record({ trace: replay.trace, scores: replay.scores })
  const scores = meanScores(replays.map(({ replay }) => replay.scores))
  for (const name of horizons.map((horizon) => `h${horizon}`)) {
    output.line(`accuracy ${name === 'h1' ? 'of the next observation' : `of the mean of the next ${name.slice(1)}`}, by trace`)
    tellTraces(output, replays, name)
  }
  tellAll(output, scores)
  output.record({ scores })
  if (plot !== undefined) await writeFile(plot, drawForecasts(replays, `h${horizons[0] ?? 1}`))
}

function tellTraces(output: Output, replays: readonly { readonly replay: Replay }[], horizon: string): void {
  const predictors = Object.keys(replays[0]?.replay.scores ?? {})
  const columns = ['trace', ...predictors.map(right)]
  const rows = replays.map(({ replay }) => [replay.trace, ...predictors.map((name) => figure(replay.scores[name]?.[horizon]?.acc))])
  output.lines(formatTable(columns, rows), '  ')
  output.line()
}

function tellAll(output: Output, scores: ScoreTable): void {
  output.line('all traces')
  const columns = ['predictor', 'horizon', ...FIGURES.map(right)]
  const rows = Object.entries(scores).flatMap(([predictor, horizons]) =>
    Object.entries(horizons).map(([horizon, one]) => [predictor, horizon, ...FIGURES.map((name) => figure(one[name]))]),
  )
  output.lines(formatTable(columns, rows), '  ')
}

const figure = (value: number | undefined): string => value?.toFixed(1) ?? '-'
