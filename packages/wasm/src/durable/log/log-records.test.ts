import { expect, test } from 'vitest'
import { endsOf } from './log-records.ts'

test.each([
  ['3', [10]],
  ['33', [11]],
  ['34', [10, 11]],
  ['3334', [12, 13]],
  ['3455555577777779', [10, 11, 17, 24, 25]],
])('a checkpoint and records of the terms %s end at %j', (terms, indexes) => {
  const log = Array.from(terms, (term, at) => ({ index: 10 + at, term: Number(term) }))
  expect(endsOf({ index: 10, term: 3 }, log.slice(1))).toEqual(indexes.map((index) => log[index - 10]))
})
