import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ByteReader } from './byte-reader.ts'
import { ByteWriter } from './byte-writer.ts'

const readerOf = (bytes: Uint8Array): ByteReader => new ByteReader(bytes, (reason, offset) => new Error(`${reason} at ${offset}`))

test('whatever is written is read back, wherever the memory had to grow', async () => {
  const field = fc.oneof(
    fc.record({ kind: fc.constant('u8' as const), value: fc.nat(255) }),
    fc.record({ kind: fc.constant('u16' as const), value: fc.nat(65_535) }),
    fc.record({ kind: fc.constant('u32' as const), value: fc.nat(2 ** 32 - 1) }),
    fc.record({ kind: fc.constant('u64' as const), value: fc.maxSafeNat() }),
    fc.record({ kind: fc.constant('varint' as const), value: fc.maxSafeNat() }),
    fc.record({ kind: fc.constant('zigzag' as const), value: fc.integer() }),
    fc.record({ kind: fc.constant('float64' as const), value: fc.double({ noNaN: true }) }),
  )
  const text = fc.record({
    kind: fc.constantFrom('text' as const, 'text16' as const),
    value: fc.string({ unit: 'grapheme', maxLength: 400 }),
  })
  await fc.assert(
    fc.property(fc.array(fc.oneof(field, text), { maxLength: 100 }), (fields) => {
      const to = new ByteWriter()
      for (const one of fields) {
        if (typeof one.value === 'string') to[one.kind === 'text' ? 'text' : 'text16'](one.value)
        else if (one.kind !== 'text' && one.kind !== 'text16') to[one.kind](one.value)
      }
      const from = readerOf(to.finish())
      const read = fields.map(({ kind }) => {
        if (kind === 'text') return from.utf8(from.varint())
        return from[kind]()
      })
      expect(read).toEqual(fields.map(({ value }) => value))
      from.end()
    }),
  )
})

test('reads a list back, and refuses one whose count is past its bytes', () => {
  const to = new ByteWriter()
  const from = readerOf(to.list([0xab01, 0x02cd], (item) => to.u16(item)).finish())
  expect(from.list(() => from.hex(2))).toEqual(['ab01', '02cd'])
  const short = readerOf(
    new ByteWriter()
      .varint(2 ** 50)
      .u8(1)
      .finish(),
  )
  expect(() => short.list(() => short.u8())).toThrow('too soon')
})

test('reads from an offset to an end, and not beyond', () => {
  const bytes = Uint8Array.of(1, 2, 3, 4)
  const reader = new ByteReader(bytes, (reason) => new Error(reason), 1, 3)
  expect(reader.take(2)).toEqual(Uint8Array.of(2, 3))
  expect(() => reader.u8()).toThrow('the bytes end 1 too soon')
})

test('refuses numbers past 2^53 - 1, missing and left-over bytes, and text that is not UTF-8', () => {
  const ones = new Uint8Array(10).fill(0xff)
  expect(() => readerOf(ones).varint()).toThrow('2^53')
  expect(() => readerOf(ones.with(7, 0x7f)).varint()).toThrow('2^53')
  expect(() => readerOf(ones.subarray(0, 7)).varint()).toThrow('1 too soon')
  expect(() => readerOf(ones).u64()).toThrow('2^53')
  expect(() => readerOf(ones).flag()).toThrow('neither yes nor no')
  expect(() => readerOf(ones).utf8(1)).toThrow('not UTF-8')
  expect(() => readerOf(ones).take(11)).toThrow('1 too soon at 0')
  expect(() => readerOf(ones).end()).toThrow('10 bytes are left over')
  expect(readerOf(new TextEncoder().encode('\uFFFD')).utf8(3)).toBe('\uFFFD')
})

test('a result keeps its bytes when the next writer reuses the memory', () => {
  const first = new ByteWriter().raw(Uint8Array.of(1, 2, 3)).finish()
  new ByteWriter().raw(Uint8Array.of(9, 9, 9)).finish()
  expect(first).toEqual(Uint8Array.of(1, 2, 3))
})

test('pooled results of any length keep their bytes while others are written', () => {
  const wanted = [0, 1, 100, 5000, 100, 70_000].map((length, at) => new Uint8Array(length).fill(at))
  expect(wanted.map((bytes) => new ByteWriter().raw(bytes).finishPooled())).toEqual(wanted)
})
