import type { LinkSample, NetworkMode } from '@dwcp/interface'

/** A datacenter link is near and has a gigabit, and an internet link is far or slow. A gigabit port delivers 0.94 Gbit/s of payload at best. */
export const DATACENTER_RTT_MS = 10
export const DATACENTER_BYTES_PER_SECOND: number = 0.9e9 / 8
const INTERNET_RTT_MS = 50

/** The number of samples over which values are averaged. */
const WINDOW = 10
/**
 * A link changes its class only when the values have been this far past the limit for this many samples in a row. A gigabit port is
 * just 4 % above its limit.
 */
const RTT_HYSTERESIS_RATIO = 0.1
const RATE_HYSTERESIS_RATIO = 0.02
const HYSTERESIS_SAMPLES = 3

export interface LinkAverages {
  readonly rttMs: number | undefined
  readonly bytesPerSecond: number | undefined
  readonly samples: number
}

/**
 * Finds the class of one link from its samples. It has no clock and no I/O.
 *
 * The rate of a sample counts only if the network limited it, or if it is higher than the known one: traffic that was limited by the
 * application, the receiver or pacing proves at least that rate, but no upper limit.
 */
export class LinkClassifier {
  readonly #rtts: number[] = []
  readonly #rates: number[] = []
  #samples = 0
  #mode: NetworkMode = 'hybrid'
  #decided = false
  #candidate: NetworkMode = 'hybrid'
  #candidateSamples = 0

  get mode(): NetworkMode {
    return this.#mode
  }

  /**
   * Whether both the round-trip time and the rate have been measured. Until then the class is 'hybrid', or 'internet' if the round trip
   * alone shows it.
   */
  get isDecided(): boolean {
    return this.#decided
  }

  /**
   * Whether the link is slow in spite of a short round trip. A host that was paused during the measurement looks the same, so this
   * needs more samples.
   */
  get isDoubtful(): boolean {
    const { rttMs = Number.POSITIVE_INFINITY } = this.averages
    return this.#mode === 'internet' && rttMs < DATACENTER_RTT_MS && this.#rates.length < WINDOW
  }

  get averages(): LinkAverages {
    return { rttMs: mean(this.#rtts), bytesPerSecond: mean(this.#rates), samples: this.#samples }
  }

  observe(sample: Pick<LinkSample, 'rttMs' | 'deliveredBytesPerSecond' | 'limitedBy'>): NetworkMode {
    this.#samples++
    if (sample.rttMs > 0) push(this.#rtts, sample.rttMs)
    const known = mean(this.#rates)
    if (
      sample.deliveredBytesPerSecond > 0 &&
      (sample.limitedBy === 'network' || (known !== undefined && sample.deliveredBytesPerSecond > known))
    ) {
      push(this.#rates, sample.deliveredBytesPerSecond)
    }
    const { rttMs, bytesPerSecond } = this.averages
    if (rttMs === undefined) return this.#mode
    const first = !this.#decided && bytesPerSecond !== undefined
    this.#decided ||= first
    const named = classify(rttMs, bytesPerSecond, this.#mode)
    if (named === this.#mode) this.#candidateSamples = 0
    else {
      this.#candidateSamples = named === this.#candidate ? this.#candidateSamples + 1 : 1
      this.#candidate = named
      if (first || this.#candidateSamples >= HYSTERESIS_SAMPLES) {
        this.#mode = named
        this.#candidateSamples = 0
      }
    }
    return this.#mode
  }
}

/** Classifies by the limits of the classes, moved so that the link tends to stay in its present class. */
function classify(rttMs: number, bytesPerSecond: number | undefined, now: NetworkMode): NetworkMode {
  const rttMargin = (mode: NetworkMode): number => (mode === now ? 1 + RTT_HYSTERESIS_RATIO : 1)
  if (rttMs > INTERNET_RTT_MS / rttMargin('internet')) return 'internet'
  if (bytesPerSecond === undefined) return 'hybrid'
  const rateMargin = now === 'internet' ? 1 + RATE_HYSTERESIS_RATIO : 1 - RATE_HYSTERESIS_RATIO
  if (bytesPerSecond < DATACENTER_BYTES_PER_SECOND * rateMargin) return 'internet'
  return rttMs < DATACENTER_RTT_MS * rttMargin('datacenter') ? 'datacenter' : 'hybrid'
}

function push(values: number[], value: number): void {
  values.push(value)
  if (values.length > WINDOW) values.shift()
}

function mean(values: readonly number[]): number | undefined {
  return values.length === 0 ? undefined : values.reduce((sum, value) => sum + value, 0) / values.length
}
