// Nodes of 3.4.0 write and read these bytes, so none of them may change.
import { expect, test } from 'vitest'
import { encodeMessage, type Message, parseMessage } from './messages.ts'
import {
  encodeFileReply,
  encodeFillReply,
  encodeMissedCounts,
  encodeMissedPages,
  encodePlaceReply,
  type PlaceReply,
  parseFileReply,
  parseFillReply,
  parseMissedCounts,
  parseMissedPages,
  parsePlaceReply,
} from './replies.ts'

const bytes = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'))
const tagged = (tag: string, hex: string) => Uint8Array.from([...Buffer.from(tag), ...bytes(hex)])
const encoded = (message: Message) => Uint8Array.from((encodeMessage(message) as { bytes: Uint8Array }).bytes)
const ranges = [
  { offsetBytes: 0, lengthBytes: 4096 },
  { offsetBytes: 8192, lengthBytes: 1 },
]
const KEY = 'aa'.repeat(16)
const RATE = '3ff8000000000000'

test.each<[Message, Uint8Array]>([
  [{ type: 'stream-head', head: bytes('5145564d') }, bytes('5145564d')],
  [{ type: 'device-state', shouldRun: true, devices: bytes('0405') }, bytes('01 0405')],
  [{ type: 'device-state', shouldRun: false, devices: bytes('0405') }, bytes('00 0405')],
  [{ type: 'console', output: { position: 258, bytes: Buffer.from('A') } }, tagged('console ', '000000000102 41')],
  [{ type: 'fill', disk: 1, ranges }, tagged('fill ', '01 00 8020 8040 01')],
  [{ type: 'zeros', disk: 2, ranges }, tagged('zeros ', '02 00 8020 8040 01')],
  [{ type: 'hints', pageSteps: Uint32Array.of(258), hints: bytes('010203040506') }, tagged('hints ', '02010000 010203040506')],
  [{ type: 'place', key: bytes(KEY), bytesPerSecond: 1.5 }, tagged('place ', KEY + RATE)],
  [{ type: 'placed', digest: bytes(KEY) }, tagged('placed ', KEY)],
  [
    { type: 'refer', key: bytes(KEY + KEY), bytesPerSecond: 1.5, threads: 2, rows: [{ disk: 1, row: 128 }] },
    tagged('refer ', `${KEY} ${KEY} ${RATE} 02 01 8001`),
  ],
  [{ type: 'missed' }, tagged('missed ', '')],
  [{ type: 'file', index: 3, view: 'file' }, tagged('file ', '03 01')],
  [{ type: 'copy', ranges: [{ offsetBytes: 5, lengthBytes: 6, fileOffsetBytes: 7 }] }, tagged('copy ', '01 07 00 05 06')],
])('the message %# has the bytes of the wire format, and is parsed from them', (message, wire) => {
  expect(encoded(message)).toEqual(wire)
  expect(parseMessage(wire, message.type === 'stream-head' ? 'stream-head' : 'device-state')).toEqual(message)
})

test.each([
  ['xxh3-128:12', /^[\da-f-]{36} xxh3-128:12$/],
  ['', /^[\da-f-]{36} $/],
  [undefined, /^[\da-f-]{36}$/],
])('an opening has a random name, and then the state %j that it builds on', (baseState, text) => {
  const opening = { type: 'opening', baseState } as const
  expect(Buffer.from(encoded(opening)).toString()).toMatch(text)
  expect(encoded(opening)).not.toEqual(encoded(opening))
  expect(parseMessage(encoded(opening), 'opening')).toEqual(opening)
})

test.each([
  ['hints ', '00'.repeat(11), 'cut off'],
  ['fill ', '00 05 05 09 01', 'out of order'],
  ['place ', KEY, 'too soon'],
  ['refer ', `${KEY} ${KEY} ${RATE} 02 ${'0000'.repeat(65)}`, 'do not fit'],
  ['file ', '00 02', 'does not have'],
  ['copy ', '00 00 05 06', 'outside of its files'],
])('a malformed %s is refused', (tag, hex, reason) => {
  expect(() => parseMessage(tagged(tag, hex), 'opening')).toThrow(reason)
})

test.each<[PlaceReply, string]>([
  [{ type: 'begun' }, 'fe'],
  [{ type: 'found', origin: 'disk', pages: Uint32Array.of(258), names: bytes(KEY) }, `00 02010000 ${KEY}`],
  [{ type: 'found', origin: 'baseline', pages: Uint32Array.of(258), names: bytes(KEY) }, `01 02010000 ${KEY}`],
  [{ type: 'end' }, 'ff'],
])('the reply %# to place has the bytes of the wire format, and is parsed from them', (reply, hex) => {
  expect(Uint8Array.from(encodePlaceReply(reply))).toEqual(bytes(hex))
  expect(parsePlaceReply(bytes(hex))).toEqual(reply)
})

test('lacking pages travel as pairs of a gap and a count', () => {
  const runs = [
    { firstPage: 3, count: 2 },
    { firstPage: 9, count: 1 },
  ]
  expect(encodePlaceReply({ type: 'lacking', runs })).toEqual(bytes('fd 03 02 04 01'))
  const parsed = parsePlaceReply(bytes('fd 03 02 04 01'))
  expect(parsed.type === 'lacking' && [...parsed.runs]).toEqual(runs)
})

test('the other replies have the bytes of the wire format, and are parsed from them', () => {
  const filled = { origin: 'disksFromImage', digests: [undefined, bytes(KEY + KEY)] } as const
  const unfilled = { origin: undefined, digests: [] }
  const counts = { foundPages: 128, missedPages: 2 }
  const both = <Reply>(reply: Reply, hex: string, encode: (reply: Reply) => Uint8Array, parse: (bytes: Uint8Array) => unknown) =>
    expect([encode(reply), parse(bytes(hex))]).toEqual([bytes(hex), reply])
  both(filled, `01 00 01 ${KEY} ${KEY}`, encodeFillReply, (wire) => parseFillReply(wire, 2))
  both(unfilled, 'ff', encodeFillReply, (wire) => parseFillReply(wire, 2))
  both({ hasSeedImage: true }, '01', encodeFileReply, parseFileReply)
  both({ hasSeedImage: false }, '00', encodeFileReply, parseFileReply)
  both(counts, '8001 02', encodeMissedCounts, parseMissedCounts)
  both(Uint32Array.of(1, 258), '01000000 02010000', encodeMissedPages, parseMissedPages)
})

test('a reply that does not fit its message is refused', () => {
  expect(() => parseFillReply(bytes('00 00'), 2)).toThrow('too soon')
  expect(() => parseFillReply(bytes('00 00 00'), 1)).toThrow('left over')
  for (const hex of ['02', '00 01']) expect(() => parsePlaceReply(bytes(hex))).toThrow('malformed')
  for (const hex of ['', '010000']) expect(() => parseMissedPages(bytes(hex))).toThrow('empty or cut off')
})
