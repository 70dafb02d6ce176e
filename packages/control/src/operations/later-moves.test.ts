import { expect, test } from 'vitest'
import type { WorkloadState } from '../plan/plan-types.js'
import { LaterMoves } from './later-moves.js'

test.each<[string, WorkloadState[], boolean]>([
  ['a move after it has run', ['upgrading', 'running', 'moving'], true],
  ['the end of such a move', ['running', 'moving', 'starting', 'degraded'], true],
  ['a move that its spec may demand', ['moving', 'moving'], false],
  ['a move that hides an upgrade', ['running', 'upgrading', 'moving'], false],
  ['trouble without a move', ['running', 'degraded'], false],
  ['trouble after the move has ended', ['running', 'moving', 'running', 'degraded'], false],
  ['a rollback after a move', ['running', 'moving', 'upgrading'], false],
])('whether a wait passes over %s', (_name, states, isExcused) => {
  const moves = new LaterMoves()
  moves.excuses('other', 'running')
  expect(states.map((state) => moves.excuses('cart', state)).at(-1)).toBe(isExcused)
})
