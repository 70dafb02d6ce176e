import { SeededRandom } from './seeded-random.js'

/**
 * Selects `count` values of a list that would take a test too long, in their order. The selection depends on `DWCP_SEED`, which `npm test`
 * derives from the commit. With `DWCP_WHOLE=1` all values are selected.
 *
 * @param name - The name of the list. Lists with different names get independent selections.
 */
export function shareOf<Value>(name: string, values: readonly Value[], count: number): readonly Value[] {
  if (process.env['DWCP_WHOLE'] === '1') return values
  const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1)).stream(name)
  const drawn = values.map((_, index) => ({ index, lot: random.unit() })).toSorted((left, right) => left.lot - right.lot)
  const kept = new Set(drawn.slice(0, count).map(({ index }) => index))
  return values.filter((_, index) => kept.has(index))
}

/** Tests that take more than half a minute together. Each run takes one of them, and a whole run all. */
const TURNS = ['sanitizers', 'endurance', 'repeated training'] as const

/** Whether it is this run's turn to do a long test. */
export const isTurnOf = (long: (typeof TURNS)[number]): boolean => shareOf('turns', TURNS, 1).includes(long)
