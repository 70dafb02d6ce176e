import { eventually } from '@dwcp/compliance'
import { describe, expect, test } from 'vitest'
import { createMemoryWal, operatorSigner } from '../../src/internal.ts'
import { read } from './journal.ts'
import { FOUR, groupOf, linesOf, newKeys, OPTIONS, put, sign } from './pbft-group.ts'
import { TestGroup } from './test-group.ts'

/** Lets each member propose one line after the other. The result stops them, and checks that every member has each line once, in order. */
function underLoad(group: TestGroup, names = FOUR): () => Promise<void> {
  let isOver = false
  const write = async (name: string): Promise<readonly string[]> => {
    const lines: string[] = []
    for (let isLast = false; !isLast; lines.push(`${name}${lines.length}`)) {
      isLast = isOver
      await put(group.member(name), `${name}${lines.length}`)
    }
    return lines
  }
  const writing = Promise.all(names.map(write))
  return async () => {
    isOver = true
    const written = await writing
    const [first = '', ...others] = await Promise.all(names.map((name) => linesOf(group.member(name))))
    expect(others).toEqual(others.map(() => first))
    expect(names.map((name) => first.split(' ').filter((line) => line.startsWith(name)))).toEqual(written)
  }
}

describe('a PBFT group', () => {
  test('applies the commands of all members in one order, also among members that do not trust each other', async () => {
    const group = await groupOf(FOUR, {}, FOUR)
    const finish = underLoad(group)
    await eventually(() => expect(group.member('a').journal.lines.length).toBeGreaterThan(100))
    await finish()
    expect(group.member('b').group.status()).toMatchObject({
      protocol: 'pbft',
      faultModel: 'byzantine',
      epoch: 1,
      evidence: [],
      problem: undefined,
    })
  })

  test('replaces a primary that has left, and lets it catch up from a snapshot', async () => {
    const group = await groupOf(FOUR, { snapshotEntries: 10 })
    await put(group.member('a'), 'first')
    await group.leave('a')
    for (let line = 0; line < 120; line += 1) await put(group.member('c'), `line${line}`)
    expect(group.member('c').group.status().primary).not.toBe('a')
    const back = await group.join('a')
    await put(back, 'last')
    expect(back.journal.lines).toEqual((await linesOf(group.member('b'))).split(' '))
    expect(back.journal.lines).toHaveLength(122)
  })

  test('goes on from its disks after all members have stopped, and applies no id twice', async () => {
    const group = await groupOf(FOUR, { snapshotEntries: 10 })
    for (let line = 0; line < 40; line += 1) await put(group.member('b'), `line${line}`)
    for (const name of FOUR) await group.leave(name)
    for (const name of FOUR) await group.join(name)
    expect(read((await put(group.member('d'), 'line39')).result)).toBe('40')
    expect(read((await put(group.member('d'), 'more')).result)).toBe('41')
  })

  test('admits the new key of a member that has lost its disk', async () => {
    const group = await groupOf()
    await put(group.member('a'), 'first')
    await group.leave('d')
    const back = await group.join('d', new Map())
    await put(back, 'second')
    expect([back.group.status().epoch, back.journal.lines]).toEqual([2, ['first', 'second']])
    await group.leave('b')
    await put(group.member('c'), 'third')
  })

  test("changes its members by an operator's order, or when f + 1 members ask for it", async () => {
    const group = await groupOf(FOUR, { electionTimeoutMs: 200 })
    await put(group.member('a'), 'first')
    const added = await group.join('e')
    await group.member('b').group.reconfigure({ add: ['e'] }, { sign })
    await put(added, 'second')
    expect(added.journal.lines).toEqual(['first', 'second'])
    await expect(group.member('a').group.reconfigure({ remove: ['d'] })).rejects.toMatchObject({ code: 'ERR_ACP_ORDER_NEEDED' })
    await added.group.reconfigure({ remove: ['d'] })
    expect(added.group.status()).toMatchObject({ epoch: 3, members: { incoming: ['a', 'b', 'c', 'e'] } })
    await expect(added.group.reconfigure({ remove: ['c'] }, { sign })).rejects.toThrow('at least 4 members')
  })

  test('says what is missing', async () => {
    await expect(groupOf(['a', 'b', 'c'])).rejects.toMatchObject({
      code: 'ERR_ACP_PROTOCOL',
      message: expect.stringContaining('at least 4'),
    })
    const group = new TestGroup(FOUR, { ...OPTIONS, protocol: 'pbft' })
    for (const name of ['a', 'b', 'c']) await group.join(name)
    await eventually(() => expect(group.member('a').group.status().problem).toContain('start d'))
    await put(await group.join('d'), 'first')
    for (const name of ['c', 'd']) await group.leave(name)
    await eventually(() => expect(group.member('a').group.status().problem).toMatch(/no quorum.* c, d/))
  })

  test("begins another cluster from one member's copy", async () => {
    const group = await groupOf(FOUR, { snapshotEntries: 10 })
    for (let line = 0; line < 20; line += 1) await put(group.member('b'), `line${line}`)
    for (const name of FOUR) await group.leave(name)
    const alone = await group.join('b', undefined, { cluster: 'next', recoverFromCluster: 'dwcp', members: ['b'] })
    expect(read((await put(alone, 'more')).result)).toBe('21')
  })
})

describe('the switch', () => {
  test('goes there and back under load, at the word of any member, and loses, doubles and reorders nothing', async () => {
    const group = await groupOf(FOUR, { protocol: 'raft' })
    const finish = underLoad(group)
    const leader = await group.leader()
    const follower = group.member(FOUR.find((name) => name !== leader.group.id) ?? '')
    for (const [at, protocol] of (['pbft', 'raft', 'pbft', 'raft'] as const).entries()) {
      const count = follower.journal.lines.length
      await eventually(() => expect(follower.journal.lines.length).toBeGreaterThan(count + 10))
      await follower.group.reconfigure({ protocol }, { sign })
      expect(follower.group.status()).toMatchObject({ protocol, epoch: at + 2 })
    }
    await finish()
  })

  test('to Raft leaves no log of PBFT on a member that stops right after it, so that older software opens its storage', async () => {
    const group = await groupOf(FOUR, { electionTimeoutMs: 1000 })
    const member = group.member('a')
    await put(member, 'kept')
    await member.group.reconfigure({ protocol: 'raft' }, { sign })
    await group.leave('a')
    const logs = createMemoryWal(member.disk).logs()
    expect(logs.filter((log) => log.group === 'main').map(({ epoch }) => epoch)).toEqual([2])
    expect(await linesOf(await group.join('a'))).toBe('kept')
  })

  test("to Raft needs an operator's signature, and members that trust each other", async () => {
    const { group } = (await groupOf(FOUR, {}, ['d'])).member('a')
    await eventually(() => expect(group.status().primary).toBeDefined())
    await expect(group.reconfigure({ protocol: 'raft' })).rejects.toMatchObject({ code: 'ERR_ACP_ORDER_NEEDED' })
    await expect(group.reconfigure({ protocol: 'raft' }, { sign })).rejects.toThrow('does not trust d')
    const stranger = operatorSigner(newKeys().privateKey)
    await expect(group.reconfigure({ add: [], remove: ['d'], protocol: 'raft' }, { sign: stranger })).rejects.toThrow(
      'not signed with the key',
    )
  })

  test('is refused with too few members, and while one does not answer', async () => {
    const three = await groupOf(['a', 'b', 'c'], { protocol: 'raft' })
    await expect((await three.leader()).group.reconfigure({ protocol: 'pbft' })).rejects.toThrow('at least 4 members')
    const four = await groupOf(FOUR, { protocol: 'raft', electionTimeoutMs: 100 })
    await four.leader()
    await four.member('d').group.close()
    await expect(four.member('a').group.reconfigure({ protocol: 'pbft' })).rejects.toThrow('"d" runs a build without PBFT')
  })

  test('stops and says so if too few members have the same history', async () => {
    const group = await groupOf(FOUR, { protocol: 'raft' })
    await put(await group.leader(), 'first')
    for (const name of ['c', 'd']) {
      await linesOf(group.member(name))
      group.member(name).journal.lines.push('what a lying leader gave only to some')
    }
    const refusal = { code: 'ERR_ACP_OTHER_HISTORY', message: expect.stringContaining('a, b | c, d') }
    await expect(group.member('a').group.reconfigure({ protocol: 'pbft' })).rejects.toMatchObject(refusal)
  })

  test('gives one member with another history the state of the quorum', async () => {
    const group = await groupOf(FOUR, { protocol: 'raft' })
    await put(await group.leader(), 'first')
    await linesOf(group.member('d'))
    group.member('d').journal.lines.push('other')
    await group.member('a').group.reconfigure({ protocol: 'pbft' })
    await put(group.member('d'), 'second')
    expect(group.member('d').journal.lines).toEqual(['first', 'second'])
  })

  test.each([
    { untrusted: [], protocol: 'raft' },
    { untrusted: ['d'], protocol: 'pbft' },
  ])('is left to trust under auto: $protocol if $untrusted are not trusted', async ({ protocol, untrusted }) => {
    const group = await groupOf(FOUR, { protocol: 'auto' }, untrusted)
    await put(group.member('d'), 'first')
    expect(group.member('d').group.status()).toMatchObject({ protocol, epoch: 1 })
  })

  test('comes under auto with a new member that is not trusted', async () => {
    const group = await groupOf(['a', 'b', 'c'], { protocol: 'auto' }, ['d'])
    await put(group.member('a'), 'first')
    const added = await group.join('d')
    await (await group.leader(['a', 'b', 'c'])).group.reconfigure({ add: ['d'] })
    await put(added, 'second')
    expect([added.group.status().protocol, added.journal.lines]).toEqual(['pbft', ['first', 'second']])
  })
})
