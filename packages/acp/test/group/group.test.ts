import { systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { Journal, read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1

async function threesome(options = {}): Promise<TestGroup> {
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  return testGroup
}

test('what any member proposes, all apply in one order, and each is answered once it is applied', async () => {
  const testGroup = await threesome()
  const answers = await Promise.all(
    MEMBERS.flatMap((id) =>
      Array.from({ length: 40 }, (_, n) => testGroup.member(id).log.propose(text(`${id}${n}`), { id: `${id}${n}`, version })),
    ),
  )
  expect(new Set(answers.map(({ result }) => read(result))).size).toBe(120)
  for (const id of MEMBERS) await testGroup.member(id).log.read(text(''))
  const [first, ...others] = MEMBERS.map((id) => testGroup.member(id).journal.lines)
  expect(first).toHaveLength(120)
  for (const lines of others) expect(lines).toEqual(first)
})

test('a read sees all that was answered before it, wherever it is asked', async () => {
  const testGroup = await threesome()
  for (let n = 0; n < 20; n += 1) {
    await testGroup.member(MEMBERS[n % 3] ?? 'a').log.propose(text(`${n}`), { id: `${n}`, version })
    const { result } = await testGroup.member(MEMBERS[(n + 1) % 3] ?? 'a').log.read(text(''))
    expect(read(result).split(' ')).toHaveLength(n + 1)
  }
})

test('the group goes on without its leader, which learns what it missed when it comes back', async () => {
  const testGroup = await threesome()
  await testGroup.member('a').log.propose(text('before'), { id: 'before', version })
  const former = await testGroup.leader()
  await testGroup.leave(former.group.id)
  const left = MEMBERS.filter((id) => id !== former.group.id)
  const [one = ''] = left
  await testGroup.member(one).log.propose(text('between'), { id: 'between', version })
  const { log } = await testGroup.join(former.group.id)
  expect(read((await log.read(text(''))).result)).toBe('before between')
})

test('the same command said again is applied once, and answered as before', async () => {
  const testGroup = await threesome()
  const once = await testGroup.member('a').log.propose(text('x'), { id: 'same', version })
  const again = await testGroup.member('b').log.propose(text('x'), { id: 'same', version })
  expect(read(again.result)).toBe(read(once.result))
  expect(read((await testGroup.member('c').log.read(text(''))).result)).toBe('x')
})

test('who is cut off is not answered, and says whether what it proposed may still happen', async () => {
  const testGroup = await threesome()
  const { group, log } = await testGroup.leader()
  await log.propose(text('before'), { id: 'before', version })
  for (const other of MEMBERS.filter((id) => id !== group.id)) testGroup.network.cut(group.id, other)
  const given = AbortSignal.timeout(50)
  await expect(log.propose(text('lost?'), { id: 'lost', version, signal: given })).rejects.toMatchObject({
    code: 'ERR_LOG_OUTCOME_UNKNOWN',
    retryable: true,
  })
  await expect(log.read(text(''), { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
  const others = await testGroup.leader(MEMBERS.filter((id) => id !== group.id))
  await others.log.propose(text('kept'), { id: 'kept', version })
  for (const other of MEMBERS) if (other !== group.id) testGroup.network.heal(group.id, other)
  const { result } = await log.read(text(''))
  expect(read(result)).toContain('kept')
})

test('a member that lacks more than the log holds is given the state', async () => {
  const testGroup = await threesome({ snapshotEntries: 20 })
  await testGroup.leader()
  await testGroup.leave('c')
  for (let n = 0; n < 100; n += 1) await testGroup.member('a').log.propose(text(`${n}`), { id: `${n}`, version })
  const { journal, log } = await testGroup.join('c')
  await log.read(text(''))
  expect(journal.lines).toEqual(Array.from({ length: 100 }, (_, n) => `${n}`))
})

test('members come and go while commands are applied', async () => {
  const testGroup = await threesome()
  await testGroup.join('d')
  await testGroup.join('e')
  const leader = await testGroup.leader()
  await leader.log.propose(text('first'), { id: 'first', version })
  await leader.group.reconfigure({ add: ['d', 'e'], remove: ['a', 'b', 'c'].filter((id) => id !== leader.group.id).slice(0, 1) })
  const { members } = leader.group.status()
  expect(members.outgoing).toEqual([])
  expect(members.incoming).toHaveLength(4)
  await testGroup.member('d').log.propose(text('second'), { id: 'second', version })
  expect(read((await testGroup.member('e').log.read(text(''))).result)).toBe('first second')
  const follower = members.incoming.find((id) => id !== leader.group.id) ?? ''
  await expect(testGroup.member(follower).group.reconfigure({ remove: ['d'] })).rejects.toMatchObject({ code: 'ERR_ACP_NOT_LEADER' })
})

test('leadership is handed over without a time in which nobody leads', async () => {
  const testGroup = await threesome()
  const { group } = await testGroup.leader()
  const next = MEMBERS.find((id) => id !== group.id) ?? ''
  await group.transferLeadership(next)
  expect((await testGroup.leader()).group.id).toBe(next)
})

test('a machine that is mounted late gets all that was for it, and what is behind waits', async () => {
  const testGroup = await threesome()
  const { group } = testGroup.member('a')
  const late = new Journal()
  const later = new Journal()
  const log = group.mount('late', late)
  const proposed = log.propose(text('hello'), { id: 'hello', version })
  await proposed
  testGroup.member('b').group.mount('late', later)
  await testGroup.member('b').log.propose(text('behind'), { id: 'behind', version })
  expect([late.lines, later.lines]).toEqual([['hello'], ['hello']])
})

test('whoever has left says so', async () => {
  const testGroup = await threesome()
  const { group, log } = testGroup.member('a')
  const waiting = (await testGroup.leader()) && log.read(text(''))
  await waiting
  await group.close()
  await expect(log.propose(text('x'), { id: 'x', version })).rejects.toMatchObject({ code: 'ERR_ACP_CLOSED' })
  await expect(log.read(text(''))).rejects.toMatchObject({ code: 'ERR_ACP_CLOSED' })
  await expect(group.reconfigure({ remove: ['b'] })).rejects.toBeInstanceOf(Error)
})

test('what nobody could read does not get into the log, and a machine that throws ends its own member alone', async () => {
  const testGroup = await threesome()
  const { group } = await testGroup.leader()
  const other = testGroup.member(MEMBERS.find((id) => id !== group.id) ?? '')
  // This is a proposal that ends within its first name.
  other.transport.send(group.id, 'acp.main.ask', Uint8Array.of(0, 0, 9, 1))
  await other.log.propose(text('x'), { id: 'x', version })
  expect(read((await other.log.read(text(''))).result)).toBe('x')
  other.journal.apply = () => {
    throw new Error('a defect of the machine')
  }
  await expect(other.log.propose(text('y'), { id: 'y', version })).rejects.toMatchObject({ code: 'ERR_LOG_OUTCOME_UNKNOWN' })
  const { result } = await testGroup.member(group.id).log.read(text(''))
  expect(read(result)).toBe('x y')
})

test('a change of members that another leader did not have is not said to be made', async () => {
  const testGroup = await threesome()
  const { group } = await testGroup.leader()
  const others = MEMBERS.filter((id) => id !== group.id)
  for (const other of others) testGroup.network.cut(group.id, other)
  const changed = group.reconfigure({ add: ['d'] })
  changed.catch(() => undefined)
  await testGroup.leader(others)
  for (const other of others) testGroup.network.heal(group.id, other)
  await expect(changed).rejects.toMatchObject({ code: 'ERR_ACP_NOT_LEADER' })
})

test('the time that comes with commands goes on as it was where a clock is set, also after a restart', async () => {
  let aheadMs = 0
  // The group has one member, because another leader's clock could be slightly behind.
  const testGroup = new TestGroup(['a'], { clock: { ...systemClock, nowMs: () => Date.now() + aheadMs } })
  class Times extends Journal {
    override apply({ timeMs }: Parameters<Journal['apply']>[0]): Uint8Array {
      return text(`${timeMs}`)
    }
  }
  const begin = async (): Promise<(id: string) => Promise<{ timeMs: number; fromMs: number; untilMs: number }>> => {
    const log = (await testGroup.join('a')).group.mount('times', new Times())
    return async (id) => {
      const fromMs = performance.now()
      const { result } = await log.propose(text(id), { id, version })
      return { timeMs: Number(read(result)), fromMs, untilMs: performance.now() }
    }
  }
  const tell = await begin()
  const first = await tell('first')
  aheadMs = 3_600_000
  for (let n = 0; n < 50; n += 1) await tell(`${n}`)
  const ahead = await tell('ahead')
  expect(ahead.timeMs - first.timeMs).toBeLessThanOrEqual(ahead.untilMs - first.fromMs + 1)
  expect(ahead.timeMs - first.timeMs).toBeGreaterThanOrEqual(ahead.fromMs - first.untilMs - 1)
  await testGroup.leave('a')
  aheadMs = 0
  const tellAgain = await begin()
  const next = await tellAgain('next')
  await new Promise((resolve) => setTimeout(resolve, 50))
  const last = await tellAgain('last')
  expect(last.timeMs - next.timeMs).toBeGreaterThanOrEqual(last.fromMs - next.untilMs - 1)
  expect(last.timeMs - first.timeMs).toBeLessThanOrEqual(last.untilMs - first.fromMs + 1)
})
