// Members that have nothing on their disks: new ones, and those that lost what they had (src/raft/voting-status.ts).
import { expect, test } from 'vitest'
import { group, Stage, TIMEOUT_MS } from '../stage.ts'
import { append, command, vote } from './said.ts'

const VOTERS = ['a', 'b', 'c']

const newcomers = (): Stage => {
  const stage = new Stage()
  for (const [index, id] of VOTERS.entries()) stage.add(id, { voters: VOTERS, recoveryNumber: index + 1 })
  return stage
}

/** Member a leads, and all three have the committed entries. */
const begun = (): Stage => {
  const stage = newcomers()
  stage.elect('a')
  stage.actor('a').raft.propose(command('x'))
  for (let round = 0; round < 3; round += 1) {
    stage.pass('a', 200)
    stage.settle()
  }
  return stage
}

const canVote = (stage: Stage, id: string): boolean => stage.actor(id).disk.recoveryNumber === undefined

test('a group begins once all of its first voters are there, and goes on with a majority', () => {
  const stage = newcomers()
  stage.cut.add('c')
  expect(stage.elect('a').role).not.toBe('leader')
  stage.cut.clear()
  expect(stage.elect('a').role).toBe('leader')
  stage.cut.add('c')
  stage.actor('a').raft.propose(command('x'))
  stage.work('a')
  stage.settle()
  expect(stage.actor('a').raft.commitIndex).toBe(2)
  stage.cut.add('a')
  stage.cut.delete('c')
  stage.pass('c', TIMEOUT_MS)
  expect(stage.elect('b').role).toBe('leader')
})

test('whoever began a group does not begin another one, and one that lost its disk since cannot', () => {
  const stage = newcomers()
  stage.elect('a')
  stage.cut.add('c')
  // Member c never got the entries of a and b, and has an empty log, too.
  stage.replaceDisk('a', 11)
  stage.replaceDisk('b', 12)
  stage.restart('c')
  stage.cut.clear()
  for (const id of [...VOTERS, ...VOTERS]) expect(stage.elect(id).role).not.toBe('leader')
})

test.each(['as it is', 'after another start', 'with a state in place of its log'])(
  'what a member committed alone, in a group that it began apart, is not replaced by what another has: %s',
  (how) => {
    const stage = new Stage()
    for (const [id, recoveryNumber] of Object.entries({ a: 5, b: 7 })) {
      stage.add(id, { voters: [id], recoveryNumber })
      stage.elect(id).propose(command(id))
      stage.work(id)
    }
    const { term } = stage.actor('b').raft
    expect(stage.actor('a').raft.commitIndex).toBe(2)
    if (how === 'after another start') stage.restart('a')
    if (how === 'with a state in place of its log') stage.compact('a', 2)
    expect(() => stage.tell(append({ term, entryTerms: [term, term], commitIndex: 2 }))).toThrow('different groups')
    const snapshot = { index: 9, term, configuration: group(['b']) }
    expect(() => stage.tell({ from: 'b', to: 'a', term, kind: 'snapshot', snapshot })).toThrow('different groups')
  },
)

test('a voter that lost its disk does not help to elect one who lacks what it had acknowledged', () => {
  const stage = begun()
  expect(VOTERS.every((id) => canVote(stage, id))).toBe(true)
  stage.cut.add('c')
  stage.actor('a').raft.propose(command('y'))
  stage.work('a')
  stage.settle()
  expect(stage.actor('a').raft.commitIndex).toBe(3)
  stage.cut.add('a')
  stage.cut.delete('c')
  stage.replaceDisk('b', 22)
  for (const id of ['b', 'c', 'b', 'c']) expect(stage.elect(id).role).not.toBe('leader')
  stage.cut.clear()
  stage.elect('a')
  expect(stage.actor('a').raft.role).toBe('leader')
  expect(stage.actor('c').raft.lastIndex).toBeGreaterThan(3)
})

test('its word counts again once the others have committed without it what was made after it came back', () => {
  const stage = begun()
  stage.cut.add('c')
  stage.replaceDisk('b', 22)
  stage.pass('a', 200)
  stage.settle()
  const { raft } = stage.actor('a')
  expect(raft.newcomers).toEqual(['b'])
  raft.propose(command('y'))
  stage.work('a')
  stage.settle()
  // The member has all entries, and still does not count towards a majority.
  expect(stage.actor('b').raft.lastIndex).toBe(raft.lastIndex)
  expect(raft.commitIndex).toBe(2)
  expect(canVote(stage, 'b')).toBe(false)
  stage.cut.clear()
  for (let round = 0; round < 3; round += 1) {
    stage.pass('a', 200)
    stage.settle()
  }
  expect(canVote(stage, 'b')).toBe(true)
  expect(raft.newcomers).toEqual([])
  stage.cut.add('c')
  raft.propose(command('z'))
  stage.work('a')
  stage.settle()
  expect(raft.commitIndex).toBe(raft.lastIndex)
})

test('it votes for nobody else in the term in which it got its word back', () => {
  const stage = begun()
  stage.replaceDisk('b', 22)
  for (let round = 0; round < 3; round += 1) {
    stage.pass('a', 200)
    stage.settle()
  }
  expect(canVote(stage, 'b')).toBe(true)
  stage.restart('b')
  const { lastIndex, term } = stage.actor('a').raft
  const [reply] = stage.tell({ ...vote(term, [lastIndex, term]), from: 'c', to: 'b' })
  expect(reply).toMatchObject({ kind: 'vote-reply', isGranted: false })
})

test('where two of three lost their disks, nobody leads', () => {
  const stage = begun()
  stage.replaceDisk('b', 22)
  stage.replaceDisk('c', 23)
  stage.restart('a')
  for (const id of [...VOTERS, ...VOTERS]) expect(stage.elect(id).role).not.toBe('leader')
})

test('a read does not rest on one that lost its disk', () => {
  const stage = begun()
  stage.cut.add('c')
  stage.replaceDisk('b', 22)
  stage.actor('a').raft.read(1)
  stage.work('a')
  stage.settle()
  expect(stage.actor('a').reads).toEqual([])
})

test('a member whose disk went back finds that out by what its leader knows', () => {
  const stage = new Stage()
  stage.add('a', { voters: VOTERS, log: [1] })
  expect(() => stage.tell({ from: 'b', to: 'a', term: 1, kind: 'heartbeat', round: 1, commitIndex: 2 })).toThrow('its disk went back')
  expect(stage.tell(append({ term: 1, previous: { index: 1, term: 1 } })).length).toBe(1)
})

test('no change of members leaves too few who have a say', () => {
  const stage = begun()
  stage.cut.add('b')
  stage.replaceDisk('c', 23)
  const { raft } = stage.actor('a')
  stage.pass('a', 200)
  stage.settle()
  expect(raft.newcomers).toEqual(['c'])
  expect(raft.reconfigure([{ kind: 'remove', member: 'b' }])).toEqual({ refused: 'no-majority' })
})
