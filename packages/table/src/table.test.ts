import { expect, test } from 'vitest'
import { readTable, type TableRow } from './table.ts'

const PLAIN = 'link,mbit,at\na,1234.5,0\nb,7,2\n'
const read = (text: string): readonly TableRow[] =>
  readTable(text, { code: 'ERR_TEST_TABLE', needed: ['link', 'mbit'], numbers: ['mbit', 'at'] })
const valuesOf = (text: string): unknown =>
  read(text).map((row) => [row.text('link'), row.number('mbit'), row.has('at') && row.seconds('at')])
const refusal = (line: number, message: string): unknown =>
  expect.objectContaining({ code: 'ERR_TEST_TABLE', details: { line }, message: expect.stringContaining(message) })

test.each([
  ['as it is', PLAIN],
  ['with a byte order mark', `\uFEFF${PLAIN}`],
  ['with semicolons and decimal commas', PLAIN.replaceAll(',', ';').replaceAll('.', ',')],
  ['with semicolons, thousands after points and decimal commas', PLAIN.replaceAll(',', ';').replace('1234.5', '1.234,5')],
  ['with tabs', PLAIN.replaceAll(',', '\t')],
  ['with a line that names the separator', `sep=;\n${PLAIN.replaceAll(',', ';')}`],
  ['with thousands after commas, in quotes', PLAIN.replace('1234.5', '"1,234.5"')],
  ['with all fields in quotes', PLAIN.replaceAll(/[^,\n]+/g, '"$&"')],
  ['with a blank after each comma', PLAIN.replaceAll(',', ', ')],
  ['with blanks and quotes', PLAIN.replaceAll(/[^,\n]+/g, ' "$&" ')],
  ['with a title above and empty rows', `Links,,\n\n${PLAIN.replace('a,', ',,\n  \na,')},,\n`],
  ['with the title in capitals', PLAIN.replace('link,mbit', 'LINK,Mbit')],
  ['with an empty column at the end', PLAIN.replaceAll('\n', ',\n')],
  ['with its columns in another order, and one more', 'note,at,mbit,link\nx,0,1234.5,a\ny,2,7,b'],
  ['with line ends of Windows', PLAIN.replaceAll('\n', '\r\n')],
  ['with line ends of old Macs', PLAIN.replaceAll('\n', '\r')],
  ['with two kinds of line ends', PLAIN.replace('\n', '\r\n')],
  ['with dates', PLAIN.replace(',0\n', ',1970-01-01 01:00:00+01:00\n').replace(',2\n', ',1970-01-01T00:00:02Z\n')],
])('a table %s has the same rows', (_, text) => {
  expect(valuesOf(text)).toEqual([
    ['a', 1234.5, 0],
    ['b', 7, 2],
  ])
})

test('a blank that must not break is a blank', () => {
  expect(read('link,mbit\nto\u00a0Bern,1\u202f234.5').map((row) => [row.text('link'), row.number('mbit')])).toEqual([['to Bern', 1234.5]])
})

test('what is in quotes may hold separators, quotes and line ends', () => {
  expect(read('link,mbit\n"a, ""b""\nc",1\nd,2').map((row) => [row.text('link'), row.number('mbit')])).toEqual([
    ['a, "b"\nc', 1],
    ['d', 2],
  ])
})

test.each([
  ['', 1, 'the title has no link, mbit'],
  ['notes\nlink;speed\na;1', 2, 'the title has no mbit: it is "link,speed"'],
  ['link,mbit\na,1\n\nb,fast', 4, 'mbit is "fast", not a number of 0 or more'],
  ['link,mbit\na,-1', 2, 'mbit is "-1", not'],
  ['link,mbit\na,', 2, 'mbit is "", not'],
  ['link,mbit\na,inf', 2, 'mbit is "inf", not'],
  ['link,mbit\na,Infinity', 2, 'mbit is "Infinity", not'],
  ['link,mbit\na,12,5', 2, 'there are 3 fields, and 2 in the title'],
  ['link;mbit\na;1.234', 2, 'mbit is "1.234", which can be 1.234 or 1234'],
  ['link,mbit\na,"1,234"', 2, 'mbit is "1,234", which can be 1234 or 1.234'],
  ['link,mbit,at\na,1,1700000000000', 2, 'at is "1700000000000", which is in milliseconds'],
  ['link,mbit,at\na,1,31/01/2024', 2, 'at is "31/01/2024", not a number'],
  ['link,mbit,at\na,1,2024-13-01', 2, 'at is "2024-13-01", which is no date'],
  ['link,mbit\na,"1', 2, 'Quote'],
])('%j is refused with line %i', (text, line, message) => {
  expect(() => valuesOf(text)).toThrow(refusal(line, message))
})

test('three decimals are no thousands where a comma separates fields, or another number tells', () => {
  expect(valuesOf('link,mbit\na,1.234')).toEqual([['a', 1.234, false]])
  expect(valuesOf('link;mbit\na;1.234\nb;0.5')).toEqual([
    ['a', 1.234, false],
    ['b', 0.5, false],
  ])
})

test('wrong arguments are refused by their names', () => {
  const options = { code: 'ERR_X', needed: ['a'], numbers: ['a'] }
  for (const text of [undefined, 7, Buffer.from('a\n1')]) expect(() => readTable(text as never, options)).toThrow('text must be a string')
  for (const wrong of [undefined, null, 7, { ...options, code: 7 }, { ...options, needed: 'a' }, { ...options, numbers: [1] }])
    expect(() => readTable('a\n1', wrong as never)).toThrow(/^options\.\w+ must be/)
})
