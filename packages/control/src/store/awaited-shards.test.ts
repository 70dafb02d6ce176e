import { expect, test } from 'vitest'
import { withAwaitedShards } from './awaited-shards.ts'
import type { HandOverRecord } from './hand-over-record.ts'

/** The shards that the loop must not start, given the stored records. */
function awaited(stored: Readonly<Record<string, Partial<HandOverRecord>>>, isDeleted = false): readonly string[] {
  const records = new Map(Object.entries(stored).map(([name, record]) => [name, { accepted: [], ...record }]))
  const spec = { kind: 'workload', name: 'cart', program: 'sha256:0', shards: 3 } as const
  return [...withAwaitedShards(records, () => [{ spec, revision: 1, isDeleted }])].flatMap(([name, { isAwaited }]) =>
    isAwaited ? name : [],
  )
}

const attempt = { id: '1', cluster: 'lab', life: 'l', identity: 'i' }

test('shards are awaited from the first arrival on, until the spec is deleted', () => {
  const guest = { guestOf: 'lab', identity: 'i' }
  for (const record of [{ open: { ...attempt, step: 'arriving' } }, { open: { ...attempt, step: 'spare' } }, guest] as const)
    expect(awaited({ 'cart~1': record })).toEqual(['cart', 'cart~2'])
  expect(awaited({ 'cart~1': guest, 'cart~2': guest })).toEqual(['cart'])
  expect(awaited({ 'cart~1': guest }, true)).toEqual([])
})

test('no shard is awaited in the cluster that the program is leaving or coming home to', () => {
  expect(awaited({ 'cart~1': { open: { ...attempt, step: 'offered' } } })).toEqual([])
  expect(awaited({ 'cart~1': { awayAt: 'lab', identity: 'i', open: { ...attempt, step: 'arriving' } } })).toEqual([])
})

test('the record that 3.0.0 has kept of an earlier guest neither holds shards back nor lets one start', () => {
  expect(awaited({ cart: { guestOf: 'rome' } })).toEqual([])
  const back = { identity: 'i' }
  expect(awaited({ cart: { ...back, guestOf: 'rome' }, 'cart~1': back, 'cart~2': back })).toEqual([])
  expect(awaited({ cart: { guestOf: 'rome' }, 'cart~1': { guestOf: 'lab', identity: 'i' } })).toEqual(['cart', 'cart~2'])
})
