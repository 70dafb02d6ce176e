import { setTimeout as sleep } from 'node:timers/promises'
import type { LinkSample } from '@dwcp/interface'
import { createForecaster, type Trace } from '@dwcp/pba'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, SuiteContext } from '../../harness/suite.js'
import { openWanLab } from '../../wanlab/lab.js'
import type { Hold } from '../wan/in-lab.js'
import { openLinkEnds } from './link-ends.js'
import type { SendObject } from './link-process.js'
import { follow, mobileTraces, NO_TRACES, ratesLike } from './recorded-rates.js'

const TRANSFERS = 72
const AT_ONCE = 12
const WARM_UP_SECONDS = 30
const SECONDS = 60
const LINK = { rttMs: 60, queueMs: 200 } as const
/** The average rate to which each trace is scaled. */
const BYTES_PER_SECOND = 1.25e6

/** Simple rules, by name. Each estimates the rate from the measured rates, of which the latest is last. */
const RULES: Readonly<Record<string, (rates: readonly number[]) => number>> = {
  'last value': (rates) => rates.at(-1) ?? 0,
  'mean of 5': (rates) => meanOf(rates.slice(-5)),
  'mean of 10': (rates) => meanOf(rates.slice(-10)),
  'mean of 30': (rates) => meanOf(rates.slice(-30)),
  'ewma 0.2': (rates) => rates.reduce((mean, rate) => mean + 0.2 * (rate - mean)),
  'harmonic mean of 5': (rates) => 1 / meanOf(rates.slice(-5).map((rate) => 1 / Math.max(rate, 1))),
}

const meanOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length

interface Transfer {
  readonly bytes: number
  readonly samples: readonly LinkSample[]
  readonly tookMs: number
}

/**
 * Sends objects that take a minute at a recorded link's mean rate over that link, and measures how wrong the forecast of their end was at
 * the start. All rules forecast the same transfers.
 */
export function transfersCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'error, p50', unit: '%', better: 'lower', exact: false },
      { name: 'error, p90', unit: '%', better: 'lower', exact: false },
    ],
    runs: 1,
    warmups: 0,
    async open(context) {
      let transfers: Promise<readonly Transfer[]> | undefined
      const contender = (title: string, ours: boolean, forecastMs: (transfer: Transfer) => number): Contender => ({
        name: title,
        ours,
        slow: true,
        async run() {
          transfers ??= sendAll(context)
          const errors = (await transfers).map((transfer) => (100 * Math.abs(forecastMs(transfer) - transfer.tookMs)) / transfer.tookMs)
          return { 'error, p50': quantileOf(errors, 0.5), 'error, p90': quantileOf(errors, 0.9) }
        },
      })
      const rules = Object.entries(RULES).map(([title, rule]) =>
        contender(
          title,
          false,
          ({ bytes, samples }) => (bytes * 1000) / Math.max(1, rule(samples.map((one) => one.deliveredBytesPerSecond))),
        ),
      )
      return {
        data: { kind: 'recorded links of phones that move, replayed at 10 Mbit/s on average', bytes: 0 },
        contenders: [contender('pba', true, forecastOurs), ...rules],
        async [Symbol.asyncDispose]() {},
      }
    },
  }
}

function forecastOurs({ bytes, samples }: Transfer): number {
  const link = createForecaster({ mode: 'internet' })
  for (const sample of samples) link.observe(sample)
  return link.completionMs(bytes).point
}

async function sendAll({ short }: SuiteContext): Promise<readonly Transfer[]> {
  const [count, warmUpSeconds, seconds] = short ? [2, 3, 2] : [TRANSFERS, WARM_UP_SECONDS, SECONDS]
  const left = [...((await mobileTraces(count, warmUpSeconds + 3 * seconds)) ?? [])]
  if (left.length === 0) throw new Error(NO_TRACES)
  const done: Transfer[] = []
  const work = async (slot: number): Promise<void> => {
    for (let trace = left.shift(); trace; trace = left.shift()) done.push(await send(trace, slot, warmUpSeconds, seconds))
  }
  await Promise.all(Array.from({ length: AT_ONCE }, (_, slot) => work(slot)))
  return done
}

async function send(trace: Trace, slot: number, warmUpSeconds: number, seconds: number): Promise<Transfer> {
  const held: AsyncDisposable[] = []
  const hold: Hold = (one) => {
    held.push(one)
    return one
  }
  const ending = new AbortController()
  await using lab = await openWanLab({ ...LINK, network: `10.${90 + slot}` })
  const following = follow(lab, ratesLike(trace, BYTES_PER_SECOND), ending.signal)
  try {
    const end = await openLinkEnds(lab, hold, false)
    const filling = end.ask({ method: 'fill', argument: { to: 'b', class: 'bulk' } satisfies Partial<SendObject> })
    await sleep(warmUpSeconds * 1000)
    const samples = await end.ask<readonly LinkSample[]>({ method: 'samples' })
    await end.ask({ method: 'stop' })
    await filling
    const bytes = seconds * BYTES_PER_SECOND
    const tookMs = await end.ask<number>({ method: 'send', argument: { to: 'b', class: 'bulk', bytes } satisfies SendObject })
    return { bytes, samples, tookMs }
  } finally {
    ending.abort()
    await following
    for (const one of held.toReversed()) await one[Symbol.asyncDispose]()
  }
}
