// How an epoch ends, and the next begins (docs/internals/consensus.md, "Epochs").
import { expect, test } from 'vitest'
import { stateOf } from '../../../src/raft/configuration.ts'
import { Raft } from '../../../src/raft/raft.ts'
import { group, type Stage } from '../stage.ts'
import { append, appended, command, leading } from './said.ts'

const NEXT = stateOf(group(['a', 'b']))

/** Member a leads, and the second entry of its log ends the epoch. */
const sealed = (): Stage => {
  const stage = leading()
  stage.tell(appended(1, 'b', 1))
  expect(stage.actor('a').raft.seal(NEXT, 'it is time')).toEqual({ index: 2, term: 1 })
  stage.work('a')
  return stage
}

test('a leader whose log is sealed refuses proposals, changes of members, seals and reads', () => {
  const { raft } = sealed().actor('a')
  expect(raft.propose(command('late'))).toEqual({ refused: 'sealed' })
  expect(raft.reconfigure([{ kind: 'remove', member: 'c' }])).toEqual({ refused: 'sealed' })
  expect(raft.seal(NEXT, 'once more')).toEqual({ refused: 'sealed' })
  expect(raft.read(1)).toBe(false)
})

test('truncating the seal entry unseals the log', () => {
  const stage = sealed()
  stage.tell(append({ term: 2, previous: { index: 1, term: 1 }, entryTerms: [2] }))
  expect(stage.actor('a').raft.isSealed).toBe(false)
})

test('the seal entry stays in the log for the members that have not received it', () => {
  const stage = sealed()
  stage.tell(appended(1, 'b', 2))
  const { raft } = stage.actor('a')
  expect(raft.commitIndex).toBe(2)
  expect(raft.markAt(2)).toBeUndefined()
  expect(raft.markAt(1)).toMatchObject({ index: 1 })
})

test('a seal is refused if the next epoch would depend on members that are not admitted to this one', () => {
  const stage = leading()
  stage.tell(appended(1, 'b', 1))
  stage.tell(appended(1, 'c', 0, 7))
  const { raft } = stage.actor('a')
  expect(raft.seal(stateOf(group(['c'])), 'of no use')).toEqual({ refused: 'no-majority' })
  expect(raft.seal(stateOf(group(['a', 'b', 'c'])), 'two will do')).toMatchObject({ term: 1 })
})

test('a member stops if it ended the previous epoch in another state than the majority', () => {
  const snapshot = { index: 9, term: 0, configuration: group(['a', 'b', 'c']) }
  const raft = new Raft('a', { term: 0, vote: undefined, recoveryNumber: 5, bootstrapId: 5, snapshot, entries: [] }, 1)
  const first = (admissionNumber: number) =>
    append({ term: 1, previous: { index: 9, term: 0 }, entryTerms: [1], payload: { kind: 'admission', admissionNumber } })
  expect(() => raft.step(first(6))).toThrow('was not that of the others')
  expect(() => raft.step(first(5))).not.toThrow()
})

test('at the start of an epoch a campaign is soon repeated, ever more slowly, until a leader is heard', () => {
  const snapshot = { index: 9, term: 0, configuration: group(['a', 'b', 'c']) }
  const begin = () => {
    const raft = new Raft('b', { term: 0, vote: undefined, recoveryNumber: 5, bootstrapId: 5, snapshot, entries: [] }, 1)
    raft.epochBegan()
    return raft
  }
  const campaignsOf = (raft: Raft) => Array.from({ length: 8000 }, (_, ms) => ms).filter((ms) => raft.tick(60_000 + ms))
  const campaigns = campaignsOf(begin())
  const waits = campaigns.slice(1).map((ms, at) => ms - (campaigns[at] ?? 0))
  expect(waits[0]).toBeLessThan(64)
  expect(Math.min(...waits.slice(5))).toBeGreaterThanOrEqual(1000)
  const led = begin()
  led.tick(60_000)
  led.step({
    ...append({ term: 1, previous: { index: 9, term: 0 }, entryTerms: [1], payload: { kind: 'admission', admissionNumber: 5 } }),
    from: 'a',
    to: 'b',
  })
  expect(campaignsOf(led)[0]).toBeGreaterThanOrEqual(1000)
})

test('a member that lost its disk is not admitted to a sealed epoch, since it may have taken part in the next', () => {
  const stage = sealed()
  const { raft } = stage.actor('a')
  stage.tell(appended(1, 'c', 0, 7))
  expect(raft.lastIndex).toBe(2)
  const open = leading()
  open.tell(appended(1, 'b', 1))
  open.tell(appended(1, 'c', 0, 7))
  expect(open.actor('a').raft.lastIndex).toBe(2)
})
