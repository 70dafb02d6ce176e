import { expect, test } from 'vitest'
import { Ledger } from './ledger.js'

/** A ledger with the answered entries a-1 and a-2. */
function ledgerOfTwo(): Ledger {
  const ledger = new Ledger()
  ledger.begin('a').answered(1, '')
  ledger.begin('a').answered(2, 'a-1')
  return ledger
}

test('calls that overlap may be answered in any order, and one without an answer may have run or not', () => {
  const ledger = ledgerOfTwo()
  const early = ledger.begin('a')
  ledger.begin('b')
  ledger.begin('b')
  ledger.begin('b').answered(5, 'b-4')
  early.answered(3, 'a-2')
  expect(ledger.acknowledged).toBe(5)
})

test('it refuses a list that has become shorter, or has another entry in a known place', () => {
  expect(() => ledgerOfTwo().begin('b').answered(2, 'a-1')).toThrow('answers are lost')
  const ledger = ledgerOfTwo()
  const overlapping = ledger.begin('a')
  ledger.begin('b').answered(3, 'a-2')
  expect(() => overlapping.answered(3, 'a-2')).toThrow('two nodes answer')
})

test('it refuses a call that has run twice', () => {
  expect(() => ledgerOfTwo().begin('b').answered(4, 'b-3')).toThrow('doubled')
  const ledger = ledgerOfTwo()
  ledger.begin('b')
  expect(() => ledger.begin('b').answered(4, 'a-2')).toThrow('a-2 is entry 2 and entry 3')
})

test('an announced loss may take only what was announced, and only until it is over', () => {
  const ledger = ledgerOfTwo()
  ledger.allowLoss(1)
  expect(() => ledger.begin('b').answered(1, '')).toThrow('answers are lost')
  ledger.begin('b').answered(2, 'a-1')
  ledger.endLoss()
  ledger.begin('b').answered(3, 'b-4')
  expect(() => ledger.begin('b').answered(2, 'a-1')).toThrow('answers are lost')
})
