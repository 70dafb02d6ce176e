import type { VNode } from 'preact'
import { formatByteRate } from '../src/terminal/units.js'
import { Chart, type ChartLook } from './chart.js'

const SERIES = ['p90', 'p10', 'p50', 'measured'] as const
const LOOK: ChartLook = {
  heightPx: 220,
  lines: [{}, {}, { colour: 'accent', isDashed: true }, { colour: 'good' }],
  hasBand: true,
  isBinary: true,
  emptyTop: 2 ** 20,
  format: formatByteRate,
}

/** The measured rate of a link and the quantiles of its forecast, in bytes per second. */
export type RateSample = { readonly second: number } & { readonly [Name in (typeof SERIES)[number]]?: number | undefined }

/** Draws the rate of a link. */
export function RateChart({ name, samples }: { readonly name: string; readonly samples: readonly RateSample[] }): VNode {
  const lines = SERIES.map((series) => samples.map((sample) => sample[series] || null))
  return (
    <div class="chart">
      <Chart label={`Measured and forecast rate of ${name}`} look={LOOK} data={[samples.map(({ second }) => second), ...lines]} />
      {!samples.some(({ measured, p50 }) => measured || p50) && <p class="empty">This link has not carried enough to measure its rate.</p>}
    </div>
  )
}
