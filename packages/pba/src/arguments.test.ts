import { systemClock } from '@dwcp/interface'
import { mishandled, type ValidCall } from '@dwcp/sim'
import { expect, test } from 'vitest'
import * as pba from './index.js'

const SAMPLE = { link: 'b', timeMs: 0, deliveredBytesPerSecond: 1e6, rttMs: 1, minRttMs: 1, lossRatio: 0, limitedBy: 'network' } as const
const classes = { sync: { weight: 2, floorBytesPerSecond: 1, capBytesPerSecond: 1e9 } }
const demand = { class: 'sync', backlogBytes: 1e6, deadlineMs: 1e9 } as const

test('each export refuses wrong types at once, and refuses or bears extreme numbers', async () => {
  const link = pba.createForecaster()
  const advisor = pba.createRateAdvisor()
  for (const observer of [link, advisor]) observer.observe(SAMPLE)
  const observation = { bytesPerSecond: 1e6, seconds: 1, rttMs: 5, cwndBytes: 1e4, lossRatio: 0 }
  const trace = { name: 'a', observations: Array.from({ length: 8 }, () => observation) }
  const exported: Record<keyof typeof pba, ValidCall> = {
    createAllocator: [
      (options: pba.AllocatorOptions) => pba.createAllocator(options).allocate([demand]),
      { link, classes, clock: systemClock },
    ],
    createForecaster: [pba.createForecaster, { mode: 'internet', link: 'b', neighbour: link }],
    createRateAdvisor: [pba.createRateAdvisor, { mode: () => 'hybrid', classes, clock: systemClock }],
    meanScores: [pba.meanScores, [{}]],
    parseTraces: [pba.parseTraces, 'trace,time_s,mbps\na,1,1'],
    replayTrace: [pba.replayTrace, trace, { horizons: [1], mode: 'internet' }],
  }
  const methods: Record<string, ValidCall> = {
    allocate: [(demands: pba.Demand[]) => pba.createAllocator({ link }).allocate(demands), [demand, { class: 'bulk', backlogBytes: 1 }]],
    setMode: [(mode: never) => link.setMode(mode), 'hybrid'],
    forecast: [(options: never) => link.forecast(options), { horizonMs: 1000 }],
    completionMs: [(bytes: number) => link.completionMs(bytes), 1e6],
    'advisor.onRates': [(hear: never) => advisor.onRates(hear), () => undefined],
    'advisor.forecast': [(id: string, options: never) => advisor.forecast(id, options), 'b', { horizonMs: 1000, class: 'sync' }],
    'advisor.demand': [(id: string, name: never) => advisor.demand(id, { ...demand, class: name }), 'b', 'sync'],
    'advisor.floors': [(id: string) => advisor.floors(id), 'b'],
  }
  expect(await mishandled({ ...exported, ...methods })).toEqual([])
})

test('a sample with a wrong number is ignored', () => {
  const link = pba.createForecaster()
  for (const wrong of ['1', Number.NaN, -1, Infinity]) link.observe({ ...SAMPLE, deliveredBytesPerSecond: wrong as number })
  expect(link.forecast({ horizonMs: 1000 }).source).toBe('prior')
})

test('a demand with a wrong number is ignored', () => {
  const advisor = pba.createRateAdvisor()
  advisor.observe(SAMPLE)
  for (const wrong of [Number.NaN, -1]) advisor.demand(SAMPLE.link, { ...demand, backlogBytes: wrong })
  for (const wrong of [Number.NaN, Infinity]) advisor.demand(SAMPLE.link, { ...demand, deadlineMs: wrong })
  expect(advisor.floors(SAMPLE.link).size).toBe(0)
})

test('a forecast without a horizon is for one second', () => {
  expect(pba.createForecaster().forecast({} as never).horizonMs).toBe(1000)
})
