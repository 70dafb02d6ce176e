import type { Replay, Trace } from '@dwcp/core/forecast'

const WIDTH = 960
const PANEL = 140
const MARGIN = 24
const MEGABIT_BYTES = 125_000

/** Draws one panel for each trace: the recorded rates, their forecast, and the interval that should contain four of five rates. */
export function drawForecasts(replays: readonly { readonly trace: Trace; readonly replay: Replay }[], horizon: string): string {
  const panels = replays.map(({ replay, trace }, at) => panel(trace, replay, horizon, at * (PANEL + 2 * MARGIN) + MARGIN))
  const height = replays.length * (PANEL + 2 * MARGIN)
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="11">
<rect width="100%" height="100%" fill="#fff"/>
${panels.join('\n')}
</svg>
`
}

function panel(trace: Trace, { first, forecasts }: Replay, horizon: string, top: number): string {
  const rates = trace.observations.map(({ bytesPerSecond }) => bytesPerSecond)
  const predictions = forecasts[horizon] ?? []
  // `Math.max` with a spread array would fail, since a trace may have more observations than a call takes arguments.
  const most = [...rates, ...predictions.map(({ point }) => point)].reduce((one, other) => Math.max(one, other), 1)
  const x = (at: number): string => (MARGIN + (at / Math.max(1, rates.length - 1)) * (WIDTH - 2 * MARGIN)).toFixed(1)
  const y = (rate: number): string => (top + PANEL * (1 - Math.min(1, rate / most))).toFixed(1)
  const line = (values: readonly number[], from: number): string => values.map((value, at) => `${x(from + at)},${y(value)}`).join(' ')
  // Each forecast is drawn at the first observation that it covers. The last ones cover observations after the end of the trace and are
  // left out.
  const drawn = predictions.slice(0, rates.length - first)
  const points = drawn.map(({ point }) => point)
  const upper = drawn.map(({ p90 }, at) => `${x(first + at)},${y(p90)}`)
  const lower = drawn.map(({ p10 }, at) => `${x(first + at)},${y(p10)}`)
  return `<text x="${MARGIN}" y="${top - 6}">${escaped(trace.name)}, up to ${(most / MEGABIT_BYTES).toFixed(1)} Mbit/s</text>
<polygon points="${[...upper, ...lower.toReversed()].join(' ')}" fill="#cfe3f7"/>
<polyline points="${line(rates, 0)}" fill="none" stroke="#555"/>
<polyline points="${line(points, first)}" fill="none" stroke="#d4572a"/>`
}

const escaped = (text: string): string =>
  text
    .replaceAll(/\p{Cc}/gu, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
