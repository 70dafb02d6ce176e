import type { VNode } from 'preact'
import { useContext, useEffect, useRef } from 'preact/hooks'
import UPlot from 'uplot'
import { IsDark } from './theme.js'
import { clockTime } from './time.js'

/** How a chart is drawn. It is read once for each theme. */
export interface ChartLook {
  readonly heightPx: number
  /** Colours are the names of the page's variables. A line without one only bounds the band. */
  readonly lines: readonly { readonly colour?: string; readonly isDashed?: boolean; readonly isFilled?: boolean }[]
  /** Whether the area between the first two lines is tinted. */
  readonly hasBand?: boolean
  /** Whether the values are bytes, whose axis has steps of powers of two. */
  readonly isBinary?: boolean
  /** The top of the axis while all values are zero. */
  readonly emptyTop: number
  readonly format: (value: number) => string
}

interface ChartProps {
  readonly label: string
  readonly look: ChartLook
  /** The times in seconds, and then the values of each line. Null is a gap. */
  readonly data: UPlot.AlignedData
  /** Gets the index of the time under the pointer. Without it, the chart has no cursor. */
  readonly onPoint?: (index: number | undefined) => void
}

const BINARY_STEPS = Array.from({ length: 44 }, (_, power) => 2 ** power)
const MIN_SECONDS = 20

/** Draws values over time, as wide as its place. */
export function Chart({ label, look, data, onPoint }: ChartProps): VNode {
  const isDark = useContext(IsDark)
  const frame = useRef<HTMLDivElement>(null)
  const plot = useRef<UPlot>(null)
  useEffect(() => {
    const element = frame.current
    if (element === null) return undefined
    const chart = new UPlot(optionsFor(element, look, onPoint), data, element)
    const resizing = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: look.heightPx }))
    resizing.observe(element)
    plot.current = chart
    return () => {
      resizing.disconnect()
      chart.destroy()
    }
  }, [isDark])
  useEffect(() => plot.current?.setData(data), [data])
  return <div ref={frame} role="img" aria-label={label} style={{ height: `${look.heightPx}px` }} />
}

function optionsFor(element: HTMLElement, look: ChartLook, onPoint: ChartProps['onPoint']): UPlot.Options {
  const style = getComputedStyle(element)
  const colour = (name: string): string => style.getPropertyValue(`--${name}`)
  const axis = {
    stroke: colour('muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    grid: { stroke: colour('border'), width: 1 },
  }
  const lineOf = ({ colour: name, isDashed, isFilled }: ChartLook['lines'][number]): UPlot.Series => ({
    points: { show: false },
    stroke: name === undefined ? 'transparent' : colour(name),
    width: isDashed ? 1 : 1.75,
    ...(isDashed && { dash: [5, 4] }),
    ...(isFilled && name !== undefined && { fill: `${colour(name)}22` }),
  })
  return {
    width: element.clientWidth,
    height: look.heightPx,
    legend: { show: false },
    cursor: { show: onPoint !== undefined, y: false, drag: { x: false }, sync: { key: 'page' } },
    hooks: { setCursor: [({ cursor }) => onPoint?.(cursor.idx ?? undefined)] },
    scales: {
      x: { range: ({ data: [times] }, first, last) => timeRange(first, times.length === 1 ? first : last) },
      y: { range: (_, _least, most) => [0, (most || look.emptyTop) * 1.1] },
    },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: (_, seconds) => seconds.map((second) => clockTime(second * 1000)) },
      { ...axis, size: 76, ...(look.isBinary && { incrs: BINARY_STEPS }), values: (_, values) => values.map(look.format) },
    ],
    series: [{}, ...look.lines.map(lineOf)],
    bands: look.hasBand ? [{ series: [1, 2], fill: colour('tint') }] : [],
  }
}

/** uPlot would stretch a single point over years, so its caller gives that point as `last`. */
const timeRange = (first: number, last: number): [number, number] => [Math.min(first, last - MIN_SECONDS), last]
