import { setTimeout as sleep } from 'node:timers/promises'
import type { Peer } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { inLab } from '../wan/in-lab.js'
import { openLinkEnds } from './link-ends.js'
import type { AskOften, MoveWorkload, SendObject } from './link-process.js'

const LINK = { rttMs: 20, rateBitsPerSecond: 200e6, queueMs: 50 } as const
/** The workload changes a quarter of its memory again and again: 1.6 MB/s, on a link that carries 25 MB/s. */
const WORKLOAD = { pages: 4096, changingPages: 1024, pagesPerSecond: 400, seed: 3, randomWords: 128 } as const
const DOWNTIME_MS = 250
const MOVES = 15
const SHORT_MOVES = 1
const SETTLE_MS = 8_000

/**
 * Measures three uses of one link: a sync and a bulk copy fill it, a consensus group talks over it, and workloads move, one after the
 * other.
 */
export function sharingCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'standstill, p50', unit: 'ms', better: 'lower', exact: false },
      { name: 'past the downtime budget', unit: '%', better: 'lower', exact: false },
      { name: 'consensus, p99', unit: 'ms', better: 'lower', exact: false },
    ],
    runs: 1,
    warmups: 0,
    open: (context) =>
      inLab(LINK, context, async (lab, hold) => {
        const moves = context.short ? SHORT_MOVES : MOVES
        const settleMs = context.short ? 500 : SETTLE_MS
        const contender = async (title: string, ours: boolean): Promise<Contender> => {
          const end = await openLinkEnds(lab, hold, ours)
          return { name: title, ours, run: () => measure(end, moves, settleMs) }
        }
        return { bytes: 0, contenders: [await contender('deadlines told to pba', true), await contender('weights alone', false)] }
      }),
  }
}

async function measure(end: Peer, moves: number, settleMs: number): Promise<Measurement> {
  const filling = (['sync', 'bulk'] as const).map((name) =>
    end.ask({ method: 'fill', argument: { to: 'b', class: name } satisfies Partial<SendObject> }),
  )
  await sleep(settleMs)
  const asking = end.ask<readonly number[]>({ method: 'ask', argument: { to: 'b', everyMs: 20, seconds: 2 * moves } satisfies AskOften })
  const stoodMs: number[] = []
  for (let move = 0; move < moves; move += 1) {
    const argument: MoveWorkload = { to: 'b', workload: `w-${performance.now()}`, options: WORKLOAD, downtimeMs: DOWNTIME_MS }
    stoodMs.push(await end.ask<number>({ method: 'move', argument }))
  }
  const answers = await asking
  await end.ask({ method: 'stop' })
  await Promise.all(filling)
  return {
    'standstill, p50': quantileOf(stoodMs, 0.5),
    'past the downtime budget': (100 * stoodMs.filter((ms) => ms > DOWNTIME_MS).length) / stoodMs.length,
    'consensus, p99': quantileOf(answers, 0.99),
  }
}
