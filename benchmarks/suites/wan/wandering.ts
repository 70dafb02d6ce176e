import { setTimeout as sleep } from 'node:timers/promises'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { type CongestionControl, iperf, startEnds } from './contenders.js'
import { inLab } from './in-lab.js'
import { PAYLOAD_RATIO } from './live.js'
import { addedBy } from './queue.js'

/** The bounds of the rate in bits per second, like those of a moving phone. */
const LEAST = 1e6
const MOST = 60e6
/** Scales the random change of the rate's logarithm from one second to the next. */
const STEP = 0.6

/** Returns the rate in each second: a random walk between the bounds, which is the same for all contenders. */
function rates(seconds: number): readonly number[] {
  let state = 20
  let level = Math.log(20e6)
  return Array.from({ length: seconds }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    level = Math.min(Math.log(MOST), Math.max(Math.log(LEAST), level + STEP * (2 * (state / 2 ** 32) - 1) * Math.SQRT2))
    return Math.exp(level)
  })
}

/** Measures what gets through a link whose rate changes every second, and how long others wait beside it. */
export function wanderingCase(name: string, link: WanSettings & { readonly rttMs: number }): Case {
  return {
    name,
    metrics: [
      { name: 'of the limit', unit: '%', better: 'higher', exact: false },
      { name: 'others wait, p50', unit: 'ms', better: 'lower', exact: false },
      { name: 'others wait, p95', unit: 'ms', better: 'lower', exact: false },
    ],
    runs: 1,
    warmups: 0,
    open: (context) =>
      inLab(link, context, async (lab, hold) => {
        const { receiver, sender, target } = await startEnds(lab, hold)
        const walk = rates(context.short ? 2 : 60)
        const limit = walk.reduce((sum, rate) => sum + (rate / 8) * PAYLOAD_RATIO, 0) / walk.length
        const beside = async (): Promise<Measurement> => {
          const [addedMs] = await Promise.all([addedBy(lab, link.rttMs, walk.length), follow(lab, walk)])
          return { 'others wait, p50': quantileOf(addedMs, 0.5), 'others wait, p95': quantileOf(addedMs, 0.95) }
        }
        const ours: Contender = {
          name: 'amst, TLS',
          ours: true,
          async run() {
            await sender.ask({ method: 'connect', argument: target })
            const before = await receiver.ask<number>({ method: 'received' })
            const sending = sender.ask({ method: 'sendOn' })
            const waits = await beside()
            const bytes = (await receiver.ask<number>({ method: 'received' })) - before
            await sender.ask({ method: 'stop' })
            await sending
            return { 'of the limit': (100 * bytes) / walk.length / limit, ...waits }
          },
        }
        const peer = (congestionControl: CongestionControl, streams: number): Contender => ({
          name: `iperf3 ${congestionControl} ×${streams}`,
          ours: false,
          async run() {
            const options = ['-C', congestionControl, '-P', String(streams), '-t', String(walk.length)]
            const [waits, { end }] = await Promise.all([beside(), iperf(lab, options)])
            return { 'of the limit': (100 * end.sum_received.bits_per_second) / 8 / limit, ...waits }
          },
        })
        return { bytes: 0, contenders: [ours, peer('bbr', 1), peer('bbr', 16), peer('cubic', 16)] }
      }),
  }
}

async function follow(lab: WanLab, walk: readonly number[]): Promise<void> {
  const startMs = performance.now()
  for (const [second, rateBitsPerSecond] of walk.entries()) {
    await lab.set({ rateBitsPerSecond })
    await sleep(Math.max(0, startMs + (second + 1) * 1000 - performance.now()))
  }
}
