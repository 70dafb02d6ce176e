import { expect, test } from 'vitest'
import { seededIntegers } from './seeded-random.ts'
import { changedIds, entriesOf, SortedList } from './sorted-list.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)

test(`the kept list equals one that is sorted anew, and differs from the last one in just the marked ids (seed ${SEED})`, () => {
  const below = seededIntegers(SEED)
  const counts = new Map<string, number>()
  const make = (id: string) => Array.from({ length: counts.get(id) ?? 0 }, (_, at) => ({ id, at }))
  const list = new SortedList(make)
  let former = list.all()
  for (let round = 0; round < 500; round++) {
    const marked = new Set(Array.from({ length: below(6) }, () => String(below(40))))
    for (const id of marked) {
      counts.set(id, below(3))
      list.mark(id)
    }
    const next = list.all()
    expect(next).toEqual([...counts.keys()].sort().flatMap(make))
    expect(changedIds(former, next)).toEqual(marked.intersection(new Set([...former, ...next].map(({ id }) => id))))
    for (const id of marked) expect(entriesOf(next, id)).toEqual(make(id))
    former = next
  }
})

test('the marks of a list that nobody reads do not pile up', () => {
  let made = 0
  const list = new SortedList(() => (made++, []))
  for (let at = 0; at < 10_000; at++) list.mark(String(at))
  expect(10_000 - made).toBeLessThanOrEqual(1024)
})
