import { checkFields, checkNumber, checkObject, checkString, numberIn, oneOf, withMethods } from '@dwcp/base'
import type { LinkForecast, LinkId, LinkSample, NetworkMode, Quantiles } from '@dwcp/interface'
import { LinkForecasts } from './link-forecasts.js'
import { modelFor } from './model.js'

/** The options of {@link createForecaster}. @public */
export interface ForecasterOptions {
  /**
   * Chooses the neural network. That for 'datacenter' was trained on short intervals and contention, the other one on paths over the
   * internet. @defaultValue 'hybrid'
   */
  readonly mode?: NetworkMode
  /** The name of the link in forecasts before the first sample. @defaultValue '' */
  readonly link?: LinkId
  /** Another link of this host. The new forecaster starts with what was learned from its errors. */
  readonly neighbour?: Forecaster
}

/** Forecasts one link. @public */
export interface Forecaster {
  /** Changes the kind of network that the link belongs to. Everything known about the link stays. */
  setMode(mode: NetworkMode): void
  /**
   * Learns from a sample. Only samples whose rate was limited by the network show what the link can carry, and later also those that
   * carried more than was forecast. An application that sends little shows nothing about it. Samples that are invalid or not later than the
   * one before are ignored.
   */
  observe(sample: LinkSample): void
  /**
   * Forecasts the mean over the next `horizonMs` ms, from the latest sample on. Before the first sample, all numbers are 0 and `source` is
   * 'prior'. Rates stay 0 until the network has limited a sample. Horizons of more than 60 sample intervals get the forecast for 60.
   */
  forecast(options: { readonly horizonMs: number }): LinkForecast
  /**
   * Forecasts how long a transfer of this many bytes takes if it has the link to itself, in ms. `point` has the least expected relative
   * error. All numbers are `Infinity` while no rate is known.
   */
  completionMs(bytes: number): Quantiles & { readonly point: number }
}

export const checkMode: (name: string, value: unknown) => void = oneOf(['datacenter', 'internet', 'hybrid'])
const DEFAULT_HORIZON_MS = 1000
const HORIZON = { horizonMs: numberIn({ min: 0, max: Infinity }) }

const UNKNOWN_MS = {
  point: Number.POSITIVE_INFINITY,
  p10: Number.POSITIVE_INFINITY,
  p50: Number.POSITIVE_INFINITY,
  p90: Number.POSITIVE_INFINITY,
}
const forecastsOf = new WeakMap<Forecaster, LinkForecasts>()

/** Samples beyond these limits are invalid, because no link is so fast or so slow. */
const FASTEST_BYTES_PER_SECOND = 1e15
const SLOWEST_MS = 1e9
/** Longer pauses are passed to the neural network as this, because it was not trained on longer ones. */
const LONGEST_SECONDS = 60

/**
 * Creates a forecaster for the rate, round trip and losses of one link. Its intervals contain the later value in four of five cases. See
 * docs/internals/decisions/010-forecasts.md.
 *
 * @example
 * ```ts
 * import { createForecaster } from '@dwcp/pba'
 * const link = createForecaster({ mode: 'internet' })
 * for (const [second, mbps] of [48, 52, 50].entries())
 *   link.observe({ link: 'b', timeMs: second * 1000, deliveredBytesPerSecond: mbps * 125_000, rttMs: 40, minRttMs: 40, lossRatio: 0, limitedBy: 'network' })
 * const { p10, p50, p90 } = link.forecast({ horizonMs: 5000 }).capacityBytesPerSecond
 * if (!(p10 < p50 && p50 < p90)) throw new Error('quantiles out of order')
 * ```
 *
 * @public
 */
export function createForecaster(options: ForecasterOptions = {}): Forecaster {
  checkFields('options', options, {}, { link: checkString, mode: checkMode, neighbour: withMethods('forecast') })
  const { link = '', mode = 'hybrid', neighbour } = options
  const forecasts = new LinkForecasts(modelFor(mode), neighbour && forecastsOf.get(neighbour))
  let latest: LinkSample | undefined
  let limitMs: number | undefined
  let changedAtMs: number | undefined

  /** Tells whether a sample shows what the link can carry. */
  const isLimit = ({ deliveredBytesPerSecond: rate, limitedBy }: LinkSample): boolean =>
    limitedBy === 'network' || (limitMs !== undefined && rate > forecasts.capacity(1).p50)

  const forecaster: Forecaster = {
    setMode(now) {
      checkMode('mode', now)
      forecasts.use(modelFor(now))
    },

    observe(sample) {
      checkObject('sample', sample)
      const { cwndBytes, deliveredBytesPerSecond: bytesPerSecond, lossRatio, rttMs, timeMs } = sample
      if (!isPossible(sample) || timeMs <= (latest?.timeMs ?? Number.NEGATIVE_INFINITY)) return
      latest = sample
      if (!isLimit(sample)) {
        if (forecasts.observePath({ rttMs, cwndBytes, lossRatio })) changedAtMs = timeMs
        return
      }
      const seconds = limitMs === undefined ? 1 : Math.min(LONGEST_SECONDS, (timeMs - limitMs) / 1000)
      limitMs = timeMs
      forecasts.observe({ bytesPerSecond, seconds, rttMs, cwndBytes, lossRatio })
      if (forecasts.history.hasChanged) changedAtMs = timeMs
    },

    forecast(wanted) {
      checkFields('options', wanted, {}, HORIZON)
      const horizonMs = wanted.horizonMs ?? DEFAULT_HORIZON_MS
      const isKnown = limitMs !== undefined
      const steps = isKnown ? Math.max(1, horizonMs / 1000 / Math.max(forecasts.history.seconds, 0.001)) : 1
      const { p10, p50, p90 } = forecasts.capacity(steps)
      const { cwndBytes, lossRatio, rttMs } = forecasts.path(steps)
      const capacityBytesPerSecond: Quantiles = { p10, p50, p90 }
      return {
        link: latest?.link ?? link,
        issuedAtMs: latest?.timeMs ?? 0,
        horizonMs,
        source: latest === undefined ? 'prior' : 'pba',
        capacityBytesPerSecond,
        shareBytesPerSecond: capacityBytesPerSecond,
        rttMs,
        lossRatio,
        ...(cwndBytes > 0 ? { cwndBytes } : {}),
        ...(changedAtMs === undefined ? {} : { changedAtMs }),
      }
    },

    completionMs(bytes) {
      checkNumber('bytes', bytes, { min: 0, max: Infinity })
      if (limitMs === undefined || bytes === Infinity) return { ...UNKNOWN_MS }
      if (bytes === 0) return { point: 0, p10: 0, p50: 0, p90: 0 }
      const { p10, p50, p90, point } = forecasts.completion(bytes)
      return { point: 1000 * point, p10: 1000 * p10, p50: 1000 * p50, p90: 1000 * p90 }
    },
  }
  forecastsOf.set(forecaster, forecasts)
  return forecaster
}

/** Tells whether a sample is plausible. A wrong measurement must not be learned from. */
function isPossible({ cwndBytes = 0, deliveredBytesPerSecond: rate, lossRatio, rttMs, timeMs }: LinkSample): boolean {
  const isWithin = (value: number, most: number): boolean => Number.isFinite(value) && value >= 0 && value <= most
  return (
    isWithin(rate, FASTEST_BYTES_PER_SECOND) &&
    isWithin(rttMs, SLOWEST_MS) &&
    isWithin(lossRatio, 1) &&
    isWithin(cwndBytes, FASTEST_BYTES_PER_SECOND) &&
    Number.isFinite(timeMs)
  )
}
