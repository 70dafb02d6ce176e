import { disposable, every } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

type Tick = (nowMs: number) => void

const TICK_MS = 10

const tickers = new WeakMap<Clock, { readonly ticks: Set<Tick>; timer?: Disposable | undefined }>()

/** Calls `tick` every 10 ms. All groups on one clock tick together, so that their heartbeats share messages. */
export function tickBy(clock: Clock, tick: Tick): Disposable {
  const ticker = tickers.get(clock) ?? { ticks: new Set() }
  tickers.set(clock, ticker)
  ticker.ticks.add(tick)
  ticker.timer ??= every(clock, TICK_MS, () => {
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
