import type { VNode } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import UPlot from 'uplot'
import { formatByteRate } from '../src/units.js'

const SERIES = ['p90', 'p10', 'p50', 'measured'] as const
const HEIGHT = 220
const BINARY_STEPS = Array.from({ length: 44 }, (_, power) => 2 ** power)

/** The measured rate of a link and the quantiles of its forecast, in bytes per second. */
export type RateSample = { readonly second: number } & { readonly [Name in (typeof SERIES)[number]]?: number | undefined }

export const clockTime = (atMs: number): string => new Date(atMs).toLocaleTimeString('en-GB')

export function RateChart({
  name,
  samples,
  isDark,
}: {
  readonly name: string
  readonly samples: readonly RateSample[]
  readonly isDark: boolean
}): VNode {
  const frame = useRef<HTMLDivElement>(null)
  const plot = useRef<UPlot>(null)
  useEffect(() => {
    const element = frame.current
    if (element === null) return
    const chart = new UPlot(optionsFor(element), [[], ...SERIES.map(() => [])], element)
    const resizing = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }))
    resizing.observe(element)
    plot.current = chart
    return () => {
      resizing.disconnect()
      chart.destroy()
    }
  }, [isDark])
  useEffect(() => {
    plot.current?.setData([samples.map(({ second }) => second), ...SERIES.map((series) => samples.map((sample) => sample[series] || null))])
  }, [samples, isDark])
  return (
    <div class="chart">
      <div ref={frame} role="img" aria-label={`Measured and forecast rate of ${name}`} />
      {!samples.some(({ measured, p50 }) => measured || p50) && <p class="empty">This link has not carried enough to measure its rate.</p>}
    </div>
  )
}

function optionsFor(element: HTMLElement): UPlot.Options {
  const style = getComputedStyle(element)
  const colour = (name: string): string => style.getPropertyValue(`--${name}`)
  const axis = {
    stroke: colour('muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    grid: { stroke: colour('border'), width: 1 },
  }
  const points = { show: false }
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { range: (_, first, last) => [Math.min(first, last - 20), last] },
      y: { range: (_, _least, most) => [0, (most || 2 ** 20) * 1.1] },
    },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: (_, seconds) => seconds.map((second) => clockTime(second * 1000)) },
      { ...axis, size: 84, incrs: BINARY_STEPS, values: (_, rates) => rates.map(formatByteRate) },
    ],
    series: [
      {},
      { points, stroke: 'transparent' },
      { points, stroke: 'transparent' },
      { points, stroke: colour('accent'), dash: [5, 4] },
      { points, stroke: colour('good'), width: 2 },
    ],
    bands: [{ series: [1, 2], fill: colour('tint') }],
  }
}
