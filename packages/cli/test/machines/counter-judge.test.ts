import { expect, test } from 'vitest'
import { CounterJudge } from './counter-judge.ts'

test.each([
  ['a write that nobody heard of may count', 'x1 x2 y4', []],
  ['a write is lost', 'x1 x2 y2', ['an acknowledged write is missing: 2 was given twice']],
  ['the counter goes back', 'x1 x5 y3', ['an acknowledged write is missing: 3 came after 5']],
  ['the former copy is heard', 'x1 y2 x3', ['two copies answer: x did after y']],
])('the judge of a counter: %s', (_name, answers, faults) => {
  const judge = new CounterJudge()
  for (const answer of answers.split(' ')) judge.answer(judge.ask(), answer.slice(0, 1), Number(answer.slice(1)))
  expect(judge.faults).toEqual(faults)
})
