import { createHash } from 'node:crypto'
import { ByteWriter } from '@dwcp/base'
import type { LogPartition } from '@dwcp/interface'
import { expect, test, vi } from 'vitest'
import { MessageBatcher } from '../../src/group/messages/message-batcher.ts'
import { encodeMessage } from '../../src/wire/message-codec.ts'
import { Journal, read, text } from './journal.ts'
import { TestGroup, type TestMember } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1

async function threesome(options = {}): Promise<TestGroup> {
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  return testGroup
}

const cluster = createHash('sha256').update('dwcp').digest().subarray(0, 16)

function callInto(epoch: number): Uint8Array {
  const call = new ByteWriter()
  call.raw(cluster)
  call.u32(epoch)
  return call.finish()
}

/** Resolves once a member is in that epoch or a later one, and knows a leader there. */
async function reaches({ group }: TestMember, number: number): Promise<void> {
  for await (const { epoch, leader } of group.changes()) if (epoch >= number && leader !== undefined) return
  throw new Error(`"${group.id}" has left before epoch ${number}`)
}

test('commands that are proposed while one epoch follows the other are applied once, in one order, on all members', async () => {
  const testGroup = await threesome()
  const said: Promise<unknown>[] = []
  const say = (n: number): unknown => said.push(testGroup.member(MEMBERS[n % 3] ?? '').log.propose(text(`${n}`), { id: `${n}`, version }))
  for (let n = 0; n < 60; n += 1) say(n)
  const succeeded = testGroup.startNextEpoch()
  for (let n = 60; n < 120; n += 1) say(n)
  const { group } = await succeeded
  for (let n = 120; n < 180; n += 1) say(n)
  await Promise.all(said)
  for (const id of MEMBERS) await testGroup.member(id).log.read(text(''))
  const [first, ...others] = MEMBERS.map((id) => testGroup.member(id).journal.lines)
  expect(first?.toSorted((one, other) => Number(one) - Number(other))).toEqual(Array.from({ length: 180 }, (_, n) => `${n}`))
  for (const lines of others) expect(lines).toEqual(first)
  expect(group.status().epoch).toBeGreaterThan(1)
})

test('the next epoch may have other members, and who comes late is called', async () => {
  const testGroup = await threesome()
  await testGroup.join('d')
  await testGroup.join('e')
  await testGroup.member('a').log.propose(text('first'), { id: 'first', version })
  const { group } = await testGroup.startNextEpoch((leader) => [leader, 'd', 'e'])
  const [left = '', late = ''] = MEMBERS.filter((id) => id !== group.id)
  await testGroup.leave(late)
  await testGroup.member('d').log.propose(text('second'), { id: 'second', version })
  expect(group.status().members.incoming).toEqual([group.id, 'd', 'e'].sort())
  const signal = AbortSignal.timeout(200)
  await expect(testGroup.member(left).log.propose(text('x'), { id: 'x', version, signal })).rejects.toMatchObject({
    code: 'ERR_ACP_SEALED',
  })
  // This node is a member of no epoch until it is added.
  await testGroup.join(late)
  const latest = await testGroup.leader([group.id, 'd', 'e'])
  await latest.group.reconfigure({ addLearners: [late] })
  await reaches(testGroup.member(late), 2)
  expect(read((await testGroup.member(late).log.read(text(''))).result)).toBe('first second')
})

test('members that miss the end of epochs go on in the last one with the state of the others', async () => {
  const testGroup = await threesome()
  const said = Array.from({ length: 8 }, (_, round) => `${round}`)
  for (const round of said) {
    const { group } = await testGroup.leader()
    const late = MEMBERS.find((id) => id !== group.id) ?? ''
    const others = MEMBERS.filter((id) => id !== late)
    for (const other of others) testGroup.network.cut(other, late)
    const told = testGroup.member(late).log.propose(text(round), { id: round, version })
    for (let n = 0; n < 20; n += 1) await testGroup.member(group.id).log.propose(text(`${round}.${n}`), { id: `${round}.${n}`, version })
    await testGroup.startNextEpoch(() => MEMBERS, others)
    for (const other of others) testGroup.network.heal(other, late)
    await told
  }
  for (const id of MEMBERS) await testGroup.member(id).log.read(text(''))
  const [first, ...others] = MEMBERS.map((id) => testGroup.member(id).journal.lines)
  expect(first).toHaveLength(21 * said.length)
  for (const lines of others) expect(lines).toEqual(first)
})

test('who is called into the next epoch applies nothing of the one before any more', async () => {
  const testGroup = await threesome()
  await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  const leader = await testGroup.leader()
  const called = MEMBERS.find((id) => id !== leader.group.id) ?? ''
  const { journal, log } = testGroup.member(called)
  await log.read(text(''))
  await using caller = testGroup.network.transport('caller')
  const beat = encodeMessage({ cluster, epoch: 2 }, { from: 'caller', to: called, term: 1, kind: 'heartbeat', round: 1, commitIndex: 0 })
  const leading = setInterval(() => {
    caller.send(called, 'acp.main.epoch', callInto(2))
    MessageBatcher.of(caller).send(called, 'main#2', beat)
  }, 20)
  await reaches(testGroup.member(called), 2)
  clearInterval(leading)
  // The other members still run, and send it their state.
  await leader.log.propose(text('two'), { id: 'two', version })
  await new Promise((resolve) => setTimeout(resolve, 60))
  expect(journal.lines).toEqual(['one'])
})

test('a call into an epoch that nobody leads is forgotten, also by who ends meanwhile', async () => {
  const testGroup = await threesome()
  await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  await using caller = testGroup.network.transport('caller')
  for (const id of MEMBERS) caller.send(id, 'acp.main.epoch', callInto(99))
  const { disk } = testGroup.member('a')
  await vi.waitFor(() => expect([...disk.values()].filter((log) => log.id.group === 'main')).toHaveLength(2), {
    interval: 1,
    timeout: 20_000,
  })
  // This is the disk that a crash would leave.
  const left = new Map(disk)
  await testGroup.leave('a')
  await testGroup.join('a', left)
  for (const id of MEMBERS) {
    await testGroup.member(id).log.propose(text(id), { id, version })
    await expect.poll(() => [...testGroup.member(id).disk.values()].filter((log) => log.id.group === 'main')).toHaveLength(1)
    expect(testGroup.member(id).group.status().epoch).toBe(1)
  }
})

test('a machine that only some have mounted, and nobody has used, is no part of the state that all must agree on', async () => {
  const testGroup = await threesome()
  await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  testGroup.member('b').group.mount('other', new Journal())
  await testGroup.startNextEpoch()
  for (const id of MEMBERS) await testGroup.member(id).log.propose(text(id), { id, version })
})

/** A journal of newer software, which writes the same state in other bytes. */
class Spaced extends Journal {
  override async *snapshot(): AsyncGenerator<Uint8Array> {
    yield text(` ${JSON.stringify(this.lines)}`)
  }
}

test('a member whose state has other bytes goes on in the next epoch with what the others have', async () => {
  const testGroup = await threesome()
  const notes = MEMBERS.map((id) => testGroup.member(id).group.mount('notes', id === 'c' ? new Spaced() : new Journal()))
  await notes[0]?.propose(text('one'), { id: 'one', version })
  await testGroup.startNextEpoch()
  for (const [n, log] of notes.entries()) await log.propose(text(`${n}`), { id: `${n}`, version })
  for (const log of notes) expect(read((await log.read(text(''))).result)).toBe('one 0 1 2')
  for (const id of MEMBERS) expect(testGroup.member(id).group.status().epoch).toBeGreaterThan(1)
})

test('an epoch that members of different software could not begin begins once they have the same', async () => {
  const testGroup = new TestGroup(['a', 'b'])
  const join = async (id: string, journal: Journal): Promise<LogPartition> => (await testGroup.join(id)).group.mount('notes', journal)
  const [first] = await Promise.all([join('a', new Journal()), join('b', new Spaced())])
  await first.propose(text('one'), { id: 'one', version })
  await testGroup.startNextEpoch()
  for (const id of ['a', 'b']) for await (const { epoch } of testGroup.member(id).group.changes()) if (epoch === 2) break
  await testGroup.leave('a')
  const again = await join('a', new Spaced())
  await again.propose(text('two'), { id: 'two', version })
  expect(read((await again.read(text(''))).result)).toBe('one two')
  expect(testGroup.member('a').group.status().epoch).toBe(2)
})

test('members that end and come back go on in the last epoch', async () => {
  const testGroup = await threesome()
  await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  await testGroup.startNextEpoch()
  await testGroup.member('a').log.propose(text('two'), { id: 'two', version })
  await testGroup.startNextEpoch()
  await testGroup.member('b').log.propose(text('three'), { id: 'three', version })
  for (const id of MEMBERS) await testGroup.leave(id)
  for (const id of MEMBERS) await testGroup.join(id)
  for (const id of MEMBERS) {
    expect(read((await testGroup.member(id).log.read(text(''))).result)).toBe('one two three')
    expect(testGroup.member(id).group.status().epoch).toBeGreaterThan(2)
  }
})
