import type { Clock, LinkForecast, LinkId, LinkSample, Quantiles, RateAdvisor, TrafficClass } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'

const NONE: ReadonlyMap<TrafficClass, number> = new Map()

/**
 * Forecasts that the next sample will be like the last one, without a spread, as v1 does. The rate is 0 until the network
 * has limited a sample: other samples only prove that the link carries at least as much.
 */
export function createLastValueAdvisor(clock: Clock): RateAdvisor {
  const last = new Map<LinkId, LinkSample>()
  return {
    observe(sample) {
      const known = last.get(sample.link)?.deliveredBytesPerSecond ?? 0
      const proves = sample.limitedBy === 'network' || (known > 0 && sample.deliveredBytesPerSecond > known)
      setBounded(last, sample.link, { ...sample, deliveredBytesPerSecond: proves ? sample.deliveredBytesPerSecond : known })
    },
    forecast(link, { horizonMs }): LinkForecast {
      const sample = last.get(link)
      const rate = exactly(sample?.deliveredBytesPerSecond ?? 0)
      return {
        link,
        issuedAtMs: clock.monotonicMs(),
        horizonMs,
        source: sample === undefined ? 'prior' : 'last-value',
        capacityBytesPerSecond: rate,
        shareBytesPerSecond: rate,
        rttMs: exactly(sample?.rttMs ?? 0),
        lossRatio: sample?.lossRatio ?? 0,
      }
    },
    demand: () => undefined,
    rates: () => NONE,
    floors: () => NONE,
  }
}

function exactly(value: number): Quantiles {
  return { p10: value, p50: value, p90: value }
}
