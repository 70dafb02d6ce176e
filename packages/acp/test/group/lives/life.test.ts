import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { live } from './life.ts'

const SEEDS = Number(process.env['DWCP_LIFE_SEEDS'] ?? (IS_WHOLE ? 15 : 8))
const FROM = Number(process.env['DWCP_SEED'] ?? 1)

test('members that end and come back while their disks are busy have all that was answered', { timeout: 600_000 }, async () => {
  const sum = { answered: 0, restarts: 0, epochs: 0 }
  for (let seed = FROM; seed < FROM + SEEDS; seed += 1) {
    const { answered, epochs, restarts } = await live(seed)
    sum.answered += answered
    sum.restarts += restarts
    sum.epochs += epochs
  }
  // Otherwise nothing was tested.
  expect(sum.answered / SEEDS).toBeGreaterThan(20)
  expect(sum.restarts / SEEDS).toBeGreaterThan(5)
  expect(sum.epochs).toBeGreaterThan(SEEDS)
})
