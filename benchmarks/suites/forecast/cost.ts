import { startPeer } from '../../harness/process.js'
import type { Case } from '../../harness/suite.js'

const LINKS = 10_000
const SHORT_LINKS = 100
const SEED = 11

/** Measures the forecasters of 10,000 links in one process. Each in turn gets a sample and makes a forecast. */
export function costCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'sample and forecast, p50', unit: 'µs', better: 'lower', exact: false },
      { name: 'sample and forecast, p99', unit: 'µs', better: 'lower', exact: false },
      { name: 'memory of a link', unit: 'kB', better: 'lower', exact: false },
    ],
    async open({ short }) {
      const peer = startPeer(new URL('./cost-process.js', import.meta.url))
      const argument = { links: short ? SHORT_LINKS : LINKS, seed: SEED }
      return {
        data: { kind: 'rates and round trips at random', bytes: 0, seed: SEED },
        contenders: [{ name: 'pba', ours: true, run: () => peer.ask({ method: 'measure', argument }) }],
        [Symbol.asyncDispose]: () => peer[Symbol.asyncDispose](),
      }
    },
  }
}
