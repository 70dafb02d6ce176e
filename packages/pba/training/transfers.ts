import type { LinkForecasts } from '../src/link-forecasts.js'
import { SIMPLE_GUESSES } from '../src/link-history.js'
import { meanOf } from '../src/scores.js'
import type { Trace } from '../src/traces.js'

/** For each predictor, the errors of the forecast durations of transfers, relative to the real durations. */
export type TransferErrors = Readonly<Record<string, readonly number[]>>

const WARM_UP = 30
const EVERY = 10
const SECONDS = 60

/** Forecasts transfers that take a minute at the trace's mean rate, at several times. @param link - A new object without observations. */
export function replayTransfers({ observations }: Trace, link: LinkForecasts): TransferErrors {
  const bytes = SECONDS * meanOf(observations.map(({ bytesPerSecond }) => bytesPerSecond))
  const errors = new Map<string, number[]>([...Object.keys(SIMPLE_GUESSES), 'pba'].map((name) => [name, []]))
  for (const [at, observation] of observations.entries()) {
    link.observe(observation)
    if (at < WARM_UP || at % EVERY !== 0) continue
    const took = secondsOf(observations.slice(at + 1), bytes)
    if (took === undefined) break
    const note = (name: string, seconds: number): unknown => errors.get(name)?.push(Math.abs(seconds - took) / took)
    const ours = link.completion(bytes).point
    note('pba', ours)
    for (const [name, guess] of Object.entries(SIMPLE_GUESSES)) note(name, bytes / (link.history.guesses[guess] ?? 0))
  }
  return Object.fromEntries(errors)
}

/** Returns how long a transfer takes, or undefined if the trace ends before. */
function secondsOf(observations: Trace['observations'], bytes: number): number | undefined {
  let left = bytes
  let seconds = 0
  for (const { bytesPerSecond, seconds: span } of observations) {
    if (bytesPerSecond * span >= left) return seconds + left / bytesPerSecond
    left -= bytesPerSecond * span
    seconds += span
  }
  return undefined
}
