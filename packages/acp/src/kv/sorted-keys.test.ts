import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { SortedKeys } from './sorted-keys.js'

test('has the keys that a sorted set has, over many blocks', async () => {
  const changes = fc.array(
    fc.record({ from: fc.nat(4000), count: fc.nat(1500), step: fc.integer({ min: 1, max: 3 }), isDeleted: fc.boolean() }),
    { maxLength: 12 },
  )
  await fc.assert(
    fc.property(changes, fc.nat(4000), fc.nat(4000), (all, from, to) => {
      const keys = new SortedKeys()
      const expected = new Set<string>()
      for (const { from: first, count, step, isDeleted } of all) {
        for (let at = 0; at < count; at += 1) {
          const key = `${first + at * step}`
          if (isDeleted) keys.delete(key)
          else keys.add(key)
          if (isDeleted) expected.delete(key)
          else expected.add(key)
        }
      }
      const sorted = [...expected].sort()
      expect([...keys.within({ from: '', to: undefined })]).toEqual(sorted)
      expect([...keys.within({ from: `${from}`, to: `${to}` })]).toEqual(sorted.filter((key) => key >= `${from}` && key < `${to}`))
    }),
    { numRuns: 60 },
  )
})
