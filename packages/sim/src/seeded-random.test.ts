import { expect, test } from 'vitest'
import { SeededRandom } from './seeded-random.ts'

const draw = (random: SeededRandom, count: number): number[] => Array.from({ length: count }, () => random.uint32())

test('draws the same from the same seed, in every version', () => {
  expect(draw(new SeededRandom(1), 3)).toEqual([3820265097, 3878146265, 261769252])
})

test('a stream depends on the seed and its name, not on what was drawn before or beside it', () => {
  const root = new SeededRandom(7)
  const before = draw(root.stream('a').stream('b'), 4)
  draw(root, 100)
  expect(draw(root.stream('a').stream('b'), 4)).toEqual(before)
  const streams = ['', 'a', 'b', 'aa', 'ab', 'ba', 'node 1', 'node 2'].map((name) => draw(root.stream(name), 2).join())
  expect(new Set([...streams, draw(new SeededRandom(7), 2).join()]).size).toBe(9)
})

test('neighbouring seeds, and seeds that differ only above 32 bits, have nothing in common', () => {
  const firsts = [0, 1, 2, 2 ** 32, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER].map((seed) => new SeededRandom(seed).uint32())
  expect(new Set(firsts).size).toBe(6)
  let equalBits = 0
  for (let seed = 0; seed < 1_000; seed++) {
    const one = new SeededRandom(seed).uint32()
    const other = new SeededRandom(seed + 1).uint32()
    for (let bit = 0; bit < 32; bit++) equalBits += ((one >>> bit) & 1) === ((other >>> bit) & 1) ? 1 : 0
  }
  expect(equalBits / 32_000).toBeCloseTo(0.5, 1)
})

test('spreads evenly, and decides nothing by chance where the ratio is 0 or 1', () => {
  const random = new SeededRandom(3)
  const counts = [0, 0, 0, 0, 0]
  for (let i = 0; i < 10_000; i++) {
    const drawn = random.below(5)
    counts[drawn] = (counts[drawn] ?? 0) + 1
  }
  for (const count of counts) expect(Math.abs(count - 2_000)).toBeLessThan(200)
  expect([random.chance(0), random.chance(1), random.pick([])]).toEqual([false, true, undefined])
})

test.each([-1, 0.5, Number.NaN, 2 ** 53])('refuses %d as a seed', (seed) => {
  expect(() => new SeededRandom(seed)).toThrow(RangeError)
})
