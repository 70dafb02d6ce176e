import { expect, test } from 'vitest'
import { read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1
const signalled = () => ({ version, signal: AbortSignal.timeout(500) })

async function begun(): Promise<TestGroup> {
  const testGroup = new TestGroup(MEMBERS)
  for (const id of MEMBERS) await testGroup.join(id)
  await testGroup.leader()
  await testGroup.member('a').log.propose(text('first'), { id: 'first', version })
  for (const id of MEMBERS) await testGroup.member(id).log.read(text(''))
  for (const id of MEMBERS) await testGroup.leave(id)
  return testGroup
}

test.each([[['a']], [['a', 'd']], [['b', 'c']], [[]]])(
  'a member of a group that exists decides nothing with %j, whatever it is started with',
  async (members) => {
    const testGroup = await begun()
    const { group, log } = await testGroup.join('a', undefined, { members })
    await expect(log.propose(text('alone'), { id: 'alone', ...signalled() })).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
    expect(group.status()).toMatchObject({ members: { incoming: MEMBERS }, ignoredMembers: members.length > 0 ? members : undefined })
    await testGroup.join('b')
    await log.propose(text('second'), { id: 'second', version })
    expect(read((await log.read(text(''))).result)).toBe('first second')
  },
)

test('what was stored without a record of the first members is taken with those given, unless they cannot be right', async () => {
  const testGroup = await begun()
  const withoutRecord = (id: string): void => {
    const { disk } = testGroup.member(id)
    for (const [name, log] of disk) if (log.id.group.endsWith('#members')) disk.delete(name)
  }
  for (const id of MEMBERS) withoutRecord(id)
  // Two of the members have voted for the third.
  const alone = await Promise.allSettled(MEMBERS.map((id) => testGroup.join(id, undefined, { members: [id] })))
  const refused = alone.filter((one) => one.status === 'rejected')
  expect(refused).toHaveLength(2)
  for (const { reason } of refused) expect(reason).toMatchObject({ code: 'ERR_ACP_OTHER_MEMBERS' })
})

test('before a group has begun, its members can be named anew', async () => {
  const testGroup = new TestGroup(MEMBERS)
  await testGroup.join('a')
  await testGroup.leave('a')
  const { group, log } = await testGroup.join('a', undefined, { members: ['a'] })
  await log.propose(text('alone'), { id: 'alone', version })
  expect(group.status().ignoredMembers).toBeUndefined()
})

test('whoever is started with the present members, or with the first ones, is told nothing', async () => {
  const testGroup = await begun()
  for (const id of ['a', 'b', 'd']) await testGroup.join(id, undefined, id === 'd' ? { members: [] } : {})
  const leader = await testGroup.leader(['a', 'b'])
  await leader.group.reconfigure({ add: ['d'], remove: ['c'] })
  await testGroup.leave('b')
  for (const members of [MEMBERS, ['d', 'b', 'a']]) {
    const { group } = await testGroup.join('b', undefined, { members })
    expect(group.status().ignoredMembers).toBeUndefined()
    await testGroup.leave('b')
  }
})
