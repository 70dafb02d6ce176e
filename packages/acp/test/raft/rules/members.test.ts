// Ongaro's thesis, § 3.10 and chapter 4: membership changes and leadership transfers.
import { expect, test } from 'vitest'
import { configurationFrom, stateOf } from '../../../src/raft/configuration.ts'
import { group, Stage, TIMEOUT_MS } from '../stage.ts'
import { alone, append, appended, command, heard, leading, vote } from './said.ts'

const members = (voters: readonly string[], learners: readonly string[] = []) => ({
  kind: 'configuration' as const,
  configuration: stateOf(group(voters, learners)),
})
const joint = configurationFrom({
  incoming: ['a', 'd', 'e'],
  outgoing: ['a', 'b', 'c'],
  learners: [],
  learnersNext: [],
  leavesItself: true,
})

/** A leader that has committed an entry of its term. */
const settled = (others: readonly string[] = ['b', 'c']): Stage => {
  const stage = leading([], others)
  for (const from of others) stage.tell(appended(1, from, 1))
  return stage
}

test('a change holds as soon as it is in the log, and no more when it is cut off', () => {
  const stage = alone([1])
  stage.tell(append({ term: 2, previous: { index: 1, term: 1 }, entryTerms: [2], payload: members(['a', 'b']) }))
  expect(stage.actor('a').raft.configuration).toEqual(group(['a', 'b']))
  stage.tell(append({ term: 3, previous: { index: 1, term: 1 }, entryTerms: [3] }))
  expect(stage.actor('a').raft.configuration).toEqual(group(['a', 'b', 'c']))
})

test('one voter comes or goes in one step, and the new voters decide on that', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  expect(raft.reconfigure([{ kind: 'add', member: 'd' }])).toEqual({ index: 2, term: 1 })
  stage.work('a')
  expect(raft.configuration).toEqual(group(['a', 'b', 'c', 'd']))
  stage.tell(appended(1, 'd', 2))
  expect(raft.commitIndex).toBe(1)
  stage.tell(appended(1, 'b', 2))
  expect(raft.commitIndex).toBe(2)
})

test('no change begins before an entry of the term is committed, nor while another is under way', () => {
  const stage = leading()
  const { raft } = stage.actor('a')
  expect(raft.reconfigure([{ kind: 'add', member: 'd' }])).toEqual({ refused: 'change-under-way' })
  stage.tell(appended(1, 'b', 1))
  raft.reconfigure([{ kind: 'add', member: 'd' }])
  expect(raft.reconfigure([{ kind: 'add', member: 'e' }])).toEqual({ refused: 'change-under-way' })
})

test('a change that leaves no voter is refused', () => {
  const stage = new Stage()
  stage.add('a', { voters: ['a'] })
  expect(() => stage.elect('a').reconfigure([{ kind: 'remove', member: 'a' }])).toThrow(
    expect.objectContaining({ code: 'ERR_ACP_LAST_VOTER' }),
  )
})

test('while several voters come and go, majorities of the old and of the new ones commit, and then the old ones go by themselves', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  raft.reconfigure([
    { kind: 'add', member: 'd' },
    { kind: 'add', member: 'e' },
    { kind: 'remove', member: 'b' },
    { kind: 'remove', member: 'c' },
  ])
  stage.work('a')
  expect(raft.configuration).toEqual(joint)
  for (const from of ['d', 'e']) stage.tell(appended(1, from, 2))
  expect(raft.commitIndex).toBe(1)
  stage.tell(appended(1, 'b', 2))
  expect(raft.commitIndex).toBe(2)
  expect(raft.configuration).toEqual(group(['a', 'd', 'e']))
})

test.each([
  { from: ['d', 'e'], isElected: false },
  { from: ['b', 'c'], isElected: false },
  { from: ['b', 'd'], isElected: true },
])('while the old and the new voters decide, a and $from elect: $isElected', ({ from, isElected }) => {
  const stage = alone([1])
  stage.tell(
    append({
      term: 1,
      previous: { index: 1, term: 1 },
      entryTerms: [1],
      payload: { kind: 'configuration', configuration: stateOf(joint) },
    }),
  )
  stage.pass('a', 2 * TIMEOUT_MS)
  for (const isPreVote of [true, false])
    for (const one of from) stage.tell({ from: one, to: 'a', term: 2, kind: 'vote-reply', isGranted: true, isPreVote })
  expect(stage.actor('a').raft.role === 'leader').toBe(isElected)
})

test('a new leader finishes the change that the old one began, once it is committed', () => {
  const stage = new Stage()
  for (const id of ['a', 'b', 'c', 'd', 'e']) {
    stage.add(id, { voters: ['a', 'b', 'c'], log: [1] })
    stage.tell({
      ...append({
        term: 1,
        previous: { index: 1, term: 1 },
        entryTerms: [1],
        payload: { kind: 'configuration', configuration: stateOf(joint) },
      }),
      from: 'z',
      to: id,
    })
    stage.restart(id)
  }
  stage.messages = []
  expect(stage.elect('d').configuration).toEqual(group(['a', 'd', 'e']))
})

test('a learner gets the log and has no say', () => {
  const stage = new Stage()
  const beginning = { voters: ['a', 'b'], learners: ['c'] }
  for (const id of ['a', 'b', 'c']) stage.add(id, beginning)
  const { raft } = stage.actor('a')
  stage.elect('a')
  stage.cut.add('b')
  raft.propose(command('x'))
  stage.work('a')
  stage.settle()
  expect(stage.actor('c').raft.lastIndex).toBe(2)
  expect(raft.commitIndex).toBe(1)
  expect(stage.elect('c').role).toBe('follower')
})

test('a member takes entries of a leader, and votes for a candidate, that its own configuration does not have', () => {
  const stage = new Stage()
  stage.add('a')
  expect(stage.tell(vote(1, [0, 0]))).toMatchObject([{ isGranted: true }])
  expect(stage.tell(append({ term: 1, entryTerms: [1] }))).toMatchObject([{ kind: 'append-reply', index: 1 }])
})

test('a leader that removes itself does not count itself, and steps down when that is committed', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  raft.reconfigure([{ kind: 'remove', member: 'a' }])
  stage.work('a')
  stage.tell(appended(1, 'b', 2))
  expect(raft).toMatchObject({ role: 'leader', commitIndex: 1 })
  stage.tell(appended(1, 'c', 2))
  expect(raft).toMatchObject({ role: 'follower', commitIndex: 2 })
  stage.pass('a', 2 * TIMEOUT_MS)
  expect(raft.role).toBe('follower')
})

test('a member that is removed stands until that is committed: it may be the only one that has the change', () => {
  const stage = new Stage()
  for (const id of ['a', 'b']) stage.add(id, { voters: ['a', 'b'] })
  stage.elect('a')
  stage.cut.add('b')
  stage.actor('a').raft.reconfigure([{ kind: 'remove', member: 'a' }])
  stage.work('a')
  stage.settle()
  stage.restart('a')
  stage.cut.clear()
  expect(stage.elect('b').role).toBe('follower')
  stage.elect('a')
  expect(stage.elect('b')).toMatchObject({ role: 'leader', configuration: group(['b']) })
})

test('a member that is removed stands until it knows that to be committed, also when it joined in its log', () => {
  const stage = new Stage()
  stage.add('a', { voters: ['b'] })
  stage.tell(append({ term: 1, entryTerms: [1], payload: members(['a', 'b']) }))
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 }, entryTerms: [1], commitIndex: 1, payload: members(['b']) }))
  stage.restart('a')
  stage.pass('a', 2 * TIMEOUT_MS)
  expect(stage.actor('a').raft.role).toBe('asking')
})

test('a leader that hands over takes no proposals, brings its successor up to date, and asks it to stand', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  raft.propose(command('x'))
  stage.work('a')
  expect(raft.transferLeadership('b')).toBe(true)
  expect(raft.propose(command('y'))).toEqual({ refused: 'handing-over' })
  expect(raft.reconfigure([{ kind: 'add', member: 'd' }])).toEqual({ refused: 'handing-over' })
  expect(stage.tell(heard(1, 'b', 1)).map(({ kind }) => kind)).not.toContain('timeout-now')
  expect(stage.tell(appended(1, 'b', 2))).toContainEqual({ from: 'a', to: 'b', term: 1, kind: 'timeout-now' })
})

test('who is asked to stand does so at once, and without asking whether it would be elected', () => {
  const stage = alone([1])
  stage.tell(append({ term: 1, previous: { index: 1, term: 1 } }))
  const said = stage.tell({ from: 'b', to: 'a', term: 1, kind: 'timeout-now' })
  expect(said).toMatchObject(['b', 'c'].map((to) => ({ to, term: 2, kind: 'vote', isPreVote: false, isTransfer: true })))
})

test('a leader takes proposals again when its successor has not taken over within an election timeout', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  raft.transferLeadership('b')
  stage.tell(heard(1, 'c', 1))
  stage.pass('a', TIMEOUT_MS)
  expect(raft.propose(command('x'))).toEqual({ index: 2, term: 1 })
})

test('a leader that nobody hears steps down, however often it is told to hand over', () => {
  const stage = settled()
  const { raft } = stage.actor('a')
  for (let ms = 0; ms < 3 * TIMEOUT_MS; ms += 500) {
    raft.transferLeadership('b')
    stage.pass('a', 500)
  }
  expect(raft.role).toBe('follower')
})

test('leadership goes to another voter only', () => {
  const { raft } = settled().actor('a')
  for (const to of ['a', 'z']) expect(raft.transferLeadership(to)).toBe(false)
  expect(alone().actor('a').raft.transferLeadership('b')).toBe(false)
})
