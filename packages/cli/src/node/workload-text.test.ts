import { expect, test } from 'vitest'
import { workloadText } from './workload-text.js'

test('every state of a workload is a sentence', () => {
  const of = (state: Parameters<typeof workloadText>[0]['state'], more = {}): string => workloadText({ id: 'w', state, epoch: 2, ...more })
  expect(of('running')).toBe('w runs here (epoch 2)')
  expect(of('leaving', { phase: 'copying' })).toBe('w is leaving: copying')
  expect(of('leaving')).toBe('w is leaving: preparing')
  expect(of('settling')).toContain('nothing runs until its target answers')
  expect(of('settling', { reason: 'it is paused for a hand-over' })).toBe('w: it is paused for a hand-over')
  expect(of('moved', { owner: 'b' })).toBe('w has moved to b (epoch 2)')
  expect(of('ended', { reason: 'enough' })).toBe('w has ended: enough')
  expect(of('waiting')).toBe('w waits: its source may take it back')
})

test('revive is not suggested for a workload that waits for a keeper', () => {
  const durable = { condition: 'failed', keepers: ['a', 'b'], wanted: 2, unsafeBytes: 0, checkpointAgeMs: 0 } as const
  const status = { id: 'w', state: 'waiting', epoch: 2, reason: 'start b' } as const
  expect(workloadText({ ...status, durable })).toContain('dwcp revive w')
  expect(workloadText({ ...status, durable: { ...durable, waitsForKeeper: true } })).toBe('start b')
})
