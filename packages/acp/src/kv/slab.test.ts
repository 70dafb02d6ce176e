import { expect, test } from 'vitest'
import { apart, Slab } from './slab.js'

const bytesOf = (length: number, first: number): Uint8Array => Uint8Array.from({ length }, (_, at) => first + at)

test('copies stay as they are, whatever is copied after them and whatever becomes of what they are of', () => {
  const slab = new Slab()
  const lengths = [0, 1, 64, 65, 300, 4096, 4097, 65_536, 70_000]
  const copies = Array.from({ length: 90 }, (_, turn) => {
    const original = Buffer.from(bytesOf(lengths[turn % lengths.length] ?? 0, turn))
    const copy = slab.copy(original)
    original.fill(0)
    return copy
  })
  for (const [turn, copy] of copies.entries())
    expect(Buffer.compare(copy, bytesOf(lengths[turn % lengths.length] ?? 0, turn)), `${turn}`).toBe(0)
})

test('small copies share memory, until one is taken apart', () => {
  const slab = new Slab()
  const one = slab.copy(bytesOf(300, 1))
  const other = slab.copy(bytesOf(300, 2))
  expect(one.buffer).toBe(other.buffer)
  expect(apart(one)).toEqual(one)
  expect(apart(one).buffer.byteLength).toBe(300)
})
