import { expect, test } from 'vitest'
import { faultOfName, foldName, withSlashes } from './file-names.ts'
import { systemOf } from './system.ts'

const linux = systemOf('linux')
const macos = systemOf('darwin')
const windows = systemOf('win32')

test.each([
  ['character', ['..\\x', 'C:x', 'a:stream', 'a<', 'a>', '"a"', 'a|b', 'a?', '*', 'a\tb', 'a\x1f']],
  ['device', ['NUL', 'con', 'Aux.c', 'prn.tar.gz', 'COM1', 'lpt9.txt', 'com¹', 'nul .txt', 'CONIN$', 'conout$.x']],
  ['ending', ['a.', 'a ', '...', '.. ']],
  ['alias', ['PROGRA~1', 'dwcp~1', 'LONGNA~2.TXT', 'AB12~100.c']],
] as const)('Windows refuses names for their %s, and other systems take them', (fault, names) => {
  const faults = (on: typeof linux) => names.map((name) => faultOfName(Buffer.from(name), on))
  expect(faults(windows)).toEqual(names.map(() => fault))
  expect([...faults(linux), ...faults(macos)].filter(Boolean)).toEqual([])
})

test('Windows takes names that only resemble forbidden ones', () => {
  const names = ['console', 'com10', 'a.nul', '.con', ' a', '.a', 'notes~', 'a~b', 'chapter~12', 'a~1.html', 'a.txt.~1~', 'größe 😀']
  expect(names.filter((name) => faultOfName(Buffer.from(name), windows))).toEqual([])
})

test('only Linux takes a name that is not UTF-8', () => {
  expect([linux, macos, windows].map((on) => faultOfName(Buffer.of(0x61, 0xff), on))).toEqual([undefined, 'encoding', 'encoding'])
})

test.each([
  ['Ärger', 'äRGER', ['macOS', 'Windows']],
  ['σ', 'ς', ['macOS', 'Windows']],
  ['\u00e9', 'e\u0301', ['macOS']],
  ['Maße', 'MASSE', ['macOS']],
  ['.dwcp', '.dw\u200ccp', ['macOS']],
  ['e', '\u00e9', []],
])('%s and %s are one file on %j', (one, other, systems) => {
  expect([linux, macos, windows].filter((on) => foldName(one, on) === foldName(other, on)).map(({ name }) => name)).toEqual(systems)
})

test('a backslash separates names only on Windows', () => {
  expect([macos, windows].map((on) => withSlashes(Buffer.from('ä\\b/c'), on).toString())).toEqual(['ä\\b/c', 'ä/b/c'])
})
