import { disposable, every } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

type Tick = (nowMs: number) => void

interface Ticker {
  readonly ticks: Set<Tick>
  timer?: Disposable | undefined
}

export const TICK_MS = 10

const tickers = new WeakMap<Clock, Map<number, Ticker>>()

/** Calls `tick` at an interval. All groups with that clock and interval tick together, so that their heartbeats share messages. */
export function tickBy(clock: Clock, intervalMs: number, tick: Tick): Disposable {
  const byInterval = tickers.get(clock) ?? new Map<number, Ticker>()
  const ticker = byInterval.get(intervalMs) ?? { ticks: new Set() }
  tickers.set(clock, byInterval.set(intervalMs, ticker))
  ticker.ticks.add(tick)
  ticker.timer ??= every(clock, intervalMs, () => {
    const nowMs = clock.monotonicMs()
    for (const each of ticker.ticks) each(nowMs)
  })
  return disposable(() => {
    ticker.ticks.delete(tick)
    if (ticker.ticks.size > 0) return
    ticker.timer?.[Symbol.dispose]()
    ticker.timer = undefined
  })
}
