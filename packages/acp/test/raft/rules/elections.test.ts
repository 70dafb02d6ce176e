// Ongaro's thesis, figure 3.1, § 3.3, 3.4, 3.6.1, 3.8, 4.2.3, 6.2 and 9.6: elections.
import { expect, test } from 'vitest'
import { Stage, TIMEOUT_MS } from '../stage.ts'
import { alone, append, heard, leading, vote, voted } from './said.ts'

test('a member begins as a follower, in the term that it had', () => {
  const { raft } = alone([1, 4]).actor('a')
  expect(raft).toMatchObject({ role: 'follower', term: 4, leaderId: undefined })
})

test('a follower that hears no leader for one to two election timeouts stands, and others at other times', () => {
  const stage = new Stage()
  const patience = Array.from('abcdefgh', (id) => {
    stage.add(id, { voters: Array.from('abcdefgh') })
    let ms = 0
    while (stage.actor(id).raft.role === 'follower') {
      stage.pass(id, 10)
      ms += 10
    }
    return ms
  })
  for (const ms of patience) {
    expect(ms).toBeGreaterThanOrEqual(TIMEOUT_MS)
    expect(ms).toBeLessThanOrEqual(2 * TIMEOUT_MS)
  }
  expect(new Set(patience).size).toBeGreaterThan(4)
})

test('a follower that hears a leader stays one', () => {
  const stage = alone()
  for (let ms = 0; ms < 5 * TIMEOUT_MS; ms += 500) {
    stage.pass('a', 500)
    stage.tell(append({ term: 1 }))
  }
  expect(stage.actor('a').raft).toMatchObject({ role: 'follower', term: 1, leaderId: 'b' })
})

test('a member asks before it stands whether it would be elected, and its term stays as it is until then', () => {
  const stage = alone([2])
  stage.pass('a', 2 * TIMEOUT_MS)
  const ask = { from: 'a', term: 3, kind: 'vote', isPreVote: true, lastIndex: 1, lastTerm: 2 }
  expect(stage.messages).toMatchObject([
    { ...ask, to: 'b' },
    { ...ask, to: 'c' },
  ])
  expect(stage.actor('a').raft.term).toBe(2)
})

test('a candidate begins a new term, votes for itself, and asks all others for their vote', () => {
  const stage = alone([2])
  stage.pass('a', 2 * TIMEOUT_MS)
  const said = stage.tell(voted(3, 'b', true, true))
  expect(said).toMatchObject(['b', 'c'].map((to) => ({ to, term: 3, kind: 'vote', isPreVote: false, lastIndex: 1, lastTerm: 2 })))
  expect(stage.actor('a')).toMatchObject({ raft: { role: 'candidate', term: 3 }, disk: { term: 3, vote: 'a' } })
})

test('a candidate leads with the votes of a majority, and not with fewer', () => {
  const stage = alone([], ['b', 'c', 'd', 'e'])
  const { raft } = stage.actor('a')
  stage.pass('a', 2 * TIMEOUT_MS)
  stage.tell(voted(1, 'b', true, true))
  stage.tell(voted(1, 'b', true, true))
  expect(raft.role).toBe('asking')
  stage.tell(voted(1, 'c', true, true))
  stage.tell(voted(1, 'b'))
  stage.tell(voted(1, 'b'))
  stage.tell(voted(1, 'd', false))
  expect(raft.role).toBe('candidate')
  stage.tell(voted(1, 'e'))
  expect(raft).toMatchObject({ role: 'leader', leaderId: 'a' })
})

test('a new leader says so at once, and again and again', () => {
  const stage = alone()
  stage.pass('a', 2 * TIMEOUT_MS)
  stage.tell(voted(1, 'b', true, true))
  const said = stage.tell(voted(1, 'b'))
  for (const to of ['b', 'c']) expect(said).toContainEqual({ from: 'a', to, term: 1, kind: 'heartbeat', round: 1, commitIndex: 0 })
  stage.messages = []
  stage.pass('a', 100)
  expect(stage.messages.filter(({ kind }) => kind === 'heartbeat').map(({ to }) => to)).toEqual(['b', 'c'])
})

test('a candidate follows a leader of its term, and goes on when it hears one of an older term', () => {
  const stage = alone()
  stage.pass('a', 2 * TIMEOUT_MS)
  stage.tell(voted(1, 'b', true, true))
  expect(stage.tell(append({ term: 0 }))).toMatchObject([{ to: 'b', term: 1 }])
  expect(stage.actor('a').raft.role).toBe('candidate')
  stage.tell(append({ term: 1 }))
  expect(stage.actor('a').raft).toMatchObject({ role: 'follower', leaderId: 'b' })
})

test('a candidate without a majority stands again, in a new term, when its patience ends', () => {
  const stage = alone()
  for (const term of [1, 2]) {
    stage.pass('a', 2 * TIMEOUT_MS)
    stage.tell(voted(term, 'b', true, true))
    expect(stage.actor('a').raft).toMatchObject({ role: 'candidate', term })
  }
})

test('a member votes for one candidate in a term, the first that asks, and says so as often as that one asks', () => {
  const stage = alone()
  expect(stage.tell(vote(1, [0, 0]))).toMatchObject([{ to: 'b', isGranted: true }])
  expect(stage.tell(vote(1, [0, 0], { from: 'c' }))).toMatchObject([{ to: 'c', isGranted: false }])
  expect(stage.tell(vote(1, [0, 0]))).toMatchObject([{ to: 'b', isGranted: true }])
  expect(stage.tell(vote(2, [0, 0], { from: 'c' }))).toMatchObject([{ to: 'c', isGranted: true }])
})

test('a vote is said once it is on disk, and holds after a restart', () => {
  const stage = alone()
  stage.stalled.add('a')
  expect(stage.tell(vote(1, [0, 0]))).toEqual([])
  stage.stalled.clear()
  stage.work('a')
  expect(stage.messages).toMatchObject([{ to: 'b', isGranted: true }])
  stage.restart('a')
  expect(stage.tell(vote(1, [0, 0], { from: 'c' }))).toMatchObject([{ isGranted: false }])
})

test('a candidate of an older term gets no vote, and hears of the present term', () => {
  expect(alone([3]).tell(vote(2, [9, 2]))).toMatchObject([{ term: 3, kind: 'vote-reply', isGranted: false }])
})

test.each([
  { last: [9, 2], isGranted: false, why: 'an older last term, however long it is' },
  { last: [2, 3], isGranted: false, why: 'the same last term and fewer entries' },
  { last: [3, 3], isGranted: true, why: 'the same end' },
  { last: [4, 3], isGranted: true, why: 'the same last term and more entries' },
  { last: [1, 4], isGranted: true, why: 'a newer last term, however short it is' },
] as const)('a log with $why gets a vote: $isGranted', ({ isGranted, last }) => {
  for (const isPreVote of [false, true])
    expect(alone([1, 3, 3]).tell(vote(5, last, { isPreVote }))).toMatchObject([{ isGranted, isPreVote }])
})

test('whoever hears of a newer term follows in it', () => {
  const stage = leading()
  expect(stage.actor('a').raft.role).toBe('leader')
  stage.tell(heard(7, 'c', 0))
  expect(stage.actor('a').raft).toMatchObject({ role: 'follower', term: 7, leaderId: undefined })
})

test('who is asked whether it would vote promises nothing', () => {
  const stage = alone([1])
  expect(stage.tell(vote(2, [1, 1], { isPreVote: true }))).toMatchObject([{ term: 2, isGranted: true }])
  expect(stage.tell(vote(2, [1, 1], { isPreVote: true, from: 'c' }))).toMatchObject([{ to: 'c', isGranted: true }])
  expect(stage.actor('a')).toMatchObject({ raft: { term: 1 }, disk: { vote: undefined } })
})

test('who hears a leader helps nobody to depose it, and does not take up the term, unless the leader wants it', () => {
  const stage = alone([1])
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 } }))
  for (const isPreVote of [true, false]) expect(stage.tell(vote(5, [1, 1], { from: 'c', isPreVote }))).toEqual([])
  expect(stage.actor('a').raft).toMatchObject({ term: 1, leaderId: 'b' })
  expect(stage.tell(vote(5, [1, 1], { from: 'c', isTransfer: true }))).toMatchObject([{ isGranted: true, term: 5 }])
})

test('who loses the link to its leader stands long before its patience ends, and helps others that do', () => {
  const stage = alone([1])
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 } }))
  stage.actor('a').raft.linkDown('c')
  stage.pass('a', TIMEOUT_MS / 2)
  expect(stage.actor('a').raft.role).toBe('follower')
  stage.actor('a').raft.linkDown('b')
  expect(stage.tell(vote(2, [1, 1], { from: 'c', isPreVote: true }))).toMatchObject([{ isGranted: true }])
  stage.pass('a', TIMEOUT_MS / 2)
  expect(stage.actor('a').raft.role).toBe('asking')
})

test('a leader helps nobody to depose it', () => {
  const stage = leading([1])
  expect(stage.tell(vote(9, [9, 8]))).toEqual([])
  expect(stage.actor('a').raft).toMatchObject({ role: 'leader', term: 2 })
})

test('a leader that hears no majority for an election timeout steps down', () => {
  const stage = leading([], ['b', 'c', 'd', 'e'])
  const { raft } = stage.actor('a')
  stage.pass('a', TIMEOUT_MS)
  for (const from of ['b', 'c']) stage.tell(heard(1, from, 1))
  stage.pass('a', TIMEOUT_MS)
  expect(raft.role).toBe('leader')
  stage.tell(heard(1, 'b', 2))
  stage.pass('a', TIMEOUT_MS)
  expect(raft).toMatchObject({ role: 'follower', term: 1, leaderId: undefined })
})
