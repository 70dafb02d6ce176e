import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { afterPromises } from './after-promises.ts'

test('a task after the promises runs behind a long chain of them, and before the next turn', async () => {
  const order: string[] = []
  const turn = setImmediate().then(() => order.push('turn'))
  afterPromises(() => order.push('task'))
  for (let step = 0; step < 20; step += 1) await Promise.resolve()
  order.push('chain')
  await turn
  expect(order).toEqual(['chain', 'task', 'turn'])
})
