// What is built on the log runs on PBFT as it does on Raft.
import { createMemoryNetwork, eventually } from '@dwcp/compliance'
import { silentLogger } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { openKv } from '../../src/index.ts'
import { Journal, read, text } from './journal.ts'
import { FOUR, groupOf, linesOf, OPTIONS, put, sign } from './pbft-group.ts'
import { TestGroup } from './test-group.ts'

test('the same id is applied once across a switch, in both directions and on any member', async () => {
  const group = await groupOf(FOUR, { protocol: 'raft' })
  const placeOf = async (name: string, line: string): Promise<string> => read((await put(group.member(name), line)).result)
  await placeOf('a', 'one')
  await group.member('b').group.reconfigure({ protocol: 'pbft' })
  expect([await placeOf('b', 'two'), await placeOf('b', 'one'), await placeOf('c', 'two')]).toEqual(['2', '1', '2'])
  await group.member('d').group.reconfigure({ protocol: 'raft' }, { sign })
  expect([await placeOf('d', 'two'), await placeOf('d', 'one'), await linesOf(group.member('a'))]).toEqual(['2', '1', 'one two'])
})

test('a version is agreed once every member has offered it', async () => {
  const group = await groupOf()
  const mount = (name: string, max: number) => group.member(name).group.mount('newer', Object.assign(new Journal(), { versions: [1, max] }))
  const a = mount('a', 3)
  const b = mount('b', 2)
  const c = mount('c', 3)
  await a.propose(text('first'), { id: 'first', version: 1 })
  await expect(a.propose(text('x'), { id: 'x', version: 2 })).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
  const d = mount('d', 3)
  await eventually(() => expect([a, b, c, d].map(({ version }) => version)).toEqual([2, 2, 2, 2]))
  await b.propose(text('second'), { id: 'second', version: 2 })
  expect(read((await d.read(text(''))).result)).toBe('first second')
})

test('the store keeps its keys across a switch, and a lock passes on when its holder has left', async () => {
  const group = await groupOf(FOUR, { protocol: 'raft' })
  const storeOf = (name: string) => openKv(group.member(name).group)
  const [, b, c, d] = await Promise.all([storeOf('a'), storeOf('b'), storeOf('c'), storeOf('d')])
  await b.put('key', 'one')
  await b.lock('kept', { ttlMs: 5000 })
  await group.member('d').group.reconfigure({ protocol: 'pbft' })
  await c.put('key', 'two')
  expect(await b.get('key')).toMatchObject({ version: 2 })
  const lock = await d.lock('report', { ttlMs: 3000 })
  const waiting = c.lock('report', { ttlMs: 5000 })
  await group.leave('d')
  expect((await waiting).token).toBeGreaterThan(lock.token)
  expect(group.member('c').group.status().protocol).toBe('pbft')
})

test('a member without a quorum says so in its log, and to a command that gives up', async () => {
  const warnings: string[] = []
  const group = await groupOf(FOUR, { logger: { ...silentLogger, warn: (_: object, message: string) => void warnings.push(message) } })
  const { log } = group.member('a')
  await put(group.member('a'), 'first')
  for (const name of ['c', 'd']) await group.leave(name)
  await eventually(() => expect(warnings).toContain('commands wait for a quorum'))
  await expect(log.propose(text('x'), { id: 'x', version: 1, signal: AbortSignal.timeout(20) })).rejects.toMatchObject({
    code: 'ERR_LOG_OUTCOME_UNKNOWN',
    message: expect.stringMatching(/no quorum.* c, d\. Start them/),
  })
})

test('auto switches when a member is no longer trusted, asks seldom while that is refused, and never switches back', async () => {
  let untrusted = ''
  const network = createMemoryNetwork({ domainOf: (node) => (node === untrusted ? 'untrusted' : 'trusted') })
  const refusals: string[] = []
  const logger = {
    ...silentLogger,
    warn: (_: object, message: string) => void (message.includes('cannot switch') && refusals.push(message)),
  }
  const five = [...FOUR, 'e']
  const group = new TestGroup(five, { ...OPTIONS, protocol: 'auto', electionTimeoutMs: 100, logger }, network)
  for (const name of five) await group.join(name)
  await put(group.member('a'), 'first')
  const leader = await group.leader()
  const [distrusted = '', absent = ''] = five.filter((name) => name !== leader.group.id)
  const reconnect = async (): Promise<void> => {
    await group.leave(distrusted)
    await group.join(distrusted)
  }
  expect(leader.group.status().protocol).toBe('raft')
  await group.leave(absent)
  untrusted = distrusted
  await reconnect()
  await eventually(() => expect(refusals.length).toBeGreaterThan(0))
  const { transport } = leader
  const send = transport.send.bind(transport)
  let questions = 0
  transport.send = (to, channel, bytes, options) => {
    if (channel === 'acp.main.members') questions += 1
    return send(to, channel, bytes, options)
  }
  await new Promise((resolve) => setTimeout(resolve, 250))
  expect(questions).toBe(0)
  await group.join(absent)
  await put(group.member(distrusted), 'second')
  expect([group.member(distrusted).group.status().protocol, await linesOf(leader)]).toEqual(['pbft', 'first second'])
  untrusted = ''
  await reconnect()
  expect(await put(group.member(distrusted), 'third')).toMatchObject({ epoch: 2 })
})
