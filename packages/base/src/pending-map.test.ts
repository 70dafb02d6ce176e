import { expect, test } from 'vitest'
import { PendingMap } from './pending-map.ts'

test('keeps its entries and their order while it moves to new maps', () => {
  const pending = new PendingMap<number, string>()
  const plain = new Map<number, string>()
  for (let key = 0; key < 10_000; key++) {
    for (const map of [pending, plain]) map.set(key, `value ${key}`)
    if (key % 7 > 0) expect(pending.delete(key - 100)).toBe(plain.delete(key - 100))
  }
  expect([[...pending], [...pending.values()], pending.size]).toEqual([[...plain], [...plain.values()], plain.size])
  expect([pending.get(9_999), pending.has(9_999), pending.has(1)]).toEqual(['value 9999', true, false])
})
