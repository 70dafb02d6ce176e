import { expect, test } from 'vitest'
import { idOf } from './manifest.js'
import { inOrder, placeAfter } from './order.js'
import type { Listed } from './origin.js'

const NOW_MS = Date.UTC(2030, 0, 1)
const HOUR_MS = 3_600_000

function takenAt(...hours: number[]): Listed[] {
  const taken: Listed[] = []
  for (const hour of hours) taken.push({ ...placeAfter(taken, NOW_MS + hour * HOUR_MS, undefined), cluster: 'lab' })
  return taken
}

test.each([[[0, 1, 2]], [[0, 9000, 1, 2, 3]], [[5, 6, -9000, -8999, 7]], [[0, 24, 1, 48, 2, 25, 49]]])(
  'backups at the hours %j have those times as names, and keep their order',
  (hours) => {
    const taken = takenAt(...hours)
    expect(taken.map(({ id }) => id)).toEqual(hours.map((hour) => idOf(NOW_MS + hour * HOUR_MS)))
    expect(inOrder(taken.toReversed())).toEqual(taken)
  },
)

test('clocks that differ a little need no order', () => {
  expect(placeAfter(takenAt(0), NOW_MS - 5000, undefined)).toEqual({ id: idOf(NOW_MS + 1) })
})

test.each([0, 1, 2, 3, 4])('backup %i keeps its place when its manifest cannot be read', (at) => {
  const taken = takenAt(0, 9000, 1, 2, 3).map((one, index) => (index === at ? { id: one.id } : one))
  const ids = inOrder(taken).map(({ id }) => id)
  // Nothing says that the first one after the correction is later than the wrong one.
  expect(at === 2 ? ids.slice(-2) : ids).toEqual(taken.slice(at === 2 ? -2 : 0).map(({ id }) => id))
})
