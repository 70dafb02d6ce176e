import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SimulationOptions } from '@dwcp/migration'
import type { Trace } from '@dwcp/pba'
import { startPeer } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, SuiteContext } from '../../harness/suite.js'
import { openWanLab } from '../../wanlab/lab.js'
import type { MoveOrder, MoveReport, MoveStyle, OnWorkload, OpenedNode, OpenNode } from '../migration/node-messages.js'
import { wasLate } from './late-switch.js'
import { follow, mobileTraces, NO_TRACES, ratesLike } from './recorded-rates.js'

const NODE = new URL('../migration/node-process.js', import.meta.url)
/** How many traces are used, how many of them at once (each with two labs), and how many migrations run over each. */
const TRACES = 8
const AT_ONCE = 2
const MOVES = 4
/** The average rate to which each trace is scaled. */
const BYTES_PER_SECOND = 5e6
const LINK = { rttMs: 40, queueMs: 100 } as const
const DOWNTIME_MS = 250
const PAGE_BYTES = 4096

const optionsFor = (megabytes: number): SimulationOptions => {
  const pages = (megabytes * 2 ** 20) / PAGE_BYTES
  return { pages, changingPages: pages / 4, pagesPerSecond: 1e6 / PAGE_BYTES, seed: 3, randomWords: 8 }
}

/**
 * Migrates programs over recorded links, one after the other, with a downtime budget of 250 ms. Both styles use the same links at the same
 * time.
 */
export function migrationsCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'past the downtime budget', unit: '%', better: 'lower', exact: false },
      { name: 'late switches', unit: '%', better: 'lower', exact: false },
      { name: 'downtime, p50', unit: 'ms', better: 'lower', exact: false },
      { name: 'downtime, p90', unit: 'ms', better: 'lower', exact: false },
      { name: 'total, p50', unit: 's', better: 'lower', exact: false },
      { name: 'wire bytes of a migration', unit: 'B', better: 'lower', exact: false },
    ],
    runs: 1,
    warmups: 0,
    async open(context) {
      let moved: Promise<ReadonlyMap<MoveStyle, readonly Move[]>> | undefined
      const contender = (title: string, ours: boolean, style: MoveStyle): Contender => ({
        name: title,
        ours,
        slow: true,
        async run() {
          moved ??= moveAll(context)
          const reports = (await moved).get(style) ?? []
          const share = (is: (move: Move) => boolean): number => (100 * reports.filter(is).length) / reports.length
          const at = (level: number, pick: (report: MoveReport) => number): number => quantileOf(reports.map(pick), level)
          return {
            'past the downtime budget': share(({ pausedMs }) => pausedMs > DOWNTIME_MS),
            'late switches': share(({ isLate }) => isLate),
            'downtime, p50': at(0.5, ({ pausedMs }) => pausedMs),
            'downtime, p90': at(0.9, ({ pausedMs }) => pausedMs),
            'total, p50': at(0.5, ({ totalMs }) => totalMs / 1000),
            'wire bytes of a migration': reports.reduce((sum, { wireBytes }) => sum + wireBytes, 0) / reports.length,
          }
        },
      })
      return {
        data: { kind: 'recorded links of phones that move, replayed at 40 Mbit/s on average', bytes: 0 },
        contenders: [contender('pba', true, 'v3'), contender('last value', false, 'v3 last value')],
        async [Symbol.asyncDispose]() {},
      }
    },
  }
}

interface Move extends MoveReport {
  readonly isLate: boolean
}

async function moveAll({ short }: SuiteContext): Promise<ReadonlyMap<MoveStyle, readonly Move[]>> {
  const left = [...((await mobileTraces(short ? 1 : TRACES, 60)) ?? [])]
  if (left.length === 0) throw new Error(NO_TRACES)
  const reports = new Map<MoveStyle, Move[]>([
    ['v3', []],
    ['v3 last value', []],
  ])
  const work = async (slot: number): Promise<void> => {
    for (let trace = left.shift(); trace; trace = left.shift()) {
      const over = trace
      await Promise.all([...reports].map(async ([style, all], at) => all.push(...(await move(over, style, 2 * slot + at, short)))))
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, (_, slot) => work(slot)))
  return reports
}

async function move(trace: Trace, style: MoveStyle, slot: number, short: boolean): Promise<readonly Move[]> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-'))
  const ending = new AbortController()
  await using lab = await openWanLab({ ...LINK, network: `10.${100 + slot}` })
  const rates = ratesLike(trace, BYTES_PER_SECOND)
  const startedAtMs = Date.now()
  const following = follow(lab, rates, ending.signal)
  try {
    await using a = startPeer(NODE, (command) => lab.command('a', command))
    await using b = startPeer(NODE, (command) => lab.command('b', command))
    await a.ask({ method: 'open', argument: { id: 'a', host: lab.address('a'), style, directory } satisfies OpenNode })
    const { address } = await b.ask<OpenedNode>({
      method: 'open',
      argument: { id: 'b', host: lab.address('b'), style, directory } satisfies OpenNode,
    })
    const options = optionsFor(short ? 4 : 48)
    const reports: Move[] = []
    for (let number = 0; number < (short ? 1 : MOVES); number += 1) {
      const workload = `simulation-${number}`
      await a.ask({ method: 'run', argument: { workload, options } satisfies OnWorkload })
      const order: MoveOrder = { workload, to: address, downtimeMs: DOWNTIME_MS }
      const report = await a.ask<MoveReport>({ method: 'move', argument: order })
      reports.push({ ...report, isLate: wasLate(report, DOWNTIME_MS, (atMs) => rates(Math.floor((atMs - startedAtMs) / 1000))) })
      await b.ask({ method: 'check', argument: { workload, options } satisfies OnWorkload })
      await b.ask({ method: 'end', argument: { workload } })
    }
    return reports
  } finally {
    ending.abort()
    await following
    await rm(directory, { recursive: true, force: true })
  }
}
