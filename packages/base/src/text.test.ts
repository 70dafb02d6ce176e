import { describe, expect, test } from 'vitest'
import { decodeFile } from './text.ts'

const TEXT = 'Zürich;1 €;😀;\uFFFD\n'.repeat(1000)
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
const utf32 = (text: string): Buffer => Buffer.from(Uint32Array.from(text, (character) => character.codePointAt(0) ?? 0).buffer)
const decode = (bytes: Uint8Array): Promise<string> => decodeFile(bytes, 'a.csv')
const REFUSAL = /^a\.csv .*: save it as UTF-8$/

test.each([TEXT, ''])('reads UTF-8 with and without a byte order mark', async (text) => {
  expect([await decode(Buffer.from(text)), await decode(Buffer.from(`\uFEFF${text}`))]).toEqual([text, text])
})

describe.each<[string, (text: string) => Buffer]>([
  ['UTF-16LE', utf16],
  ['UTF-16BE', (text) => utf16(text).swap16()],
  ['UTF-32LE', utf32],
  ['UTF-32BE', (text) => utf32(text).swap32()],
])('%s', (_, encode) => {
  test('is read behind a byte order mark, whichever character comes first', async () => {
    const firsts = Array.from({ length: 0x120 }, (_value, at) => String.fromCodePoint(at + 1))
    for (const text of [TEXT, '', '東京', '一', '😀', ...firsts]) expect(await decode(encode(`\uFEFF${text}`))).toBe(text)
  })

  test('is refused without the mark, and if its last character is cut off', async () => {
    for (const text of [TEXT, 'élan', 'a;b\n']) await expect(decode(encode(text))).rejects.toThrow(REFUSAL)
    await expect(decode(encode('\uFEFFab').subarray(0, -1))).rejects.toThrow(REFUSAL)
  })
})

test.each(['Z\xfcrich', '\x80 5', '\xef\xbb\xbfZ\xfcrich'])('refuses the Windows-1252 of %j', async (text) => {
  await expect(decode(Buffer.from(text, 'latin1'))).rejects.toThrow('It may be in Windows-1252, or lack the mark: save it as UTF-8')
})
