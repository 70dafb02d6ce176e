import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { terminalMark } from './exec-scripts.ts'
import { fromTelnet, toTelnet } from './telnet.ts'

const MARK = terminalMark('1234')
const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1')
const shown = async (...pieces: readonly string[]): Promise<string> =>
  (await buffer(fromTelnet(Readable.from(pieces.map(bytesOf)), MARK))).toString('latin1')

test('a terminal shows what lies between the marks, wherever its stream is cut', async () => {
  const output = '\xff\xffa\xfe12\xfe\xff\0\r\n\xff'
  const sent = `\xff\xfd\x01\r\n${MARK}${output.replaceAll('\xff', '\xff\xff')}${MARK}later`
  for (let one = 0; one <= sent.length; one++)
    for (let other = one; other <= sent.length; other++)
      expect(await shown(sent.slice(0, one), sent.slice(one, other), sent.slice(other))).toBe(output)
})

test('output without its second mark is an error', () => expect(shown(`${MARK}half`)).rejects.toThrow('was closed'))

test('keys that telnetd would change are escaped', () => {
  expect(toTelnet(bytesOf('\r\n\xff\0'))).toEqual(bytesOf('\r\xff\xf1\n\xff\xff\0\xff\xf1'))
})
