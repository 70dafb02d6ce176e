import { generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto'
import { createMemoryNetwork, eventually } from '@dwcp/compliance'
import type { Signer } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, it, onTestFinished, vi } from 'vitest'
import {
  MEMBERSHIP_CHANNEL,
  type Membership,
  type MembershipOptions,
  type MembershipProblem,
  startMembership,
} from '../../src/internal-swim.js'
import { RumourSignatures } from '../../src/membership/rumour-signatures.js'
import { type Claim, encodeMessage, NO_BYTES, type Rumour } from '../../src/swim/messages.js'

const statesAt = (membership: Membership) => Object.fromEntries(membership.members().map(({ id, state }) => [id, state]))
const CLAIM: Claim = {
  kind: 'claim',
  id: '',
  incarnation: 2 ** 50,
  instance: 1,
  hasLeft: false,
  address: '',
  region: '',
  metadata: NO_BYTES,
  signature: NO_BYTES,
}

function setUp() {
  const network = createMemoryNetwork()
  const keys = new Map<string, Record<'privateKey' | 'publicKey', KeyObject>>()
  const keyOf = (id: string) => {
    const pair = keys.get(id) ?? generateKeyPairSync('ed25519')
    keys.set(id, pair)
    return pair
  }
  const signerOf = (id: string): Signer => ({
    sign: async (_, message) => sign(null, message, keyOf(id).privateKey),
    verify: async (items) => items.map(({ signer, message, signature }) => verify(null, message, keyOf(signer).publicKey, signature)),
  })
  const problems: string[] = []
  const start = (id: string, options: Partial<MembershipOptions> = {}) => {
    const onProblem = ({ kind, message }: MembershipProblem) => problems.push(`${id} ${kind}: ${message}`)
    const membership = startMembership(network.transport(id), {
      fleet: 'f',
      signer: signerOf(id),
      tuning: { probeIntervalMs: 40 },
      onProblem,
      ...options,
    })
    onTestFinished(() => membership.close())
    membership.join('a')
    return membership
  }
  const outsider = network.transport('x')
  const tell = async (signer: string, rumours: readonly Rumour[], fleet = 'f') => {
    const signed = await new RumourSignatures(signerOf(signer), fleet).sign(rumours)
    outsider.send('a', MEMBERSHIP_CHANNEL, encodeMessage('f', { kind: 'rumours', rumours: signed }))
  }
  return { network, keys, problems, start, outsider, tell }
}

it.each([{}, { signer: undefined }])('finds everybody from one name, and spreads changes and notices (%o)', async (options) => {
  const { start } = setUp()
  const b = start('b', options)
  start('a', options)
  const c = start('c', { ...options, address: 'c:1', region: 'eu' })
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  b.onChange(() => {
    throw new Error('a faulty listener')
  })
  const changes: unknown[] = []
  b.onChange((member) => changes.push(member))
  await eventually(() => expect(statesAt(b)).toEqual({ a: 'alive', c: 'alive' }))
  expect(b.members()).toBe(b.members())
  expect(warn).toHaveBeenCalled()
  const metadata = new Uint8Array(1024).fill(7)
  c.update({ metadata })
  await eventually(() =>
    expect(changes).toContainEqual({ id: 'c', state: 'alive', address: 'c:1', region: 'eu', metadata, hasLeft: false }),
  )
  await c[Symbol.asyncDispose]()
  await eventually(() => expect(b.member('c')).toMatchObject({ state: 'gone', hasLeft: true }))
})

it('takes a member back that was cut off', async () => {
  const { start, network } = setUp()
  const a = start('a')
  const b = start('b')
  const bothAre = (state: string) => eventually(() => expect({ ...statesAt(a), ...statesAt(b) }).toEqual({ a: state, b: state }))
  await bothAre('alive')
  network.cut('a', 'b')
  await bothAre('gone')
  network.heal('a', 'b')
  await bothAre('alive')
})

it('keeps fleets of different names apart, and tells both', async () => {
  const { start, problems } = setUp()
  const a = start('a')
  const b = start('b', { fleet: 'g' })
  await eventually(() => expect(problems).toHaveLength(2))
  expect(problems[1]).toBe('b other-fleet: "a" belongs to the fleet "f" and this node to "g": fleets of different names never merge')
  expect([...a.members(), ...b.members()]).toEqual([])
})

it('drops forged notices, invented members, claims for another fleet and those of excluded members', async () => {
  const { start, tell } = setUp()
  const a = start('a')
  start('b')
  start('c')
  await eventually(() => expect(statesAt(a)).toEqual({ b: 'alive', c: 'alive' }))
  a.exclude('c')
  const notices: string[] = []
  a.onChange(({ id, hasLeft }) => hasLeft && notices.push(id))
  await tell('x', [
    { ...CLAIM, id: 'b', hasLeft: true },
    { ...CLAIM, id: 'invented' },
  ])
  await tell('b', [{ ...CLAIM, id: 'b', hasLeft: true }], 'g')
  await tell('c', [{ ...CLAIM, id: 'c' }])
  await tell('last', [{ ...CLAIM, id: 'last' }])
  await eventually(() => expect(Object.keys(statesAt(a))).toEqual(['b', 'last']))
  expect(notices).toEqual([])
})

it('reports another process that keeps claiming its name', async () => {
  const { start, tell, problems } = setUp()
  start('a')
  let incarnation = CLAIM.incarnation
  await vi.waitFor(async () => {
    incarnation += 2
    await tell('a', [{ ...CLAIM, id: 'a', address: 'twin:1', incarnation }])
    expect(problems).toEqual(['a same-name: the node at twin:1 is also called "a": give each node a name of its own'])
  }, 20_000)
})

it('signs its claim again when its key was replaced, so that new members can verify it', async () => {
  const { start, keys } = setUp()
  start('a')
  const b = start('b')
  await eventually(() => expect(statesAt(b)).toEqual({ a: 'alive' }))
  keys.delete('a')
  const c = start('c')
  await eventually(() => expect(statesAt(c)).toEqual({ a: 'alive', b: 'alive' }))
})

it.each([
  ['cannot be read', Uint8Array.of(9)],
  ['gossips too much', encodeMessage('f', { kind: 'ping', sequence: 1, digest: 0, isReliable: false })],
])('reports a peer once that %s, and does not list it', async (text, payload) => {
  const { start, outsider, problems } = setUp()
  const a = start('a', { tuning: { probeIntervalMs: 60_000 } })
  for (let sent = 0; sent < 400; sent += 1) outsider.send('a', MEMBERSHIP_CHANNEL, payload)
  await eventually(() => expect(problems).toEqual([expect.stringContaining(text)]))
  expect(a.members()).toEqual([])
})

it('refuses options past their limits', () => {
  const { start } = setUp()
  expect(() => start('a').update({ metadata: new Uint8Array(1025) })).toThrow('the metadata has 1025 bytes, and may have 1024')
  expect(() => start('b', { tuning: { probeIntervalMs: 0 } })).toThrow('probeIntervalMs must be above 0')
})

it.each([-1e10, 1e10])('takes a member back whose clock has moved by %i ms across a restart', async (offsetMs) => {
  const network = createMemoryNetwork()
  const start = (id: string, address: string) => {
    const transport = network.transport(id)
    const membership = startMembership(transport, { fleet: 'f', address, tuning: { probeIntervalMs: 40 } })
    onTestFinished(() => membership.close())
    membership.join('a')
    return { membership, transport }
  }
  const { membership: a } = start('a', '')
  const first = start('b', 'old')
  await eventually(() => expect(statesAt(a)).toEqual({ b: 'alive' }))
  await first.membership.close()
  await eventually(() => expect(statesAt(a)).toEqual({ b: 'gone' }))
  await first.transport.close()
  using _clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + offsetMs)
  start('b', 'new')
  await eventually(() => expect(a.member('b')).toMatchObject({ state: 'alive', address: 'new' }))
})

it('wakes only once in an interval while nothing is awaited', () => {
  const clock = new ManualClock()
  setUp().start('a', { clock, tuning: {} })
  const endMs = clock.nowMs() + 10_500
  let wakes = 0
  while (clock.next(endMs)) wakes++
  expect(wakes).toBe(10)
})

it('reports a member that has restarted with the same profile', async () => {
  const { start, tell } = setUp()
  const a = start('a', { tuning: { probeIntervalMs: 60_000 } })
  const instances: unknown[] = []
  a.onChange(({ id }) => instances.push(a.instanceOf?.(id)))
  for (const instance of [1, 2]) {
    await tell('x', [{ ...CLAIM, id: 'x', incarnation: CLAIM.incarnation + instance, instance }])
    await eventually(() => expect(instances.at(-1)).toBe(instance))
  }
})
