import { createPrecopyPolicy } from '@dwcp/migration'
import { createForecaster, type Trace } from '@dwcp/pba'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { carryMs, mobileTraces, NO_TRACES, ratesLike } from './recorded-rates.js'

const TRACES = 100
const SECONDS = 120
/**
 * The average rate of a link and the size of a workload. While it runs, the workload changes its memory at one of the rates in `CHANGING`.
 */
const BYTES_PER_SECOND = 5e6
const STATE_BYTES = 40e6
const CHANGING = [1e6, 2e6] as const
const BUDGET_MS = 250
/** Every switch is assumed to take two round trips and some time on the nodes, besides the transfer of what is left. */
const RTT_MS = 40
const NODES_MS = 25
/** The time between two migrations over one link. */
const PAUSE_MS = 20_000

interface Switched {
  readonly pausedMs: number
  /** Whether the pause was too long, although stopping after an earlier round would have kept the budget. */
  readonly isLate: boolean
  readonly totalMs: number
  readonly bytes: number
}

/**
 * Computes thousands of migrations over recorded links. The engine's own rule decides after each round. One contender tells it how much
 * slower the link may become, the other does not. Random delays of nodes and processors are left out, because they hide in the lab what
 * forecasts are worth.
 */
export function switchesCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'past the downtime budget', unit: '%', better: 'lower', exact: true },
      { name: 'late switches', unit: '%', better: 'lower', exact: true },
      { name: 'total, mean', unit: 's', better: 'lower', exact: true },
      { name: 'wire bytes of a migration', unit: 'B', better: 'lower', exact: true },
    ],
    runs: 1,
    warmups: 0,
    async open({ short }) {
      const traces = await mobileTraces(short ? 4 : TRACES, SECONDS)
      if (traces === undefined) throw new Error(NO_TRACES)
      const contender = (title: string, ours: boolean): Contender => ({
        name: title,
        ours,
        slow: true,
        run: async () => measure(traces, ours),
      })
      return {
        data: { kind: `${traces.length} recorded links of phones that move, at 40 Mbit/s on average`, bytes: 0 },
        contenders: [contender('pba', true), contender('last value', false)],
        async [Symbol.asyncDispose]() {},
      }
    },
  }
}

function measure(traces: readonly Trace[], isForecast: boolean): Measurement {
  const all = traces.flatMap((trace) => CHANGING.flatMap((changing) => migrationsOver(trace, changing, isForecast)))
  const mean = (pick: (one: Switched) => number): number => all.reduce((sum, one) => sum + pick(one), 0) / all.length
  return {
    'past the downtime budget': mean(({ pausedMs }) => (pausedMs > BUDGET_MS ? 100 : 0)),
    'late switches': mean(({ isLate }) => (isLate ? 100 : 0)),
    'total, mean': mean(({ totalMs }) => totalMs / 1000),
    'wire bytes of a migration': mean(({ bytes }) => bytes),
  }
}

function migrationsOver(trace: Trace, changing: number, isForecast: boolean): readonly Switched[] {
  const rates = ratesLike(trace, BYTES_PER_SECOND)
  const link = createForecaster({ mode: 'internet' })
  let heard = 0
  const slowerRatio = (atMs: number): number => {
    for (; heard < Math.floor(atMs / 1000); heard += 1) {
      const path = { rttMs: RTT_MS, minRttMs: RTT_MS, lossRatio: 0, limitedBy: 'network' } as const
      link.observe({ link: 'b', timeMs: heard * 1000, deliveredBytesPerSecond: rates(heard), ...path })
    }
    const { p10, p50 } = link.forecast({ horizonMs: 1000 }).shareBytesPerSecond
    return isForecast ? Math.min(4, p50 / p10) : 1
  }
  const carry = (fromMs: number, bytes: number): number => carryMs((atMs) => rates(Math.floor(atMs / 1000)), fromMs, bytes)
  const switched: Switched[] = []
  let nextMs = PAUSE_MS
  while (nextMs + PAUSE_MS < 1000 * trace.observations.length) {
    const startMs = nextMs
    const decide = createPrecopyPolicy({ downtimeMs: BUDGET_MS, maxRounds: 30, exceedDowntime: true })
    let left: number = STATE_BYTES
    let atMs = startMs
    let bytes = 0
    let changed = changing
    let couldStop = false
    let isStopped = false
    while (!isStopped) {
      const roundMs = carry(atMs, left) + RTT_MS
      const remaining = Math.min(STATE_BYTES, (changed * roundMs) / 1000)
      atMs += roundMs
      bytes += left
      const facts = { remainingBytes: remaining, dirtyBytesPerSecond: changed, roundBytes: left, roundMs, rttMs: RTT_MS }
      const decision = decide({ ...facts, slowerRatio: slowerRatio(atMs) })
      isStopped = decision.action !== 'continue'
      if (decision.action === 'continue') changed = changing * (1 - decision.throttleRatio)
      left = remaining
      if (!isStopped) couldStop ||= NODES_MS + 2 * RTT_MS + carry(atMs, left) <= BUDGET_MS
    }
    const pausedMs = NODES_MS + 2 * RTT_MS + carry(atMs, left)
    nextMs = atMs + pausedMs + PAUSE_MS
    switched.push({ pausedMs, isLate: couldStop && pausedMs > BUDGET_MS, totalMs: atMs - startMs + pausedMs, bytes: bytes + left })
  }
  return switched
}
