import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { committedIndex, countVotes, isVoter, type MemberId, type Voters, votersOf } from './quorum.ts'

const IDS = Array.from('abcdefghijk')
const members = fc.uniqueArray(fc.constantFrom(...IDS), { maxLength: 9 }).map((ids): ReadonlySet<MemberId> => new Set(ids))
const anyVoters: fc.Arbitrary<Voters> = fc.record({ incoming: members, outgoing: fc.oneof(fc.constant(new Set<MemberId>()), members) })
const perMember = <T>(value: fc.Arbitrary<T>) => fc.dictionary(fc.constantFrom(...IDS), value).map((all) => new Map(Object.entries(all)))

const halves = ({ incoming, outgoing }: Voters) => [incoming, outgoing].filter((half) => half.size > 0)
const isMajority = (some: readonly MemberId[], half: ReadonlySet<MemberId>) => some.filter((id) => half.has(id)).length * 2 > half.size

test('an index is committed when a majority of every configuration has it, and the next one is not', async () => {
  await fc.assert(
    fc.property(anyVoters, perMember(fc.nat(12)), (voters, indexes) => {
      const isCommitted = (index: number) => {
        const having = votersOf(voters).filter((id) => (indexes.get(id) ?? 0) >= index)
        return halves(voters).every((half) => isMajority(having, half))
      }
      const highest = Array.from({ length: 14 }, (_, index) => index).findLast(isCommitted)
      const expected = halves(voters).length === 0 ? Number.POSITIVE_INFINITY : highest
      expect(committedIndex(voters, (id) => indexes.get(id))).toBe(expected)
    }),
    { numRuns: 1000 },
  )
})

test('a vote is decided when nothing that those who are silent may answer can change it', async () => {
  await fc.assert(
    fc.property(anyVoters, perMember(fc.boolean()), (voters, answers) => {
      const isWonIf = (silentSay: boolean) => {
        const yes = votersOf(voters).filter((id) => answers.get(id) ?? silentSay)
        return halves(voters).every((half) => isMajority(yes, half))
      }
      const expected = isWonIf(false) ? 'won' : isWonIf(true) ? 'pending' : 'lost'
      expect(countVotes(voters, (id) => answers.get(id))).toBe(expected)
    }),
    { numRuns: 1000 },
  )
})

test('it does not matter which of two configurations is the older, nor whether one is joint with itself', async () => {
  await fc.assert(
    fc.property(anyVoters, perMember(fc.nat(12)), perMember(fc.boolean()), ({ incoming, outgoing }, indexes, answers) => {
      const outcome = (voters: Voters) => [committedIndex(voters, (id) => indexes.get(id)), countVotes(voters, (id) => answers.get(id))]
      expect(outcome({ incoming: outgoing, outgoing: incoming })).toEqual(outcome({ incoming, outgoing }))
      expect(outcome({ incoming, outgoing: incoming })).toEqual(outcome({ incoming, outgoing: new Set() }))
    }),
    { numRuns: 200 },
  )
})

test('the voters of a joint configuration are those of both, each once and sorted', () => {
  const voters: Voters = { incoming: new Set(['d', 'b']), outgoing: new Set(['c', 'b', 'a']) }
  expect(votersOf(voters)).toEqual(['a', 'b', 'c', 'd'])
  expect(['a', 'd', 'e'].map((id) => isVoter(voters, id))).toEqual([true, true, false])
})
