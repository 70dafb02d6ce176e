import { TRAFFIC_CLASSES, type TrafficClass } from '@dwcp/interface/internal'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { allocateRates, type RateDemand } from './allocator.ts'

const rate = fc.oneof(fc.constant(0), fc.double({ min: 1, max: 1e9, noNaN: true }))
const want = (name: TrafficClass): fc.Arbitrary<RateDemand> =>
  fc
    .record({
      most: fc.oneof(rate, fc.constant(Number.POSITIVE_INFINITY)),
      floor: fc.oneof(fc.constant(0), rate),
      needed: fc.oneof(fc.constant(0), rate),
      deadlineMs: fc.integer({ min: 0, max: 10_000 }),
      weight: fc.integer({ min: 1, max: 64 }),
    })
    .map((numbers) => ({ class: name, ...numbers }))
const wants = fc
  .tuple(fc.subarray([...TRAFFIC_CLASSES], { minLength: 1 }), fc.tuple(...TRAFFIC_CLASSES.map(want)))
  .map(([names, all]) => all.filter((one) => names.includes(one.class)))

const sumOf = (rates: Iterable<number>): number => [...rates].reduce((sum, one) => sum + one, 0)
const check = (property: (capacity: number, wants: readonly RateDemand[]) => void) =>
  fc.assert(fc.property(rate, wants, property), { numRuns: 2000 })

describe('what is shared out', () => {
  test('is no more than there is, nor than anybody can use', async () => {
    await check((capacity, all) => {
      const rates = allocateRates(capacity, all)
      expect(sumOf(rates.values())).toBeLessThanOrEqual(capacity * (1 + 1e-9))
      for (const { class: name, most } of all) expect(rates.get(name)).toBeLessThanOrEqual(most * (1 + 1e-9))
      for (const one of rates.values()) expect(one).toBeGreaterThanOrEqual(0)
    })
  })

  test('leaves nothing while somebody could use it: who is to get more takes it from another one', async () => {
    await check((capacity, all) => {
      const asked = sumOf(all.map(({ most }) => most))
      expect(sumOf(allocateRates(capacity, all).values())).toBeGreaterThanOrEqual(Math.min(capacity, asked) * (1 - 1e-9))
    })
  })

  test('gives nobody less where there is more', async () => {
    await check((capacity, all) => {
      const less = allocateRates(capacity, all)
      const more = allocateRates(capacity * 1.5, all)
      for (const [name, one] of less) expect(more.get(name)).toBeGreaterThanOrEqual(one - 1e-9 * capacity)
    })
  })

  test('keeps floors in order of urgency, then deadlines, the earliest first', async () => {
    await check((capacity, all) => {
      const rates = allocateRates(capacity, all)
      const floors = all.map(({ floor, most }) => Math.min(floor, most))
      // The fair share of consensus comes before all floors.
      if (all.some((one) => one.class === 'consensus')) return
      const [urgent] = all
      if (urgent) expect(rates.get(urgent.class)).toBeGreaterThanOrEqual(Math.min(capacity, floors[0] ?? 0) * (1 - 1e-9))
      if (sumOf(floors) > capacity) return
      for (const [at, { class: name }] of all.entries()) expect(rates.get(name)).toBeGreaterThanOrEqual((floors[at] ?? 0) * (1 - 1e-9))
      const [first] = all.filter(({ needed }) => needed > 0).toSorted((one, other) => one.deadlineMs - other.deadlineMs)
      if (!first) return
      const left = capacity - sumOf(floors) + Math.min(first.floor, first.most)
      expect(rates.get(first.class)).toBeGreaterThanOrEqual(Math.min(left, first.needed, first.most) * (1 - 1e-9))
    })
  })

  test('never starves consensus', async () => {
    await check((capacity, all) => {
      const consensus = all.find((one) => one.class === 'consensus')
      if (!consensus) return
      const fair = (capacity * consensus.weight) / sumOf(all.map(({ weight }) => weight))
      expect(allocateRates(capacity, all).get('consensus')).toBeGreaterThanOrEqual(Math.min(fair, consensus.most) * (1 - 1e-9))
    })
  })

  test('is even by weight where nothing was promised', () => {
    const plain = { floor: 0, needed: 0, deadlineMs: Number.POSITIVE_INFINITY, most: Number.POSITIVE_INFINITY }
    const rates = allocateRates(100, [
      { ...plain, class: 'migration', weight: 3 },
      { ...plain, class: 'bulk', weight: 1 },
      { ...plain, class: 'sync', weight: 1, most: 10 },
    ])
    expect(Object.fromEntries(rates)).toEqual({ migration: 67.5, sync: 10, bulk: 22.5 })
  })
})
