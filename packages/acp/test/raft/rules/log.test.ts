// Ongaro's thesis, figure 3.1, § 3.5, 3.6.2, 3.7, 5.1, 5.3 and 10.2.1: the log and its commits.
import { expect, test } from 'vitest'
import { group, Stage } from '../stage.ts'
import { alone, append, appended, command, heard, leading, termsOf } from './said.ts'

test('a new leader begins with an entry of its own term, and sends it to all', () => {
  const stage = leading([1, 1])
  expect(termsOf(stage.actor('a').raft)).toEqual([1, 1, 2])
  for (const from of ['b', 'c'])
    expect(stage.tell(appended(2, from, 2))).toMatchObject([{ to: from, kind: 'append', entries: [{ index: 3 }] }])
})

test('entries go to the others with the index and the term of the one before them', () => {
  const stage = leading([1])
  stage.tell(appended(2, 'b', 2))
  const { raft } = stage.actor('a')
  expect(raft.propose(command('x'), command('y'))).toEqual({ index: 3, term: 2 })
  stage.work('a')
  expect(stage.messages).toMatchObject([{ to: 'b', previousIndex: 2, previousTerm: 2, entries: [{ index: 3 }, { index: 4 }] }])
})

test('only a leader takes proposals', () => {
  expect(alone().actor('a').raft.propose(command('x'))).toEqual({ refused: 'not-leader' })
})

test('a follower refuses entries if it does not have the one before them, or has it of another term', () => {
  const stage = alone([1, 1])
  expect(stage.tell(append({ term: 3, previous: { index: 3, term: 2 }, entryTerms: [3] }))).toMatchObject([
    { kind: 'append-rejected', previousIndex: 3, hintIndex: 2, hintTerm: 1 },
  ])
  expect(stage.tell(append({ term: 3, previous: { index: 2, term: 2 }, entryTerms: [3] }))).toMatchObject([
    { kind: 'append-rejected', previousIndex: 2 },
  ])
  expect(termsOf(stage.actor('a').raft)).toEqual([1, 1])
})

test('an entry of another term goes, and all behind it', () => {
  const stage = alone([1, 1, 1, 1])
  expect(stage.tell(append({ term: 2, previous: { index: 1, term: 1 }, entryTerms: [2] }))).toMatchObject([
    { kind: 'append-reply', index: 2 },
  ])
  expect(termsOf(stage.actor('a').raft)).toEqual([1, 2])
  expect(stage.actor('a').disk.entries.map(({ term }) => term)).toEqual([1, 2])
})

test('an append that comes late or twice takes nothing away, and acknowledges no more than it brought', () => {
  const stage = alone([1, 1, 1, 1])
  expect(stage.tell(append({ term: 1, entryTerms: [1, 1] }))).toMatchObject([{ kind: 'append-reply', index: 2 }])
  expect(termsOf(stage.actor('a').raft)).toEqual([1, 1, 1, 1])
})

test('a member that has committed something else than its leader stops', () => {
  const stage = alone([1, 1])
  stage.tell(append({ term: 2, previous: { index: 2, term: 1 }, commitIndex: 2 }))
  for (const message of [
    append({ term: 3, previous: { index: 2, term: 2 } }),
    append({ term: 3, previous: { index: 1, term: 1 }, entryTerms: [2] }),
  ])
    expect(() => stage.tell(message)).toThrow('different groups')
})

test('a follower commits what the leader has committed, as far as it knows its log to be the same', () => {
  const stage = alone([1, 1, 1])
  stage.tell(append({ term: 2, entryTerms: [1], commitIndex: 3 }))
  expect(stage.actor('a').raft.commitIndex).toBe(1)
  stage.tell(append({ term: 2, previous: { index: 1, term: 1 }, entryTerms: [1, 1], commitIndex: 2 }))
  expect(stage.actor('a').raft.commitIndex).toBe(2)
})

test('committed entries are applied in order, each once', () => {
  const stage = alone()
  stage.tell(append({ term: 1, entryTerms: [1, 1, 1], commitIndex: 2 }))
  stage.tell(append({ term: 1, entryTerms: [1, 1, 1], commitIndex: 2 }))
  stage.tell(append({ term: 1, previous: { index: 3, term: 1 }, commitIndex: 3 }))
  expect(stage.actor('a').applied.map(({ index }) => index)).toEqual([1, 2, 3])
})

test('a leader goes back in the log of who refuses until both are the same', () => {
  const stage = leading([1, 2, 2])
  stage.tell(appended(3, 'c', 4))
  const refusal = { from: 'b', to: 'a', term: 3, kind: 'append-rejected', previousIndex: 3, hintIndex: 2, hintTerm: 1 } as const
  expect(stage.tell(refusal)).toMatchObject([
    { to: 'b', previousIndex: 1, previousTerm: 1, entries: [{ index: 2 }, { index: 3 }, { index: 4 }] },
  ])
})

test('an append that gets no answer is sent again, as long as it takes', () => {
  const stage = leading()
  for (let round = 2; round < 20; round += 1) {
    stage.messages = []
    stage.pass('a', 100)
    expect(stage.tell({ from: 'b', to: 'a', term: 1, kind: 'heartbeat-reply', round })).toMatchObject([
      { to: 'b', kind: 'append', entries: [{ index: 1 }] },
    ])
  }
})

test('an entry is committed once a majority has it on disk, and all before it with it', () => {
  const stage = leading([], ['b', 'c', 'd', 'e'])
  const { raft } = stage.actor('a')
  raft.propose(command('x'))
  stage.work('a')
  stage.tell(appended(1, 'b', 2))
  expect(raft.commitIndex).toBe(0)
  stage.tell(appended(1, 'c', 2))
  expect(raft.commitIndex).toBe(2)
})

test('an entry of an older term is not committed by counting who has it, and is with one of the present term', () => {
  const stage = leading([1, 2])
  const { raft } = stage.actor('a')
  for (const from of ['b', 'c']) stage.tell(appended(3, from, 2))
  expect(raft.commitIndex).toBe(0)
  stage.tell(appended(3, 'b', 3))
  expect(raft.commitIndex).toBe(3)
})

test('a leader sends entries while it writes them, and counts itself once they are written', () => {
  const stage = leading()
  const { raft } = stage.actor('a')
  for (const from of ['b', 'c']) stage.tell(appended(1, from, 1))
  stage.stalled.add('a')
  stage.messages = []
  raft.propose(command('x'))
  stage.work('a')
  expect(stage.messages.map(({ to }) => to)).toEqual(['b', 'c'])
  stage.tell(appended(1, 'b', 2))
  expect(raft.commitIndex).toBe(1)
  stage.stalled.clear()
  stage.work('a')
  expect(raft.commitIndex).toBe(2)
})

test('a majority of the others commits before the leader has written, and the leader applies when it has', () => {
  const stage = leading()
  const { applied, raft } = stage.actor('a')
  stage.stalled.add('a')
  raft.propose(command('x'))
  stage.work('a')
  for (const from of ['b', 'c']) stage.tell(appended(1, from, 2))
  expect(raft.commitIndex).toBe(2)
  expect(applied.map(({ index }) => index)).toEqual([1])
  stage.stalled.clear()
  stage.work('a')
  expect(applied.map(({ index }) => index)).toEqual([1, 2])
})

test('a follower acknowledges entries once they are on disk', () => {
  const stage = alone()
  stage.tell(append({ term: 1 }))
  stage.stalled.add('a')
  expect(stage.tell(append({ term: 1, entryTerms: [1] }))).toEqual([])
  stage.stalled.clear()
  stage.work('a')
  expect(stage.messages).toMatchObject([{ kind: 'append-reply', index: 1 }])
})

test('entries that were replaced and came back are not on disk before they are written again', () => {
  const stage = alone([], ['b', 'c', 'd', 'e'])
  stage.stalled.add('a')
  const { raft } = stage.actor('a')
  const written = (): void => {
    const write = stage.actor('a').writes.shift()
    if (write) raft.persisted(write)
  }
  stage.tell(append({ term: 2, entryTerms: [2] }))
  stage.tell(append({ term: 3, entryTerms: [3] }))
  stage.tell({ from: 'b', to: 'a', term: 4, kind: 'heartbeat', round: 1, commitIndex: 0 })
  stage.tell(append({ term: 4, entryTerms: [2] }))
  // Finished are the writes of term 2's entry, of term 3's in its place, and of term 4's hard state. Term 2's entry must still be written
  // again.
  for (let count = 0; count < 3; count += 1) written()
  expect(stage.tell(append({ term: 4, entryTerms: [2] }))).toEqual([])
})

test('who lacks what is no more in the log is given the state instead, again if that fails, and goes on behind it', () => {
  const stage = leading()
  const { raft } = stage.actor('a')
  stage.tell(appended(1, 'b', 1))
  stage.compact('a', 1)
  const given = { to: 'c', kind: 'snapshot', snapshot: { index: 1, term: 1 } }
  expect(stage.tell(heard(1, 'c', 1))).toMatchObject([given])
  expect(stage.tell(heard(1, 'c', 2))).toEqual([])
  raft.snapshotFailed('c')
  expect(stage.tell(heard(1, 'c', 3))).toMatchObject([given])
  raft.propose(command('x'))
  expect(stage.tell(appended(1, 'c', 1))).toContainEqual(expect.objectContaining({ to: 'c', kind: 'append', previousIndex: 1 }))
})

test('a state takes the place of a log that differs, and an older one is passed over', () => {
  const stage = alone([1, 1, 1, 1])
  const snapshot = { index: 3, term: 2, configuration: group(['a', 'b']) }
  const given = { from: 'b', to: 'a', term: 3, kind: 'snapshot', snapshot } as const
  expect(stage.tell(given)).toMatchObject([{ kind: 'append-reply', index: 3 }])
  expect(stage.actor('a').raft).toMatchObject({
    lastIndex: 3,
    commitIndex: 3,
    configuration: { voters: { incoming: new Set(['a', 'b']) } },
  })
  expect(stage.tell({ ...given, snapshot: { ...snapshot, index: 2 } })).toMatchObject([{ kind: 'append-reply', index: 3 }])
  expect(stage.actor('a').raft.lastIndex).toBe(3)
})

test('a state that a log has gone past leaves what is behind it, which a majority may count on', () => {
  const stage = alone([1, 1, 1, 1])
  const snapshot = { index: 2, term: 1, configuration: group(['a', 'b', 'c']) }
  expect(stage.tell({ from: 'b', to: 'a', term: 1, kind: 'snapshot', snapshot })).toMatchObject([{ kind: 'append-reply', index: 2 }])
  expect(stage.actor('a').raft).toMatchObject({ lastIndex: 4, commitIndex: 2 })
})

test('logs that differ in any way become that of the leader', () => {
  const stage = new Stage()
  const logs = { a: [1, 1, 2, 4, 4], b: [1, 1, 1, 1, 1, 1, 1], c: [1], d: [1, 1, 2, 3, 3, 3], e: [1, 1, 2, 4, 4] }
  for (const [id, log] of Object.entries(logs)) stage.add(id, { voters: Object.keys(logs), log })
  stage.elect('a')
  stage.elect('a')
  for (const id of stage.ids) expect(termsOf(stage.actor(id).raft).slice(0, 5)).toEqual(logs.a)
})

test('what a leader of an older term was told counts for nothing', () => {
  const stage = leading([1])
  for (const from of ['b', 'c']) stage.tell(appended(1, from, 2))
  expect(stage.actor('a').raft.commitIndex).toBe(0)
})
