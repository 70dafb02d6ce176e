import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { Journal, read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']

/** A journal of other software, with the given command versions. */
class NewerJournal extends Journal {
  override readonly versions: readonly [number, number]

  constructor(max: number) {
    super()
    this.versions = [1, max]
  }
}

test('commands are of the highest version that all members can apply, once all have said so', async () => {
  const testGroup = new TestGroup(MEMBERS)
  const groups = await Promise.all(MEMBERS.map(async (id) => (await testGroup.join(id)).group))
  const [a, b, c] = groups
  if (!a || !b || !c) throw new RangeError('three have joined')
  const one = a.mount('newer', new NewerJournal(3))
  const two = b.mount('newer', new NewerJournal(2))
  expect(one.version).toBe(1)
  await expect(one.propose(text('x'), { id: 'x', version: 2 })).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
  // The third member has not reported its versions yet. The others can still use the old one.
  await one.propose(text('first'), { id: 'first', version: one.version })
  const late = c.mount('newer', new NewerJournal(3))
  await eventually(() => expect([one, two, late].filter(({ version }) => version !== 2)).toEqual([]))
  await one.propose(text('second'), { id: 'second', version: 2 })
  expect(read((await late.read(text(''))).result)).toBe('first second')
})

test('a member that comes back with older software than the group has agreed on is told so, and the others go on', async () => {
  const testGroup = new TestGroup(MEMBERS, { snapshotEntries: 20 })
  const groups = await Promise.all(MEMBERS.map(async (id) => (await testGroup.join(id)).group))
  const logs = groups.map((group) => group.mount('newer', new NewerJournal(2)))
  const [log] = logs
  if (!log) throw new RangeError('three have joined')
  await eventually(() => expect(logs.filter(({ version }) => version !== 2)).toEqual([]))
  const say = (id: string): Promise<unknown> => log.propose(text(id), { id, version: 2 })
  await say('before')
  await testGroup.leave('c')
  // The member learns the version from the log the first time, and from a snapshot the second time.
  for (const from of [0, 40]) {
    const { group } = await testGroup.join('c')
    const older = group.mount('newer', new NewerJournal(1))
    await expect(older.read(text(''))).rejects.toMatchObject({ code: 'ERR_ACP_VERSION', details: { machine: 'newer', version: 2 } })
    await testGroup.leave('c')
    for (let n = from; n < from + 40; n += 1) await say(`${n}`)
  }
  const { group } = await testGroup.join('c')
  const again = group.mount('newer', new NewerJournal(2))
  expect(read((await again.read(text(''))).result).split(' ')).toHaveLength(81)
})

test('the group agrees without an absent learner, which is told so if it comes back with less than was promised', async () => {
  const testGroup = new TestGroup(['a'], { learnerVersions: new Map([['newer', [1, 2]]]) })
  await testGroup.join('a')
  const { group } = await testGroup.leader()
  await group.reconfigure({ addLearners: ['away'] })
  const log = group.mount('newer', new NewerJournal(3))
  await eventually(() => expect(log.version).toBe(2))
  await log.propose(text('new'), { id: 'new', version: 2 })

  const comeBack = async (max: number) =>
    (await testGroup.join('away', undefined, { members: [] })).group.mount('newer', new NewerJournal(max)).read(text(''))
  await expect(comeBack(1)).rejects.toMatchObject({ code: 'ERR_ACP_VERSION', message: expect.stringContaining('install') })
  await testGroup.leave('away')
  expect(read((await comeBack(2)).result)).toBe('new')
})
