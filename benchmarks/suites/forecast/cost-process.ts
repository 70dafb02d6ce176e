import type { LinkSample } from '@dwcp/interface'
import { createForecaster, type Forecaster } from '@dwcp/pba'
import { randomIntegers } from '../../harness/data.js'
import { answerParent } from '../../harness/process.js'
import type { Measurement } from '../../harness/suite.js'
import { timeEach } from '../../harness/time-each.js'

/** In the first rounds the code is compiled, and only the last one counts. */
const ROUNDS = 12

/** Measures what forecasts cost, in a process where nothing else runs. */
answerParent({
  async measure({ links: count, seed }: { readonly links: number; readonly seed: number }): Promise<Measurement> {
    const draw = randomIntegers(seed)
    const before = memory()
    const links = Array.from({ length: count }, () => createForecaster({ mode: 'internet' }))
    const rounds = Array.from({ length: ROUNDS }, (_, second) => timeEach(links, (link) => use(link, sampleAt(second, draw))))
    const { p50 = Number.NaN, p99 = Number.NaN } = rounds.at(-1) ?? {}
    return {
      'sample and forecast, p50': 1000 * p50,
      'sample and forecast, p99': 1000 * p99,
      'memory of a link': (memory() - before) / 1000 / links.length,
    }
  },
})

function use(link: Forecaster, sample: LinkSample): void {
  link.observe(sample)
  if (!(link.forecast({ horizonMs: 5000 }).capacityBytesPerSecond.p90 > 0)) throw new Error('nothing was forecast')
}

function sampleAt(second: number, draw: (bound: number) => number): LinkSample {
  const rate = 1e6 + draw(1e7)
  const rttMs = 20 + draw(20)
  return { link: 'b', timeMs: second * 1000, deliveredBytesPerSecond: rate, rttMs, minRttMs: 20, lossRatio: 0, limitedBy: 'network' }
}

function memory(): number {
  globalThis.gc?.()
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
