// Work that the runtime must spare a class. The builds of tests may take a million steps without waiting.
import { expect, test } from 'vitest'
import { readValue, writeValue } from '../src/messages/values.ts'
import { buildText, Host } from './host.ts'

const module = await buildText(`export default class Shop {
  decode(label, text, count) {
    return new TextDecoder(label).decode(new TextEncoder().encode(text.repeat(count))) === text.repeat(count)
  }
}`)

test('a class that may decode other encodings still leaves UTF-8 to the engine', () => {
  expect(new Host(module).call('decode', 'UTF8', 'Grüße “😀”', 150_000)).toBe(true)
})

test('the toJSON of an instance without fields is asked once', () => {
  let count = 0
  class Counter {
    toJSON() {
      return count++
    }
  }
  expect(readValue(writeValue([new Counter(), new Counter(), new Counter()]))).toEqual([0, 1, 2])
})
