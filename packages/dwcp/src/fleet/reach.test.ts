import type { Member } from '@dwcp/acp/swim'
import type { SessionStats } from '@dwcp/amst'
import { disposable } from '@dwcp/base'
import { DwcpError, type MemberState, type PeerChange, silentLogger } from '@dwcp/interface'
import { ManualClock, settled } from '@dwcp/sim'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { expect, onTestFinished, test } from 'vitest'
import { Broadcast } from '../broadcast.ts'
import type { Network } from '../links/network.ts'
import { createPeerList } from '../links/peer-directory.js'
import { type NodeMetadata, REACH_LISTED_MAX, RecordSchema } from './fleet-messages.ts'
import { Reach } from './reach.ts'
import { whyUnreachable } from './why-unreachable.ts'

const ROOM = { cpuMilli: 1, memoryBytes: 1 }
const REFUSED: DwcpError = new DwcpError('ERR_AMST_UNREACHABLE', 'refused')
const names = (count: number): readonly string[] => Array.from({ length: count }, (_, index) => `n${index}`)

/** The view of one node whose fleet has these other members. At first it has no session. */
function openFleet(ids: readonly string[]) {
  const clock = new ManualClock()
  const members = new Map<string, Member>()
  const sessions = new Map<string, Partial<SessionStats>>()
  const changes = new Broadcast<PeerChange>()
  const failedDials: Network['failedDials'] = new Broadcast()
  const dialled: string[] = []
  let onChange = (_member: Member): void => undefined
  const declare = (id: string, state: MemberState, more: Partial<NodeMetadata> = {}): void => {
    const metadata = encode({ capacity: ROOM, free: ROOM, labels: {}, isDraining: false, isInGroup: false, hasJoined: true, ...more })
    const member = { id, state, region: '', address: `${id}:7400`, metadata, hasLeft: false }
    members.set(id, member)
    onChange(member)
  }
  for (const id of ids) declare(id, 'alive')
  const membership = {
    members: () => [...members.values()],
    member: (id: string) => members.get(id),
    neighbours: () => ids.slice(0, 6),
    onChange: (listener: typeof onChange) => ((onChange = listener), disposable(() => undefined)),
  }
  const transport = { peers: changes.listen.bind(changes), sessionStats: (id: string) => sessions.get(id) as SessionStats | undefined }
  const network = {
    transport: transport as Network['transport'],
    failedDials,
    isConnected: (id: string) => sessions.has(id),
    greetings: { dial: (id: string) => void dialled.push(id) },
    links: { isUsed: () => false },
  }
  const reach = new Reach({ network, membership, explain: (_peer, error) => error?.message ?? 'silent', clock, logger: silentLogger })
  onTestFinished(() => reach[Symbol.dispose]())
  return {
    clock,
    reach,
    dialled,
    declare,
    published: () => Object.assign({}, ...reach.records().map(([, record]) => v.parse(RecordSchema, record))),
    fail: (peer: string, error = REFUSED) => failedDials.send({ peer, error }),
    why: (peer: string, hasTls = true, error = REFUSED, given = {}) =>
      whyUnreachable(peer, error, { transport, membership, peers: createPeerList(given), hasTls }),
    async connect(nodeId: string, stats: Partial<SessionStats> = {}) {
      sessions.set(nodeId, stats)
      changes.send({ kind: 'up', peer: { nodeId, roles: [], domain: 'trusted' } })
      await settled()
    },
  }
}

test('in a small fleet a member is unreachable after 7 s without a session, and no longer once there is one', async () => {
  const { clock, connect, dialled, published, reach } = openFleet(['b', 'p'])
  await connect('p')
  clock.pass(6000)
  expect([published(), dialled]).toEqual([{}, ['b']])
  clock.pass(1000)
  expect([published(), reach.isUnreachable('b')]).toEqual([{ unreachable: [{ to: 'b', reason: 'silent' }] }, true])
  await connect('b')
  expect(reach.isUnreachable('b')).toBe(false)
  clock.pass(1000)
  expect(published()).toEqual({})
})

test('a member that restarts or dies is not unreachable, and time on a busy host does not count', () => {
  const { clock, declare, fail, published } = openFleet(['b'])
  for (let restart = 0; restart < 3; restart++) {
    fail('b')
    clock.pass(5000)
    declare('b', 'suspect')
    fail('b')
    clock.pass(10_000)
    declare('b', 'alive')
  }
  for (let look = 0; look < 20; look++) clock.jump(2000)
  expect(published()).toEqual({})
  clock.pass(7000)
  expect(published().unreachable).toHaveLength(1)
  declare('b', 'gone')
  clock.pass(1000)
  expect(published()).toEqual({})
})

test('in a fleet of more than seven nothing is dialled, one failure is an accident, and a finding ends with the dials', () => {
  const { clock, dialled, fail, published } = openFleet(names(7))
  fail('n1')
  fail('n2')
  clock.pass(10_000)
  fail('n2', new DwcpError('ERR_AMST_UNREACHABLE', 'refused at another time'))
  clock.pass(15_000)
  expect([published(), dialled]).toEqual([{ unreachable: [{ to: 'n2', reason: 'refused' }] }, []])
  clock.pass(20_000)
  expect(published()).toEqual({})
})

test('among 400 members a pair is published as soon as among eight', () => {
  const { clock, fail, published } = openFleet(names(400))
  for (let second = 0; second < 10; second++) {
    fail('n1')
    clock.pass(1000)
  }
  expect(published().unreachable).toHaveLength(1)
})

test('in a large fleet the lists are bounded and change seldom, and passing sessions are left out', async () => {
  const ids = names(40)
  const { clock, connect, fail, published } = openFleet(ids)
  const versions = new Set<string>()
  for (const id of ids.slice(0, 20)) {
    await connect(id, { relay: 'p' })
    for (const other of ids.slice(20)) fail(other)
    clock.pass(1500)
    versions.add(JSON.stringify(published().relayed))
  }
  expect(versions.size).toBe(2)
  expect(published().relayed).toEqual(names(6).map((to) => ({ to, relay: 'p' })))
  expect(published().unreachable).toHaveLength(REACH_LISTED_MAX)
  expect(v.is(RecordSchema, { unreachable: [...published().unreachable, { to: 'x', reason: '' }] })).toBe(false)
})

test('the reason names the cause and the remedy, and no hidden node as a relay', async () => {
  const { connect, declare, why } = openFleet(['b'])
  expect(why('b', false)).toMatch(/^b does not answer at b:7400, and a relay needs TLS\. .*dwcp trust.*--advertise$/)
  expect(why('b', false, REFUSED, { b: 'old:7400' })).toContain('at old:7400 (it announces b:7400, so check --peer)')
  expect(why('b', true, new DwcpError('ERR_AMST_TLS', 'its certificate has expired'))).toBe('its certificate has expired')
  declare('b', 'alive', { relays: true, isHidden: true })
  declare('laptop', 'alive', { relays: true, isHidden: true })
  await connect('laptop', { isCaller: true, offersRelay: true })
  expect(why('b')).toContain('there is no relay')
  declare('off', 'alive', { relays: false })
  await connect('off')
  expect(why('b')).toContain('relaying is switched off on off.')
  declare('p', 'alive', { relays: true })
  await connect('p', { offersRelay: true })
  expect(why('b')).toContain('Let it dial p,')
  declare('b', 'alive', { relays: true, isHidden: true, homes: ['p'] })
  expect(why('b')).toContain('no call gets through its relay p.')
})
