import { CLOCK_TOLERANCE_MS } from '@dwcp/base'
import { RETRY_MS_MAX } from './outcome.js'
import type { Memo } from './plan-types.js'

/** Brings back to the present the times that a clock which was ahead has put into a memo. @returns undefined if it has none. */
export function redated(memo: Memo, nowMs: number): Memo | undefined {
  const { attemptedMs, errors, movedMs, release, spreadMs, upgradedMs } = memo
  const limitMs = nowMs + CLOCK_TOLERANCE_MS
  const latestMs = Math.max(...[attemptedMs, movedMs, release?.atMs, spreadMs, upgradedMs].map((ms = 0) => ms))
  const isRetryAhead = errors !== undefined && errors.retryMs > limitMs + RETRY_MS_MAX
  if (latestMs <= limitMs && !isRetryAhead) return undefined
  // The distances between them say how far an upgrade has come.
  const back = (ms: number): number => (ms > limitMs ? ms - latestMs + nowMs : ms)
  return {
    ...memo,
    attemptedMs: attemptedMs && back(attemptedMs),
    movedMs: movedMs && back(movedMs),
    spreadMs: spreadMs && back(spreadMs),
    upgradedMs: upgradedMs && back(upgradedMs),
    release: release && { ...release, atMs: back(release.atMs) },
    errors: errors && { ...errors, retryMs: Math.min(errors.retryMs, nowMs) },
  }
}
