import { deriveStatus, type WorkloadStatus } from '@dwcp/core'
import { expect, test } from 'vitest'
import { workloadText, workloadTexts } from './workload-text.js'

const of = (state: WorkloadStatus['state'], more = {}): string =>
  workloadText({ id: 'w', state, epoch: 2, ...more, status: deriveStatus({ state, ...more }) })

test('only a workload that has run here has moved', () => {
  const textOf = workloadTexts()
  const after = (state: WorkloadStatus['state'], epoch: number): string =>
    textOf({ id: 'w', state, epoch, owner: 'a', status: deriveStatus({ state }) })
  after('waiting', 2)
  expect(after('moved', 1)).toBe('w is on a (epoch 1)')
  after('running', 2)
  after('settling', 2)
  expect([after('moved', 3), after('moved', 3)]).toEqual(['w has moved to a (epoch 3)', 'w has moved to a (epoch 3)'])
  after('waiting', 4)
  expect(after('moved', 3)).toBe('w is on a (epoch 3)')
})

test('every status of a workload is a sentence', () => {
  expect(of('running')).toBe('w runs here (epoch 2)')
  expect(of('running', { condition: { name: 'paused' } })).toBe('w is paused here (epoch 2)')
  expect(of('leaving', { phase: 'copying' })).toBe('w is migrating: copying')
  expect(of('settling')).toContain('nothing runs until its target answers')
  expect(of('moved', { owner: 'b' })).toBe('w has moved to b (epoch 2)')
  expect(of('ended', { reason: 'enough' })).toBe('w has ended: enough')
  expect(of('waiting')).toBe('w is blocked: its source may take it back')
})

test('revive is not suggested for a workload that waits for a keeper, or for a machine that boots again', () => {
  const durable = { condition: 'failed', keepers: ['a', 'b'], wanted: 2, unsafeBytes: 0, checkpointAgeMs: 0 } as const
  expect(of('waiting', { durable })).toContain('dwcp revive w')
  expect(of('waiting', { durable, kind: 'qemu', reason: 'QEMU has ended' })).toBe('w has failed: QEMU has ended')
  expect(of('waiting', { reason: 'start b', durable: { ...durable, waitsForKeeper: true } })).toBe('w is blocked: start b')
})
