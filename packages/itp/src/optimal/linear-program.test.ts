import { seededRandom } from '@dwcp/base'
import { expect, test } from 'vitest'
import { LinearProgram } from './linear-program.js'

const ITEMS = 30
const ROOM = 1000

/** Returns the largest worth that fits, by dynamic programming (Bellman 1957). */
function mostOf(items: readonly { readonly size: number; readonly worth: number }[]): number {
  const best = new Float64Array(ROOM + 1)
  for (const { size, worth } of items)
    for (let room = ROOM; room >= size; room -= 1) best[room] = Math.max(best[room] ?? 0, (best[room - size] ?? 0) + worth)
  return best[ROOM] ?? 0
}

test('what is called proven is the optimum, and not only near it', async () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = seededRandom(seed)
    const items = Array.from({ length: ITEMS }, () => {
      const size = 20 + Math.floor(80 * random())
      return { size, worth: size + Math.floor(100 * random()) / 1000 }
    })
    const program = new LinearProgram()
    program.atMost(
      ROOM,
      items.map(({ size, worth }) => ({ variable: program.variable(worth, 1, true), factor: size })),
    )
    const { isProven, worth } = await program.solve(20_000)
    expect(isProven).toBe(true)
    expect(worth).toBeCloseTo(mostOf(items), 4)
  }
})
