import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Bounds, explore, MISTAKES } from './model.ts'

const ONE_WAY: Bounds = IS_WHOLE ? { attempts: 1, takeOvers: 4, answers: 2 } : { attempts: 1, takeOvers: 1, answers: 1 }
const AND_BACK: Bounds = IS_WHOLE ? { attempts: 2, takeOvers: 1, answers: 1 } : { attempts: 2, takeOvers: 0, answers: 0 }

test.each([ONE_WAY, AND_BACK])(
  'no interleaving of %o with deaths and late writes gives two owners, loses an answer or stays paused',
  (bounds) => {
    const { problem, returns, states } = explore(bounds)
    expect(problem).toBeUndefined()
    expect(states).toBeGreaterThan(1000)
    expect(returns > 0).toBe(bounds.attempts > 1)
    if (IS_WHOLE) console.log(`${states} states`)
  },
  600_000,
)

test.each(MISTAKES)('the model finds the mistake that %s', (mistake) => {
  const needsTwo = mistake.includes('second')
  expect(explore({ attempts: needsTwo ? 2 : 1, takeOvers: needsTwo ? 0 : 1, answers: 1, mistake }).problem).toBeDefined()
})
