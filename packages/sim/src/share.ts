import { SeededRandom } from './seeded-random.js'

/** Whether the tests run in their long form, as under `npm run test:long`. */
export const IS_WHOLE: boolean = process.env['DWCP_WHOLE'] === '1'

/**
 * Selects `count` values of a list that would take a test too long, in their order. Each run gets the same ones, so that each commit is
 * judged alike. With `DWCP_WHOLE=1` all values are selected.
 *
 * @param name - The name of the list. Lists with different names get independent selections.
 */
export function shareOf<Value>(name: string, values: readonly Value[], count: number): readonly Value[] {
  if (process.env['DWCP_WHOLE'] === '1') return values
  const random = new SeededRandom(1).stream(name)
  const drawn = values.map((_, index) => ({ index, lot: random.unit() })).toSorted((left, right) => left.lot - right.lot)
  const kept = new Set(drawn.slice(0, count).map(({ index }) => index))
  return values.filter((_, index) => kept.has(index))
}
