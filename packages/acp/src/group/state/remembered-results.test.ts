import { expect, test } from 'vitest'
import { RememberedResults } from './remembered-results.ts'

const idOf = (index: number): string => (index % 7 === 0 ? `名前😀/${index}` : `client/${index}`)
const resultOf = (index: number): Uint8Array => new Uint8Array(index % 40).fill(index)

test('the last 65,536 results are found, and no earlier or unknown one', () => {
  const results = new RememberedResults()
  for (let index = 1; index <= 200_000; index += 1) results.add(idOf(index), index, resultOf(index))
  expect(results.forgottenIndex).toBe(200_000 - 65_536)
  const isRight = (index: number): boolean => {
    const found = results.get(idOf(index))
    return index <= results.forgottenIndex || index > 200_000 ? !found : !!found && Buffer.compare(found, resultOf(index)) === 0
  }
  expect(Array.from({ length: 210_000 }, (_, index) => index).filter((index) => !isRight(index))).toEqual([])
})

test('results are forgotten when they have more than 64 MiB', () => {
  const results = new RememberedResults()
  for (let index = 1; index <= 4; index += 1) results.add(idOf(index), index, new Uint8Array(16 << 20))
  expect(results.forgottenIndex).toBe(0)
  results.add(idOf(5), 5, Uint8Array.of(1))
  expect([...results.entries()].map(([, { index }]) => index)).toEqual([2, 3, 4, 5])
  expect(results.get(idOf(1))).toBeUndefined()
})

test('the entries are those at the time of the call, and neither a machine nor a caller can change a result', () => {
  const results = new RememberedResults()
  const given = Uint8Array.of(1, 2)
  results.add('first', 3, given)
  const entries = results.entries()
  given.fill(0)
  results.get('first')?.fill(0)
  for (let index = 4; index < 70_000; index += 1) results.add(idOf(index), index, resultOf(index))
  expect([...entries]).toEqual([['first', { index: 3, result: Uint8Array.of(1, 2) }]])
})
