import { quantile } from '../quantile.js'
import type { Conversation } from './demo-options.js'

/** Latencies are kept for this many of the newest answers. */
const MAX_SAMPLES = 1 << 18

/** Collects the statistics of a client's requests to one workload. */
export class Tally {
  readonly #latenciesMs: number[] = []
  readonly #gapsMs: number[] = []
  answered = 0
  lost = 0
  repeated = 0
  wrong = 0
  resent = 0

  /** @param gapMs - The time since the previous answer; undefined for the first one. */
  answer(latencyMs: number, gapMs: number | undefined): void {
    addSample(this.#latenciesMs, latencyMs, this.answered)
    if (gapMs !== undefined) addSample(this.#gapsMs, gapMs, this.answered)
    this.answered++
  }

  report(): Conversation {
    return Tally.together([this])
  }

  static together(tallies: readonly Tally[]): Conversation {
    const sum = (count: 'answered' | 'lost' | 'repeated' | 'wrong' | 'resent'): number =>
      tallies.reduce((total, tally) => total + tally[count], 0)
    const latencies = tallies.flatMap((tally) => tally.#latenciesMs).sort((a, b) => a - b)
    const gaps = tallies.flatMap((tally) => tally.#gapsMs).sort((a, b) => a - b)
    return {
      answered: sum('answered'),
      lost: sum('lost'),
      repeated: sum('repeated'),
      wrong: sum('wrong'),
      resent: sum('resent'),
      latencyMs: { p50: quantile(latencies, 0.5), p99: quantile(latencies, 0.99), max: latencies.at(-1) ?? 0 },
      gapMs: { median: quantile(gaps, 0.5), max: gaps.at(-1) ?? 0 },
    }
  }
}

function addSample(samples: number[], value: number, index: number): void {
  if (samples.length < MAX_SAMPLES) samples.push(value)
  else samples[index % MAX_SAMPLES] = value
}
