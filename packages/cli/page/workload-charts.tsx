import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { formatBytes, formatCount, formatDuration } from '../src/terminal/units.js'
import { Chart, type ChartLook } from './chart.js'
import { api } from './connection.js'
import { usePolled } from './polling.js'
import { Time } from './time.js'
import type { Answer } from './view.js'

type Figures = Answer<'figures'>
/** A point, with the seconds that it covers. One that has only a time is a gap. */
type Point = Partial<Figures['points'][number]> & { readonly atMs: number; readonly seconds?: number }
type Followed = Omit<Figures, 'points'> & { readonly points: readonly Point[] }

interface Measure {
  readonly title: string
  readonly look: ChartLook
  /** The name and the value of each line. */
  readonly lines: Readonly<Record<string, (point: Point) => number | undefined>>
}

/** A node keeps so much, with a point for each five seconds. */
const KEPT_MS = 900_000
const POINT_SECONDS = 5

const short = (value: number): string => formatCount(Number(value.toPrecision(3)))
const perSecond = (count: number | undefined, { seconds }: Point): number | undefined => count && seconds && count / seconds
const area = (colour: string, format: ChartLook['format'], emptyTop = 1): ChartLook => ({
  heightPx: 140,
  lines: [{ colour, isFilled: true }],
  emptyTop,
  format,
})
const MEASURES: readonly Measure[] = [
  { title: 'Calls', look: area('accent', (rate) => `${short(rate)}/s`), lines: { '': (point) => perSecond(point.calls, point) } },
  { title: 'Failures', look: area('bad', (rate) => `${short(rate)}/s`), lines: { '': (point) => perSecond(point.failures, point) } },
  {
    title: 'Latency',
    look: { ...area('good', formatDuration), lines: [{ colour: 'good', isFilled: true }, { colour: 'warning' }] },
    lines: { median: ({ medianMs }) => medianMs, p99: ({ p99Ms }) => p99Ms },
  },
  { title: 'Memory', look: { ...area('moving', formatBytes, 2 ** 20), isBinary: true }, lines: { '': ({ memoryBytes }) => memoryBytes } },
  {
    title: 'Processor time',
    look: area('accent', (cpuMilli) => `${short(cpuMilli / 10)} %`, 10),
    lines: { 'of a core': ({ cpuMilli }) => cpuMilli },
  },
]

/** Draws what the owner of a workload has measured. */
export function WorkloadCharts({ name, isWanted }: { readonly name: string; readonly isWanted: boolean }): VNode {
  const { value, failure } = usePolled<Followed>(
    async (options, last) => follow(await api.call('figures', { workload: name }, options), last),
    isWanted,
  )
  return (
    <section aria-label="Charts">
      <div class="heading">
        <h2>Last 15 minutes</h2>
        {value && (
          <span class="muted">
            Calls on {value.node} since <Time at={value.sinceMs} />: <b>{formatCount(value.calls)}</b>, of which{' '}
            <b>{formatCount(value.failures)}</b> failed
          </span>
        )}
      </div>
      {failure !== undefined && isWanted && <p class="outdated">Not up to date: {failure}</p>}
      {value && !isWanted && <p class="outdated">Nothing is measured now. These are the last figures.</p>}
      {value?.points.length ? (
        <div class="charts">
          {MEASURES.map((measure) => (
            <MeasureChart key={measure.title} measure={measure} points={value.points} />
          ))}
        </div>
      ) : (
        <p class="empty">{isWanted ? value && 'The first point comes within five seconds.' : 'Nothing is measured now.'}</p>
      )}
    </section>
  )
}

/** The figures begin anew on another node. What the page has seen before stays, so that a take-over shows as a gap. */
function follow(figures: Figures, last: Followed | undefined): Followed {
  const points = figures.points.map((point, index) => {
    const formerMs = figures.points[index - 1]?.atMs ?? Math.max(figures.sinceMs, point.atMs - POINT_SECONDS * 1000)
    return { ...point, seconds: (point.atMs - formerMs) / 1000 }
  })
  const newestMs = points.at(-1)?.atMs ?? figures.sinceMs
  const former = last?.points.filter(({ atMs }) => atMs < figures.sinceMs && atMs > newestMs - KEPT_MS) ?? []
  return { ...figures, points: former.length === 0 ? points : [...former, { atMs: figures.sinceMs }, ...points] }
}

function MeasureChart({
  measure: { title, look, lines },
  points,
}: {
  readonly measure: Measure
  readonly points: readonly Point[]
}): VNode {
  const [pointed, point] = useState<number | undefined>(undefined)
  const shown = points.at(pointed ?? -1)
  const data = useMemo<Parameters<typeof Chart>[0]['data']>(
    () => [points.map(({ atMs }) => atMs / 1000), ...Object.values(lines).map((valueOf) => points.map((one) => valueOf(one) ?? null))],
    [points],
  )
  return (
    <figure>
      <figcaption>
        <span class="row muted">
          {title} <span class="end">{pointed !== undefined && shown && <Time at={shown.atMs} />}</span>
        </span>
        <span class="row">
          {Object.entries(lines).map(([name, valueOf], index) => {
            const value = shown && valueOf(shown)
            return (
              <span key={name}>
                <b>{value === undefined ? '—' : look.format(value)}</b>{' '}
                <span style={{ color: `var(--${look.lines.length > 1 ? look.lines[index]?.colour : 'muted'})` }}>{name}</span>
              </span>
            )
          })}
        </span>
      </figcaption>
      <Chart label={`${title} over time`} look={look} data={data} onPoint={point} />
    </figure>
  )
}
