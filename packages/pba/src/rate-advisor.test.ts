import type { Clock, LinkId, LinkSample } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { createAllocator } from './allocator.ts'
import { createForecaster } from './forecaster.ts'
import { createRateAdvisor, type PredictiveAdvisor } from './rate-advisor.ts'

const MB = 1e6
const sample = (link: LinkId, second: number): LinkSample => ({
  link,
  timeMs: second * 1000,
  deliveredBytesPerSecond: 100 * MB,
  rttMs: 5,
  minRttMs: 5,
  lossRatio: 0,
  limitedBy: 'network',
})

/** Makes an advisor that knows a link of 100 MB/s, and a clock that only `at` advances. */
function advised(): { readonly advisor: PredictiveAdvisor; readonly at: (ms: number) => void } {
  let nowMs = 0
  const clock: Clock = { monotonicMs: () => nowMs, nowMs: () => nowMs, after: () => ({ [Symbol.dispose]: () => undefined }) }
  const advisor = createRateAdvisor({ clock })
  for (let second = 0; second < 20; second += 1) advisor.observe(sample('b', second))
  return { advisor, at: (ms) => (nowMs = ms) }
}

test('what a class will get is its share of the link, as long as the others have something to send', () => {
  const { advisor, at } = advised()
  const share = (): number => advisor.forecast('b', { horizonMs: 1000, class: 'migration' }).shareBytesPerSecond.p50 / MB
  expect(share()).toBeCloseTo(100, 0)
  advisor.demand('b', { class: 'sync', backlogBytes: 1000 * MB })
  expect(share()).toBeCloseTo((100 * 32) / 48, 0)
  at(2600)
  expect(share()).toBeCloseTo(100, 0)
})

test('who has a deadline is promised what it needs, after consensus, and that is told at once', () => {
  const { advisor, at } = advised()
  const heard: LinkId[] = []
  advisor.onRates((link) => heard.push(link))
  const floors = (): readonly string[] => [...advisor.floors('b').keys()]
  advisor.demand('b', { class: 'bulk', backlogBytes: 1000 * MB })
  expect(floors()).toEqual([])
  advisor.demand('b', { class: 'migration', backlogBytes: 9 * MB, deadlineMs: 100 })
  expect(heard).toEqual(['b'])
  expect(floors()).toEqual(['consensus', 'migration'])
  expect(advisor.floors('b').get('migration')).toBeGreaterThan(90 * MB)
  expect((advisor.floors('b').get('consensus') ?? 0) / MB).toBeCloseTo((100 * 64) / 121, 0)
  expect(advisor.rates('b').size).toBe(0)
  at(101)
  expect(floors()).toEqual([])
  advisor.demand('b', { class: 'migration', backlogBytes: 9 * MB, deadlineMs: 201 })
  const alone = advisor.floors('b').get('migration') ?? 0
  advisor.demand('b', { class: 'migration', backlogBytes: 1 * MB, deadlineMs: 150 })
  expect(advisor.floors('b').get('migration')).toBeGreaterThan(alone)
  expect(advisor.forecast('b', { horizonMs: 1000, class: 'migration' }).shareBytesPerSecond.p50 / MB).toBeCloseTo(100, 0)
  // Neither the transport's regular reports nor the end of another deadline may end this deadline.
  advisor.demand('b', { class: 'migration', backlogBytes: 0 })
  advisor.demand('b', { class: 'migration', backlogBytes: 0, deadlineMs: 150 })
  expect(floors()).toContain('migration')
  advisor.demand('b', { class: 'migration', backlogBytes: 0, deadlineMs: 201 })
  expect(heard).toHaveLength(5)
  expect(floors()).toEqual([])
  advisor.demand('new', { class: 'migration', backlogBytes: 10 * MB, deadlineMs: 1000 })
  expect(advisor.floors('new').size).toBe(0)
  expect(advisor.forecast('new', { horizonMs: 1000 })).toMatchObject({ link: 'new', source: 'prior' })
})

test('of peers that come under ever new names, only the latest are known', () => {
  const { advisor } = advised()
  const isKnown = (link: LinkId): boolean => advisor.forecast(link, { horizonMs: 1000 }).source !== 'prior'
  expect(isKnown('b')).toBe(true)
  // These samples say nothing of the rate, which spares each of them a run of the network.
  for (let client = 0; client < 16_384; client += 1) advisor.observe({ ...sample(`client ${client}`, 0), limitedBy: 'sender' })
  expect(isKnown('b')).toBe(false)
  expect(isKnown('client 16383')).toBe(true)
})

test('an allocator shares what its link is forecast to carry', () => {
  const link = createForecaster()
  for (let second = 0; second < 20; second += 1) link.observe(sample('b', second))
  const allocator = createAllocator({ link, classes: { sync: { floorBytesPerSecond: 50 * MB } } })
  const rates = allocator.allocate([
    { class: 'migration', backlogBytes: 1000 * MB },
    { class: 'sync', backlogBytes: 1000 * MB },
    { class: 'consensus', backlogBytes: 1 * MB },
  ])
  expect((rates.get('sync') ?? 0) / MB).toBeCloseTo(50, 0)
  expect((rates.get('consensus') ?? 0) / MB).toBeCloseTo(1, 1)
  expect((rates.get('migration') ?? 0) / MB).toBeCloseTo(49, 0)
  expect(() => createAllocator({ link, classes: { bulk: { weight: 0 } } })).toThrow(RangeError)
})
