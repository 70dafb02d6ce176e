import { expect, test } from 'vitest'
import { digestOf, type FlagOrder, flagsSetBy, mergeOrders } from './flag-orders.ts'

const kill: FlagOrder = { serial: 5, node: 'a', flags: { forceV1Mode: true } }

test('the kill switch wins a tie, in whichever sequence the orders come', () => {
  const restore: FlagOrder = { serial: 5, node: 'b', flags: { forceV1Mode: null } }
  const one = mergeOrders([kill], [restore])
  const other = mergeOrders([restore], [kill])
  expect([flagsSetBy(one), digestOf(one)]).toEqual([{ forceV1Mode: true }, digestOf(other)])
  expect(flagsSetBy(mergeOrders(one, [{ ...restore, serial: 6 }]))).toEqual({})
})

test('any number of later orders for other flags neither undo the kill switch nor make the list grow', () => {
  const steps = Array.from({ length: 100 }, (_, at) => ({ serial: 10 + at, node: 'b', flags: { v3RolloutPercentage: at } }))
  const merged = mergeOrders([kill], steps)
  expect(flagsSetBy(merged)).toEqual({ forceV1Mode: true, v3RolloutPercentage: 99 })
  expect(merged).toHaveLength(33)
  expect(mergeOrders(merged, steps)).toEqual(merged)
})
