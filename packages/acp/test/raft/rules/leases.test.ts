// Ongaro's thesis, § 6.4.1: reads by leases, which rely on everybody's clock.
import { expect, test } from 'vitest'
import type { Stage } from '../stage.ts'
import { alone, append, appended, heard, leading, vote } from './said.ts'

const options = { leaseDriftRatio: 0.01, electionTimeoutMs: 1000, heartbeatMs: 5000 }
/** The length of a lease: an election timeout, shortened by what the fastest and the slowest clock may differ. */
const LEASE_MS = 980

/** A leader whose first heartbeat round was answered by a majority. */
function leased(): Stage {
  const stage = leading([], ['b', 'c'], options)
  stage.tell(appended(1, 'b', 1))
  stage.pass('a', 100)
  stage.tell(heard(1, 'b', 1))
  stage.messages = []
  return stage
}

const read = (stage: Stage, id: number): readonly unknown[] => {
  stage.actor('a').raft.read(id)
  stage.work('a')
  return stage.actor('a').reads.filter((one) => one.id === id)
}

test('a leader answers reads at once for as long as nobody can be elected, counted from before it asked', () => {
  const stage = leased()
  expect(read(stage, 1)).toEqual([{ id: 1, index: 1 }])
  stage.pass('a', LEASE_MS - 101)
  expect(read(stage, 2)).toEqual([{ id: 2, index: 1 }])
  expect(stage.messages).toEqual([])
  stage.pass('a', 2)
  expect(read(stage, 3)).toEqual([])
  expect(stage.messages.map(({ kind }) => kind)).toEqual(['heartbeat', 'heartbeat'])
})

test('who was asked to take over may do so at any time: the lease ends, also if it does not', () => {
  const stage = leased()
  expect(stage.actor('a').raft.transferLeadership('b')).toBe(true)
  stage.work('a')
  expect(stage.messages.map(({ kind }) => kind)).toContain('timeout-now')
  expect(read(stage, 1)).toEqual([])
  stage.actor('a').raft.transferLeadership('c')
  expect(read(stage, 2)).toEqual([])
})

test('who heard a leader elects nobody else for an election timeout, whatever it hears of later terms', () => {
  const stage = alone([1], ['b', 'c'], options)
  stage.pass('a', 0)
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 } }))
  stage.tell({ ...heard(4, 'c', 0) })
  const asked = vote(5, [1, 1], { from: 'c' })
  stage.pass('a', 999)
  expect(stage.tell(asked)).toEqual([])
  stage.pass('a', 1)
  expect(stage.tell(asked)).toMatchObject([{ kind: 'vote-reply', isGranted: true }])
})

test('who comes back may have heard a leader right before', () => {
  const stage = alone([1], ['b', 'c'], options)
  const asked = vote(5, [1, 1], { from: 'c' })
  expect(stage.tell(asked)).toEqual([])
  stage.pass('a', 5000)
  expect(stage.tell(asked)).toEqual([])
  stage.pass('a', 1000)
  expect(stage.tell(asked)).toMatchObject([{ kind: 'vote-reply', isGranted: true }])
})

test('who was asked to stand by the leader is elected at once', () => {
  const stage = alone([1], ['b', 'c'], options)
  stage.pass('a', 0)
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 } }))
  expect(stage.tell(vote(2, [1, 1], { from: 'c', isTransfer: true }))).toMatchObject([{ kind: 'vote-reply', isGranted: true }])
})
