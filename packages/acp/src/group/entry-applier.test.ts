import { expect, test } from 'vitest'
import type { Entry } from '../raft/entry.ts'
import { EntryApplier } from './entry-applier.ts'
import { StateMachines } from './state/state-machines.ts'

test('a turn leaves entries for the next one, but they do not pile up', () => {
  const applied: number[] = []
  let isTurnDue = false
  const applier = new EntryApplier(new StateMachines(), 1, 0, {
    sealed: () => undefined,
    applied: ({ index }) => void applied.push(index),
    idle: () => void (isTurnDue = true),
  })
  let last = 0
  const next = (length: number): Entry[] => Array.from({ length }, () => ({ index: ++last, term: 1, payload: { kind: 'empty' } }))
  applier.apply(next(200))
  expect(applier.appliedIndex).toBe(128)
  for (let turn = 0; turn < 50; turn += 1) applier.apply(next(1000))
  expect(last - applier.appliedIndex).toBeLessThanOrEqual(1000)
  while (isTurnDue) {
    isTurnDue = false
    applier.apply([])
  }
  expect(applied).toEqual(Array.from({ length: last }, (_, at) => at + 1))
})
