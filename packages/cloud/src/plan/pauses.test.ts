import { expect, test } from 'vitest'
import { nextBackoff, pauseOf } from './pauses.js'

const HOUR_MS = 3_600_000

test('a pause that has begun by a clock which was ahead is over', () => {
  const machine = { type: 'small' } as Parameters<typeof pauseOf>[1]
  const backoff = nextBackoff(undefined, { hasCome: false, order: { machine, sinceMs: 24 * HOUR_MS } as never, revision: 1 }, 24 * HOUR_MS)
  expect([24, 0].map((hour) => pauseOf(backoff, machine, hour * HOUR_MS).failures)).toEqual([1, 0])
})
