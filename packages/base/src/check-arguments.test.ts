import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import * as check from './check-arguments.js'

type Case = readonly [
  string,
  (value: unknown) => void,
  accepted: readonly unknown[],
  outOfRange: readonly unknown[],
  wrong: readonly unknown[],
]

const CASES: readonly Case[] = [
  ['a number', (x) => check.checkNumber('x', x), [0, -1.5, 1e300], [NaN, Infinity, -Infinity], ['1', 1n, null]],
  ['a share', (x) => check.checkNumber('x', x, { min: 0, max: 1 }), [0, 1], [-0.1, 1.1], [undefined]],
  ['a limit', (x) => check.checkPositive('x', x, { max: Infinity }), [0.1, Infinity], [0, -1, NaN], ['1']],
  ['an integer', (x) => check.checkInteger('x', x, { min: 0 }), [0, 2 ** 53 - 1], [-1, 0.5, 2 ** 53, Infinity, NaN], ['1']],
  ['a count or no limit', (x) => check.checkInteger('x', x, { min: 1, max: Infinity }), [1, Infinity], [0, 1.5], [{}]],
  ['a string', (x) => check.checkString('x', x), [''], [], [1, Symbol('s'), Object.create(null)]],
  ['a boolean', (x) => check.checkBoolean('x', x), [false], [], ['false', 0]],
  ['bytes', (x) => check.checkBytes('x', x), [Buffer.alloc(1), runInNewContext('new Uint8Array(1)')], [], ['a', [1], new Uint16Array(1)]],
  ['an array', (x) => check.checkArray('x', x), [[]], [], [{}, 'ab']],
  ['an object with a method', (x) => check.checkObject('x', x, 'now'), [{ now: Date.now }], [], [null, [], {}, Date.now]],
  ['an iterable', (x) => check.checkIterable('x', x), [[], new Set()], [], ['ab', Buffer.alloc(1), {}]],
  ['a choice', (x) => check.checkOneOf('x', x, ['a', 'b']), ['b'], ['c', 1], []],
  ['a signal', (x) => check.checkSignal(x, 'x'), [undefined, AbortSignal.abort()], [], [new AbortController(), 5]],
]

test.each(CASES)('%s is told from a value out of range and from another type', (_name, run, accepted, outOfRange, wrong) => {
  for (const value of accepted) expect(() => run(value)).not.toThrow()
  for (const value of outOfRange) expect(() => run(value)).toThrow(RangeError)
  for (const value of wrong) expect(() => run(value)).toThrow(TypeError)
})

test('a message names the argument, what it must be and what it was', () => {
  expect(() => check.checkInteger('port', 1e6, { min: 0, max: 65_535 })).toThrow('port must be an integer from 0 to 65535, not 1000000')
  expect(() => check.checkNumber('ms', `5\n${'0'.repeat(99)}`)).toThrow(/^ms must be a number, not the string "5\\n0{38}…"$/)
  expect(() => check.checkBytes('module', Promise.resolve())).toThrow('module must be a Uint8Array, not a promise (is an await missing?)')
})
