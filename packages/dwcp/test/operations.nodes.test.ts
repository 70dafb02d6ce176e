import { tracingChannel } from 'node:diagnostics_channel'
import { eventually } from '@dwcp/compliance'
import { enroll } from '@dwcp/security'
import * as v from 'valibot'
import { expect, onTestFinished, test } from 'vitest'
import {
  connectClient,
  type DwcpNode,
  defineOperation,
  type Health,
  type NodeOptions,
  type OperationChange,
  type OperationTrace,
} from '../src/internal.ts'
import { createCluster } from './cluster.ts'
import { COUNT, counting, TRAP } from './durable/counting-program.ts'
import { acquainted, places, states, TestNodes } from './fleet/nodes.ts'

const program = counting()
const fails = (call: Promise<unknown>, code: string, message = ''): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
const healthOf = async (node: DwcpNode): Promise<Health> => (await node.operations.call('fleet')) as Health

function traced(): readonly OperationTrace[] {
  const seen: OperationTrace[] = []
  const { asyncEnd } = tracingChannel('dwcp:operation')
  const note = (trace: unknown): void => void seen.push(trace as OperationTrace)
  asyncEnd.subscribe(note)
  onTestFinished(() => asyncEnd.unsubscribe(note))
  return seen
}

test('a workload is revived, upgraded, moved and ended from a node that does not run it', async () => {
  const [a, b, c] = await new TestNodes().three()
  const seen = traced()
  let sequence = 0
  const ask = (node: DwcpNode, what: number) =>
    node.workload('w')?.request({ client: 'c', sequence: ++sequence, payload: new Uint8Array(what) })
  await a.run(program, { id: 'w', on: 'b', durable: true })
  await ask(b, COUNT)
  await expect(ask(b, TRAP)).rejects.toThrow('unreachable')
  await eventually(async () =>
    expect((await healthOf(a)).problems).toMatchObject([{ message: expect.stringMatching(/^w on b has failed: /) }]),
  )
  await fails(a.end('w'), 'ERR_CORE_UNKNOWN_WORKLOAD', 'it is on b')

  expect(await a.fleet.revive('w')).toMatchObject({ id: 'w', state: 'running' })
  expect((await healthOf(a)).problems).toEqual([])
  await fails(a.fleet.upgrade('w', new Uint8Array(8)), 'ERR_MIGRATION_UNSUPPORTED')
  // A custom section of 2 MiB makes the module larger than a message.
  const large = Buffer.concat([counting({ waitMs: 5 }), Uint8Array.of(0, 0x80, 0x80, 0x80, 1), new Uint8Array(1 << 21)])
  await a.fleet.upgrade('w', large)
  await fails(a.run(program, { id: 'w', durable: true }), 'ERR_CORE_OTHER_PROGRAM')
  expect(await a.fleet.migrate('w', 'c')).toMatchObject({ from: 'b', to: 'c' })
  expect(await ask(c, COUNT)).toEqual(Uint8Array.of(2))

  const origin = { tenant: 'shop', trace: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01' }
  await a.operations.call('end', { workload: 'w', reason: 'enough' }, origin)
  expect(c.workloads()).toMatchObject([{ id: 'w', state: 'ended', reason: 'enough' }])
  expect(places(a)).not.toContain('w on c')
  expect(seen.filter(({ operation }) => operation === 'end')).toMatchObject([
    { node: 'c', workload: 'w', principal: { nodeId: 'a' }, ...origin },
    { node: 'a', workload: 'w', principal: undefined, ...origin },
  ])
  await fails(a.fleet.end('w'), 'ERR_CORE_UNKNOWN_WORKLOAD', 'no node of the fleet runs w')
  await fails(c.fleet.end('w'), 'ERR_CORE_UNKNOWN_WORKLOAD', 'runs w any more: enough')
})

test('an order hits no workload whose name two peers use', async () => {
  const nodes = new TestNodes()
  const [b, c] = await Promise.all([nodes.start('b'), nodes.start('c')])
  const a = await nodes.start('a', { peers: { b: b.address, c: c.address } })
  await Promise.all([b, c].map((node) => node.run(program, { id: 'job' })))
  await eventually(() => expect(places(a)).toHaveLength(2))
  await fails(a.fleet.end('job'), 'ERR_CORE_UNKNOWN_WORKLOAD', 'each have a workload named job')
  expect([b, c].map((node) => node.workloads()[0]?.state)).toEqual(['running', 'running'])
})

test('what a node took with it is down, and what it had moved away is not', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const b = await nodes.start('b', { join: [a.address] })
  await acquainted(a, b)
  for (const id of ['moves', 'stays']) await a.run(program, { id, on: 'b', durable: true })
  const published = async (): Promise<void> => {
    for await (const { kind, node } of a.fleet.changes()) if (kind === 'workloads' && node === 'a') return
  }
  await Promise.all([published(), b.migrate('moves', 'a').then(() => b.close())])
  await eventually(() => expect(states(a)).toContain('b gone'))
  await a.end('moves')
  expect(await healthOf(a)).toMatchObject({
    down: [{ id: 'stays', node: 'b', isDurable: true }],
    problems: [{ message: 'node b is gone' }, { message: 'stays is unreachable: it was on b, which is gone' }],
  })
  await fails(a.fleet.end('stays'), 'ERR_CORE_UNKNOWN_WORKLOAD', 'it was on b, which is gone')
})

test('results have the form that the table says, and wrong calls are refused with the cause', async () => {
  const nodes = new TestNodes()
  const { operations } = await nodes.start('a', { group: { members: ['a'] } })
  const file = `${nodes.home}/backup`
  const calls = Object.entries({
    run: { program: 'kv' },
    end: { workload: 'kv' },
    'kv.put': { key: 'k', value: 'AQ==' },
    'kv.range': { prefix: '' },
    'kv.changes': { key: 'k' },
    'kv.settings': {},
    'kv.backup': { file },
    'kv.delete': { key: 'k' },
    'state.write': { map: 'm', key: 'k', value: 1 },
    'state.get': { map: 'm', key: 'k' },
    'state.maps': {},
    'state.list': { map: 'm' },
    'state.conflicts': { map: 'm', key: 'k' },
    'state.consistency': { map: 'm' },
    'group.status': {},
    status: {},
    fleet: {},
    drain: {},
  })
  for (const [name, args] of calls) {
    const schema = operations.list().find((one) => one.name === name)?.result as v.GenericSchema
    expect(v.safeParse(schema, await operations.call(name, args)).issues, name).toBeUndefined()
  }
  await fails(operations.call('peer.find', { workload: 'w' }), 'ERR_CORE_OPERATION', 'there is no operation "peer.find"; there are status')
  await fails(operations.call('end'), 'ERR_CORE_OPERATION', '"workload" is missing')
  await fails(operations.call('run', { program: 'kv', seed: 1.5 }), 'ERR_CORE_OPERATION', '"seed" has an invalid value')
  await fails(operations.call('kv.backup', { file }), 'ERR_CORE_FILE', 'exists')
  const principal = { nodeId: 'a', roles: [], domain: 'trusted' } as const
  await fails(operations.call('kv.put', { key: 'k' }, { principal }), 'ERR_CORE_DENIED')
  await fails(operations.call('run', { program: file }, { principal }), 'ERR_CORE_DENIED')
})

test('peers have their default rights, unless a node takes them away', async () => {
  const nodes = new TestNodes()
  const [op, strictMember, plainMember, guestMember] = await createCluster(3_600_000, 'strict', 'plain', 'guest')
  if (!op || !strictMember || !plainMember || !guestMember) throw new Error('the cluster is incomplete')
  const start = (id: string, { home, identity, trust }: typeof op, options: Partial<NodeOptions> = {}) =>
    nodes.start(id, { tls: identity, trust, membership: home, ...options })
  const first = await start('op', op)
  const join = [first.address]
  const rights = { deploy: { roles: ['ops'] }, send: 'trusted', request: 'nobody' } as const
  const [strict, guest] = await Promise.all([start('strict', strictMember, { join, rights }), start('guest', guestMember, { join })])
  await acquainted(first, strict, guest)
  await Promise.all([first, strict, guest].map((node) => node.run(program, { id: `of-${node.id}` })))

  for (const order of [guest.fleet.end('of-op'), guest.fleet.revive('of-op'), guest.fleet.upgrade('of-op', program)].map((one) =>
    fails(one, 'ERR_CORE_DENIED', 'not in the trusted domain'),
  ))
    await order
  await fails(first.fleet.end('of-strict'), 'ERR_CORE_DENIED', 'lacks the role ops')
  await fails(first.run(program, { on: 'strict' }), 'ERR_CORE_DENIED', 'lacks the role ops')
  await strict.operations.call('run', { program: 'kv' }, { principal: { nodeId: 'op', roles: ['ops'], domain: 'trusted' } })

  await expect(guest.migrate('of-guest', 'strict')).rejects.toThrow(
    'strict takes no workloads from guest, which is not in the trusted domain',
  )
  await first.run(program, { id: 'sent' })
  await first.migrate('sent', 'strict')

  await using client = await connectClient({ nodes: [first.address, strict.address], tls: plainMember.identity, trust: op.trust })
  await client.request('of-op', new Uint8Array(COUNT))
  await fails(client.request('of-strict', new Uint8Array(COUNT)), 'ERR_CORE_DENIED', 'strict takes no requests from plain')
})

test('a node lends its rights to no caller whose order it forwards, and loses them as soon as it is demoted', async () => {
  const nodes = new TestNodes()
  const [op, member] = await createCluster(3_600_000, 'strict')
  if (!op || !member) throw new Error('the cluster is incomplete')
  const giveRoles = async (...roles: readonly string[]) => {
    await enroll(op.home, await op.identity.request(), { roles })
    await member.trust.accept(op.trust.statements())
  }
  await giveRoles('ops')
  const first = await nodes.start('op', { tls: op.identity, trust: op.trust })
  const rights = { deploy: { roles: ['ops'] } }
  const strict = await nodes.start('strict', { tls: member.identity, trust: member.trust, join: [first.address], rights })
  await acquainted(first, strict)
  await first.run(program, { id: 'w', on: 'strict' })
  const principal = { nodeId: 'guest', roles: [], domain: 'trusted' } as const
  for (const [name, args] of Object.entries({ end: { workload: 'w' }, run: { program: 'kv', on: 'strict' } }))
    await fails(first.operations.call(name, args, { principal }), 'ERR_CORE_DENIED', 'from guest, which lacks the role')
  await giveRoles()
  await eventually(() => fails(first.fleet.revive('w'), 'ERR_CORE_DENIED', 'from op, which lacks the role'))
})

test.each([
  [{ deplo: 'nobody' }, 'rights has no "deplo"'],
  [{ deploy: 'everyone' }, "must be 'nobody', 'trusted', 'anyone', or { roles }"],
  [{ deploy: 'anyone' }, 'it needs the trusted domain'],
  [{ send: { roles: [] } }, 'at least one role'],
  [{ request: 'trusted' }, 'only with a trust store'],
])('the restriction %j, which would have no effect, is refused', async (rights, message) => {
  await expect(new TestNodes().start('a', { rights: rights as never })).rejects.toThrow(message)
})

test('an added operation is called like the others, and each change is told without its payload', async () => {
  const { operations } = await new TestNodes().start('a')
  const changes: OperationChange[] = []
  using _listening = operations.onChange((change) => changes.push(change))
  const greet = defineOperation({
    summary: 'Greets.',
    right: 'administer',
    args: v.object({ name: v.string(), secret: v.string() }),
    result: v.string(),
    handle: async ({ name }, { user }) => `${user} greets ${name}`,
  })
  const added = operations.add({ greet })
  expect(() => operations.add({ status: greet })).toThrow('there is an operation "status" already')
  expect(() => operations.add({ other: { ...greet, args: {} } })).toThrow('needs valibot schemas')
  expect(await operations.call('greet', { name: 'b', secret: 's' }, { user: 'ann' })).toBe('ann greets b')
  await fails(operations.call('greet', { name: 'b' }), 'ERR_CORE_OPERATION', '"secret" is missing')
  await operations.call('state.write', { map: 'm', key: 'k', value: 'payload' })
  await operations.call('state.get', { map: 'm', key: 'k' })
  await operations.call('status')
  await fails(operations.call('end', { workload: 'w' }), 'ERR_CORE_UNKNOWN_WORKLOAD')
  expect(changes).toEqual([
    { operation: 'greet', args: { name: 'b' }, caller: { user: 'ann' } },
    { operation: 'state.write', args: { map: 'm', key: 'k' }, caller: {} },
    { operation: 'end', args: { workload: 'w' }, caller: {}, error: expect.any(Error) },
  ])
  added[Symbol.dispose]()
  await fails(operations.call('greet'), 'ERR_CORE_OPERATION', 'there is no operation')
})

test('a caller with a role uploads its program, and names no file of the node', async () => {
  const { operations } = await new TestNodes().start('a')
  const module = Buffer.from(program).toString('base64')
  await fails(operations.call('run', { module }, { role: 'caller' }), 'ERR_CORE_DENIED', 'needs the role deployer')
  await fails(operations.call('run', { program: 'a.wasm' }, { role: 'admin' }), 'ERR_CORE_DENIED', 'names no file')
  await fails(operations.call('kv.backup', { file: 'backup' }, { role: 'admin' }), 'ERR_CORE_DENIED', 'from afar')
  expect(await operations.call('run', { module, id: 'w' }, { role: 'deployer' })).toMatchObject({ id: 'w', state: 'running' })
})
