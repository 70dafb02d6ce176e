import { isDwcpError } from '@dwcp/interface'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type ConfigurationChange, enterJoint, leaveJoint, simpleChange } from './changes.ts'
import { type Configuration, configurationFrom, isJoint, NO_MEMBERS, stateOf } from './configuration.ts'
import { countVotes, type MemberId } from './quorum.ts'

const MEMBERS = ['a', 'b', 'c', 'd', 'e']
const GROUPS = Array.from({ length: 2 ** MEMBERS.length }, (_, bits) => new Set(MEMBERS.filter((_member, at) => bits & (1 << at))))

const anyChanges = fc.array(
  fc.record<ConfigurationChange>({ kind: fc.constantFrom('add', 'add-learner', 'remove'), member: fc.constantFrom(...MEMBERS) }),
  { maxLength: 6 },
)
const anySteps = fc.array(fc.tuple(anyChanges, fc.boolean()), { maxLength: 10 })

const voters = (...incoming: MemberId[]) => configurationFrom({ ...stateOf(NO_MEMBERS), incoming })
const add = (member: MemberId): ConfigurationChange => ({ kind: 'add', member })
const addLearner = (member: MemberId): ConfigurationChange => ({ kind: 'add-learner', member })
const remove = (member: MemberId): ConfigurationChange => ({ kind: 'remove', member })
const refusedWith = (code: string, retryable = false) => expect.objectContaining({ code, retryable })

/** Whether two separate majorities are possible, one in each configuration. */
function canDisagree(one: Configuration, other: Configuration): boolean {
  return GROUPS.some(
    (group) =>
      countVotes(one.voters, (member) => group.has(member)) === 'won' && countVotes(other.voters, (member) => !group.has(member)) === 'won',
  )
}

test('no majority of a configuration can decide against one of the next, from any voters to any others', () => {
  const simple = { made: 0, refused: 0 }
  for (const before of GROUPS.filter((group) => group.size > 0)) {
    for (const after of GROUPS.filter((group) => group.size > 0)) {
      const now = voters(...before)
      const changes = MEMBERS.map((member) => (after.has(member) ? add(member) : remove(member)))
      const joint = enterJoint(now, changes, false)
      const then = leaveJoint(joint)
      expect(then).toEqual(voters(...after))
      expect([canDisagree(now, joint), canDisagree(joint, then)]).toEqual([false, false])
      try {
        expect(simpleChange(now, changes)).toEqual(then)
        expect(canDisagree(now, then)).toBe(false)
        simple.made += 1
      } catch (error) {
        if (!isDwcpError(error, 'ERR_ACP_MANY_VOTERS')) throw error
        simple.refused += 1
      }
    }
  }
  // Each of 31 sets of voters can stay as it is or change one voter in five ways, except for five changes that would leave no voter.
  expect(simple).toEqual({ made: 31 + 31 * 5 - 5, refused: 31 * 31 - (31 + 31 * 5 - 5) })
})

test('whatever is changed, in any order, gives a configuration that can be written and read, and leaves the one before as it was', async () => {
  await fc.assert(
    fc.property(anySteps, (steps) => {
      let now = voters('a', 'b', 'c')
      for (const [changes, leavesItself] of steps) {
        const before = structuredClone(now)
        const next = isJoint(now) ? leaveJoint(now) : enterJoint(now, [...changes, add('a')], leavesItself)
        expect(now).toEqual(before)
        expect(configurationFrom(stateOf(next))).toEqual(next)
        now = next
      }
    }),
    { numRuns: 200 },
  )
})

test('changes made one by one and through a joint configuration lead to the same one', async () => {
  await fc.assert(
    fc.property(anyChanges, (changes) => {
      // One member always votes, so that no change leaves the group without voters.
      const start = voters('a', 'b', 'z')
      const oneByOne = changes.reduce((configuration, change) => simpleChange(configuration, [change]), start)
      expect(leaveJoint(enterJoint(start, changes, true))).toEqual(oneByOne)
    }),
    { numRuns: 300 },
  )
})

test('a voter who is to be a learner decides until the joint configuration is left', () => {
  const joint = enterJoint(voters('a', 'b', 'c'), [addLearner('c'), addLearner('d')], true)
  expect(stateOf(joint)).toEqual({
    incoming: ['a', 'b'],
    outgoing: ['a', 'b', 'c'],
    learners: ['d'],
    learnersNext: ['c'],
    leavesItself: true,
  })
  const left = leaveJoint(joint)
  expect(isJoint(left)).toBe(false)
  expect(stateOf(left)).toEqual({ incoming: ['a', 'b'], outgoing: [], learners: ['c', 'd'], learnersNext: [], leavesItself: false })
})

test('refuses what could split the group or leave nobody to decide, and says whether it may be tried again', () => {
  const group = voters('a', 'b', 'c')
  const joint = enterJoint(group, [], false)
  expect(() => simpleChange(joint, [add('d')])).toThrow(refusedWith('ERR_ACP_CONFIGURATION_JOINT', true))
  expect(() => enterJoint(joint, [], true)).toThrow(refusedWith('ERR_ACP_CONFIGURATION_JOINT', true))
  expect(() => leaveJoint(group)).toThrow(refusedWith('ERR_ACP_CONFIGURATION_NOT_JOINT'))
  expect(() => enterJoint(NO_MEMBERS, [add('a')], true)).toThrow(refusedWith('ERR_ACP_CONFIGURATION_EMPTY'))
  expect(() => enterJoint(voters('a'), [remove('a')], true)).toThrow(refusedWith('ERR_ACP_LAST_VOTER'))
  expect(() => simpleChange(group, [remove('a'), add('d')])).toThrow(
    expect.objectContaining({ code: 'ERR_ACP_MANY_VOTERS', details: { members: ['a', 'd'] } }),
  )
})
