import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { explore, MISTAKES } from './model.ts'

test('no interleaving of hand-overs, take-overs, deaths and late writes gives two owners or loses an answer', () => {
  const { problem, returns, states } = explore({ attempts: 2, takeOvers: IS_WHOLE ? 2 : 0, answers: IS_WHOLE ? 2 : 1 })
  console.log(states, returns)
  expect(problem).toBeUndefined()
  expect(states).toBeGreaterThan(1000)
  expect(returns).toBeGreaterThan(0)
  expect(explore({ attempts: 1, takeOvers: 3, answers: 2 }).problem).toBeUndefined()
}, 600_000)

test.each(MISTAKES)('the model finds the mistake that %s', (mistake) => {
  const r = explore({ attempts: 2, takeOvers: 1, answers: 1, mistake })
  console.log(mistake, r.states, r.problem)
  expect(r.problem).toBeDefined()
})
