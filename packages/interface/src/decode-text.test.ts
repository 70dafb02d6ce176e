import { expect, test } from 'vitest'
import { decodeText } from './decode-text.ts'

const TEXT = 'Zürich;1 €;😀\n'.repeat(1000)
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
const utf32 = (text: string): Buffer => Buffer.from(Uint32Array.from(text, (character) => character.codePointAt(0) ?? 0).buffer)

test.each<[string, (text: string) => Buffer]>([
  ['UTF-8', (text) => Buffer.from(text)],
  ['UTF-16, little end first', utf16],
  ['UTF-16, big end first', (text) => utf16(text).swap16()],
  ['UTF-32, little end first', utf32],
  ['UTF-32, big end first', (text) => utf32(text).swap32()],
])('reads %s, with and without a byte order mark', (_, encode) => {
  expect([decodeText(encode(TEXT)), decodeText(encode(`\uFEFF${TEXT}`)), decodeText(encode('\uFEFF'))]).toEqual([TEXT, TEXT, ''])
})

test('reads Windows-1252, also where it differs from Latin-1, and behind the mark of UTF-8', () => {
  const bytes = Buffer.from('Z\xfcrich \x80 \x84c\x9cur\x93 \x96 \x9f', 'latin1')
  for (const mark of ['', '\uFEFF']) expect(decodeText(Buffer.concat([Buffer.from(mark), bytes]))).toBe('Zürich € „cœur“ – Ÿ')
})

test('marks a character that is cut off, and refuses what is no bytes', () => {
  expect(decodeText(utf16('\uFEFFab').subarray(0, -1))).toBe('a\uFFFD')
  expect(() => decodeText('text' as never)).toThrow(TypeError)
})
