import { expect, test } from 'vitest'
import { settleEach, valuesOf } from './settle-each.js'

test('an item that hangs or fails holds up no other, and the outcomes keep their order', async () => {
  const items = Array.from({ length: 30 }, (_, at) => at)
  const last = Promise.withResolvers<void>()
  const results = await settleEach(items, async (item) => {
    if (item === 0) await last.promise
    if (item === 1) throw new Error('one')
    if (item === 29) last.resolve()
    return item
  })
  expect(() => valuesOf(results)).toThrow('one')
  expect(valuesOf(results.toSpliced(1, 1))).toEqual(items.toSpliced(1, 1))
})
