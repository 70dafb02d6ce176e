import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { decodeChanges, encodeChanges } from './changes.ts'
import { decodeDocuments, encodeDocuments } from './documents.ts'
import { MAX_DEPTH } from './value-columns.ts'

class Money {
  readonly #cents = 5
  toString(): string {
    return String(this.#cents)
  }
}

test.each([new Date(0), new Map([['a', 1]]), new Set([1]), new Money(), new Float32Array(1)].map((one) => [one.constructor.name, one]))(
  'a %s is refused, since its content would be lost',
  async (name, value) => {
    const deep = Array.from({ length: MAX_DEPTH + 1 }).reduce((inner) => [inner], value)
    await expect(encodeChanges([{ value } as never])).rejects.toThrow(`a ${name} would lose`)
    for (const document of [{ value }, deep])
      await expect(encodeDocuments([document as never], [undefined])).rejects.toThrow(`a ${name} would lose`)
  },
)

test('a document with bytes is refused by the encoder, and so is an array with a hole', async () => {
  await expect(encodeDocuments([{ value: Buffer.from('a') } as never], [undefined])).rejects.toThrow(TypeError)
  await expect(encodeChanges([Object.assign([], { 1: 'second' })])).rejects.toThrow(TypeError)
})

test('objects of another realm or without a prototype are plain', async () => {
  const values = [runInNewContext('({ a: [1] })'), Object.assign(Object.create(null), { a: [1] })]
  const none = [undefined, undefined]
  expect(await decodeChanges(await encodeChanges(values))).toEqual([{ a: [1] }, { a: [1] }])
  expect(await decodeDocuments(await encodeDocuments(values, none), none)).toEqual([{ a: [1] }, { a: [1] }])
})
