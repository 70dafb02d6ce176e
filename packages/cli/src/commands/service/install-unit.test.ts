import { expect, test } from 'vitest'
import { isAdded } from './install-unit.ts'

test.each([
  { place: 'a voter', incoming: 'an', learners: '', expected: true },
  { place: 'a learner that will get a vote', incoming: 'abcd', learners: 'n', expected: false },
  { place: 'a learner beside five voters', incoming: 'abcde', learners: 'n', expected: true },
  { place: 'no member', incoming: 'abcde', learners: 'f', expected: false },
])('whether the service of $place is ready: $expected', ({ incoming, learners, expected }) => {
  const members = { incoming: incoming.split(''), learners: learners.split(''), outgoing: [], learnersNext: [], leavesItself: false }
  expect(isAdded({ id: 'n', leader: 'a', members })).toBe(expected)
})
