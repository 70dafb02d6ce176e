import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import { hashChain } from '@dwcp/core/samples'
import { expect, test, vi } from 'vitest'
import { ControlClient, type Spec, type WorkloadSpec } from '../src/index.ts'
import { COUNT, counter, GROW } from './counter.ts'
import { Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 120_000 }
const workload = (name: string, more: Partial<WorkloadSpec> = {}): WorkloadSpec => ({
  kind: 'workload',
  name,
  program: counter(1),
  ...more,
})
const fails = (call: Promise<unknown>, code: string, message: string): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
const callAs = ({ node }: TestMember, tenant: string, name: string, args: Record<string, unknown>): Promise<unknown> =>
  node.operations.call(name, args, { tenant, role: 'admin', user: `token:${tenant}` })
const clientOf = (member: TestMember, tenant: string): ControlClient =>
  new ControlClient((name, args = {}) => callAs(member, tenant, name, args))
const base64 = (bytes: number): string => Buffer.alloc(bytes).toString('base64')

test('names: a tenant is declared only over free names, and deleted only when it has nothing', LONG, async () => {
  const members = new Members('a')
  const machines = join(members.home, 'machines')
  mkdirSync(machines)
  writeFileSync(join(machines, 'db-of-bank.json'), '{}')
  const a = await members.start('a', { machines })
  const { control, node } = a
  await node.run(counter(1), { id: 'old/cart' })
  await (await node.kv).put('keys/one', '')
  await fails(control.apply([{ kind: 'tenant', name: 'old' }]), 'ERR_CONTROL_SPEC', 'would own the workload old/cart')
  await node.operations.call('end', { workload: 'old/cart' })
  await fails(control.apply([{ kind: 'tenant', name: 'old' }]), 'ERR_CONTROL_SPEC', 'that the workload old/cart has left')
  await node.env.setSecrets('bank/vault', { KEY: 'of the administrator' })
  await fails(control.apply([{ kind: 'tenant', name: 'bank' }]), 'ERR_CONTROL_SPEC', 'would own the secrets of bank/vault')
  await node.operations.call('secret.delete', { workload: 'bank/vault', names: ['KEY'] })
  for (const name of ['keys', 'dwcp', 'lock'])
    await fails(control.apply([{ kind: 'tenant', name }]), 'ERR_CONTROL_SPEC', `begin with "${name}/"`)
  await fails(control.apply([{ kind: 'tenant', name: 'shop', allowFetch: ['a b'] }]), 'ERR_CONTROL_SPEC', 'no host to allow')
  // A prefix that names no tenant confines nothing.
  expect(node.rules.limitsOf('old/cart')).toBeUndefined()

  await control.apply([workload('shop/cart'), { kind: 'tenant', name: 'shop', machines: ['db'] }, { kind: 'tenant', name: 'bank' }], {
    wait: true,
  })
  const shop = clientOf(a, 'shop')
  const bank = clientOf(a, 'bank')
  await fails(shop.apply([workload('cart')]), 'ERR_CONTROL_SPEC', 'begin with "shop/"')
  await fails(shop.apply([{ kind: 'tenant', name: 'shop' }]), 'ERR_CORE_DENIED', 'only the specs of its workloads')

  // The definition of a machine is as closed to another tenant as one that does not exist.
  const machine = (name: string, definition: string): Spec[] => [{ kind: 'workload', name, machine: definition }]
  for (const name of ['db', 'none'])
    await fails(bank.apply(machine('bank/vm', name)), 'ERR_CONTROL_SPEC', `bank has no ${name} in "machines"`)
  await shop.apply(machine('shop/vm', 'db'))
  await eventually(async () => expect((await shop.records()).at(-1)?.error).toBe('that node has no such definition, or cannot use it'))
  await shop.delete('shop/vm', { wait: true })
  await fails(control.apply([{ kind: 'tenant', name: 'bank', machines: ['db'] }]), 'ERR_CONTROL_SPEC', 'belongs to shop')

  await fails(control.delete('shop', { kind: 'tenant' }), 'ERR_CONTROL_SPEC', 'still has the workload shop/cart')
  await shop.delete('shop/cart', { wait: true })
  await control.delete('shop', { kind: 'tenant' })
  expect(control.rules.tenantOf('shop/cart')).toBeUndefined()
})

test('compute: a quota is refused with its figure, and a demand is a limit', LONG, async () => {
  const a = await new Members('a').start('a')
  const { control, node } = a
  await control.apply([
    { kind: 'tenant', name: 'shop', quota: { cpu: 1, memory: '200MiB', workloads: 3 } },
    { kind: 'tenant', name: 'bank' },
  ])
  const shop = clientOf(a, 'shop')
  const bank = clientOf(a, 'bank')
  const over = (more: Partial<WorkloadSpec>, figure: string): Promise<void> =>
    fails(shop.apply([workload('shop/large', more)]), 'ERR_CONTROL_QUOTA', `the tenant shop would pass its quota of ${figure}`)
  await over({ count: 4, demand: { memory: '1MiB' } }, '3 workloads (it would have 4)')
  await over({ demand: { cpu: 1.5 } }, '1 cores (it would have 1.5)')
  await over({ demand: { memory: '201MiB' } }, '200MiB of memory (it would have 201MiB)')
  await fails(shop.apply([workload('shop/free', { demand: { cpu: 0 } })]), 'ERR_CONTROL_SPEC', '0.01 cores at least')

  // Of two that fit only one at a time, one is refused.
  const small = { demand: { cpu: 0.6, memory: '2MiB' } }
  const raced = await Promise.allSettled(['shop/a', 'shop/b'].map((name) => shop.apply([workload(name, small)], { wait: true })))
  expect(raced.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected'])
  const name = raced[0]?.status === 'fulfilled' ? 'shop/a' : 'shop/b'
  expect((await shop.get({ name: 'shop' })).specs[0]?.why).toBe('workloads: 1 of 3, cores: 0.6 of 1, memory: 2MiB of 200MiB')
  await fails(shop.apply([workload(name, { demand: { cpu: 0.6, memory: '1MiB' } })]), 'ERR_CONTROL_SPEC', 'can lower its memory')
  await fails(shop.apply([workload(name, { ...small, count: 1 })]), 'ERR_CONTROL_SPEC', 'can lower "count"')

  await control.apply([workload('plain', { ...small, demand: { cpu: 0.1, memory: '2MiB' } })], { wait: true })
  await bank.apply([workload('bank/brief', { durable: false, demand: { memory: '2MiB' } }), workload('bank/same')], { wait: true })
  const memoryAfterGrowth = async (id: string): Promise<number | undefined> => {
    for (const request of [GROW, COUNT]) await node.request(id, request)
    return (await node.workload(id)?.stats())?.memoryBytes
  }
  expect(await Promise.all([name, 'bank/brief', 'plain'].map(memoryAfterGrowth))).toEqual([2 ** 16, 2 ** 16, 49 * 2 ** 16])

  // On a slow host it only runs less. Its savings and one slice may be beyond its share.
  await bank.apply([workload('bank/loop', { program: 'hash-chain' })], { wait: true })
  await node.request('bank/loop', hashChain.pace(0))
  const startMs = performance.now()
  const before = await node.workload('bank/loop')?.stats()
  await sleep(200)
  const { busyMs = Number.NaN, longestSliceMs = 0 } = (await node.workload('bank/loop')?.stats()) ?? {}
  expect(busyMs - Number(before?.busyMs) - 2 * longestSliceMs).toBeLessThan(0.1 * (performance.now() - startMs + 200) + 5)

  // A lowered quota stops no upgrade, and the limit holds for the new program too.
  await control.apply([{ kind: 'tenant', name: 'shop', quota: { cpu: 0.1 } }])
  await shop.apply([workload(name, { ...small, program: counter(2), upgradePause: '0s' })], { wait: true })
  expect(await memoryAfterGrowth(name)).toBe(2 ** 16)
  expect(await stateOf(a, 'plain')).toMatch(/^running/)
})

test('storage: a tenant has one prefix, its own programs and a quota of bytes', LONG, async () => {
  const a = await new Members('a').start('a')
  const kv = await a.node.kv
  await a.control.apply([
    { kind: 'tenant', name: 'shop', quota: { store: '10kB' } },
    { kind: 'tenant', name: 'bank' },
  ])
  const put = (key: string, bytes: number, tenant = 'shop'): Promise<unknown> => callAs(a, tenant, 'kv.put', { key, value: base64(bytes) })
  for (const key of ['bank/x', 'shop', 'shopping/x', 'dwcp/tokens/mine']) await fails(put(key, 1), 'ERR_CORE_DENIED', 'begin with "shop/"')
  for (let again = 0; again < 3; again++) await put('shop/a', 6000)
  await fails(put('shop/b', 6000), 'ERR_CONTROL_QUOTA', 'its quota of 10kB in the store (it would have 12012 bytes)')
  await fails(clientOf(a, 'shop').apply([workload('shop/w', { program: counter(1, { paddingMiB: 2 }) })]), 'ERR_CONTROL_QUOTA', '10kB')
  await put('bank/x', 20_000, 'bank')
  expect(await callAs(a, 'shop', 'kv.delete', { prefix: '' })).toEqual({ deleted: 1 })
  const raced = await Promise.allSettled([put('shop/b', 6000), put('shop/c', 6000)])
  expect(raced.map(({ status }) => status)).toEqual(['fulfilled', 'rejected'])
  await a.control.apply([{ kind: 'tenant', name: 'shop', quota: { store: '1kB' } }])
  await put('shop/b', 3000)
  await fails(put('shop/b', 3001), 'ERR_CONTROL_QUOTA', 'its quota of 1kB')
  await a.control.apply([{ kind: 'tenant', name: 'shop', quota: { store: '10kB' } }])

  // Writing one key again and again does not fill the store with its history, and the last quarter is not for tenants.
  const admin = await a.control.store
  await admin.configure({ storeBytesMax: 200_000 })
  for (let again = 0; again < 12; again++) await put('bank/x', 20_000, 'bank')
  await fails(put('bank/y', 140_000, 'bank'), 'ERR_CONTROL_QUOTA', 'that tenants may use is full')
  expect((await kv.get('bank/x'))?.value).toHaveLength(20_000)
})

test('an upgrade that fails for one tenant does not halt the same program for another', LONG, async () => {
  const a = await new Members('a').start('a')
  const next = { program: counter(2), upgradePause: '0s' }
  await a.control.apply([{ kind: 'tenant', name: 'shop' }, { kind: 'tenant', name: 'bank' }, workload('shop/w'), workload('bank/w')], {
    wait: true,
  })
  // No program fits into that memory.
  await a.control.apply([workload('bank/w', { ...next, demand: { memory: '1kB' } })])
  await eventually(async () => expect(await stateOf(a, 'bank/w')).toMatch(/^halted: .*raise its demand/))
  await clientOf(a, 'shop').apply([workload('shop/w', next)], { wait: true })
  expect([...(await a.node.request('shop/w', COUNT)).payload]).toEqual([1, 2])
})

test('data and process: owners, keepers and each kind of move stay where the specs allow', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const all = [
    await members.start('a'),
    await members.start('b'),
    await members.start('c', { labels: { jurisdiction: 'eu', region: 'eu' } }),
  ] as const
  const [a, b, c] = all
  await eventually(() => {
    for (const { node } of all) expect(node.fleet.nodes().filter(({ kinds, state }) => kinds && state === 'alive')).toHaveLength(3)
  })
  const stand = (...places: readonly (string | undefined)[]): Promise<unknown> =>
    a.control.apply(all.map(({ node }, at) => ({ kind: 'node', name: node.id, jurisdiction: places[at] })))
  const holders = (name: string): readonly string[] => c.node.ownership.known(name)?.keepers?.toSorted() ?? []
  const ownerOf = (name: string): TestMember => all.find(({ node }) => node.id === c.node.ownership.known(name)?.owner) ?? c

  // What c says of itself does not count.
  await stand('eu', 'eu', undefined)
  await fails(
    a.control.apply([{ kind: 'tenant', name: 'shop', jurisdictions: ['eu'] }, workload('shop/x', { jurisdictions: ['us'] })]),
    'ERR_CONTROL_SPEC',
    'allows none of its jurisdictions',
  )
  await a.control.apply([{ kind: 'tenant', name: 'shop', jurisdictions: ['eu', 'ch'] }, workload('shop/cart')], { wait: true })
  await eventually(() => expect(holders('shop/cart')).toEqual(['a', 'b']))
  const why = 'it is in no declared jurisdiction, and shop/cart must stay in eu or ch'
  expect((await a.control.explain('shop/cart')).nodes['c']).toBe(why)
  const first = ownerOf('shop/cart').node
  await fails(first.migrate('shop/cart', 'c'), 'ERR_CORE_NO_ROOM', why)
  await fails(first.migrate('shop/cart', c.node.address), 'ERR_CORE_NO_ROOM', why)
  await fails(first.prefetch('shop/cart', 'c'), 'ERR_CORE_NO_ROOM', why)
  await fails(c.node.fleet.migrate('shop/cart', 'c'), 'ERR_CORE_NO_ROOM', why)
  for (const [{ node }, on] of [
    [a, 'c'],
    [c, undefined],
  ] as const)
    await fails(node.run(counter(1), { id: 'shop/hand', ...(on && { on }) }), 'ERR_CORE_NO_ROOM', 'must stay in eu or ch')
  const second = (first === a.node ? b : a).node
  second.fleet.setDraining(true)
  await fails(first.migrate('shop/cart', 'auto'), 'ERR_CORE_NO_ROOM', why)
  expect((await first.drain({ timeoutMs: 30_000 })).stayed).toMatchObject([{ workload: 'shop/cart', reason: expect.stringContaining(why) }])
  for (const node of [first, second]) node.fleet.setDraining(false)

  // A node that has not heard of the rules is refused by the target.
  const ignorance = vi.spyOn(first.rules, 'whyNotOn').mockReturnValue(undefined)
  await fails(first.migrate('shop/cart', 'c'), 'ERR_MIGRATION_REFUSED', why)
  ignorance.mockRestore()

  // When the place of a node changes, what it has moves away: first a copy, then a workload.
  await first.request('shop/cart', COUNT)
  await stand(...all.map(({ node }) => (node === second ? 'us' : 'ch')))
  await eventually(() => expect(holders('shop/cart')).toEqual([first.id, 'c']))
  await stand(...all.map(({ node }) => (node === first ? 'us' : 'eu')))
  await eventually(() => expect(holders('shop/cart')).toEqual([second.id, 'c']))
  expect([...(await c.node.request('shop/cart', COUNT)).payload]).toEqual([2, 1])

  // A dedicated tenant keeps to its nodes, and nobody else comes there.
  await a.control.apply([
    { kind: 'node', name: first.id, jurisdiction: 'us', tenant: 'bank' },
    { kind: 'tenant', name: 'bank', dedicated: true },
    workload('bank/vault', { replicas: 0 }),
    { kind: 'tenant', name: 'mall' },
  ])
  await clientOf(a, 'mall').apply([workload('mall/w', { jurisdictions: ['eu', 'us'], replicas: 2 })])
  await a.control.wait([{ kind: 'workload', name: 'bank/vault' }])
  await eventually(() => expect([holders('bank/vault'), holders('mall/w')]).toEqual([[first.id], [second.id, 'c']]))
  await fails(first.migrate('bank/vault', 'c'), 'ERR_CORE_NO_ROOM', 'it is not reserved for bank, which is dedicated')
  await fails(ownerOf('mall/w').node.migrate('mall/w', first.id), 'ERR_CORE_NO_ROOM', 'it is reserved for other workloads')
  expect(JSON.stringify(await clientOf(a, 'shop').explain('shop/cart'))).not.toMatch(/bank|cores|MiB/)

  // A rule that forbids all nodes costs no copy. And a forbidden keeper takes nothing over, while one that is allowed does.
  const owner = ownerOf('shop/cart')
  const witness = first === a.node ? a : b
  if (ownerOf('mall/w') !== owner) await ownerOf('mall/w').node.migrate('mall/w', owner.node.id)
  await a.control.apply([{ kind: 'tenant', name: 'shop', jurisdictions: ['ch'] }])
  await eventually(() => expect(all.map(({ control }) => control.rules.jurisdictionsOf('shop/cart'))).toEqual(all.map(() => ['ch'])))
  await eventually(() => expect([holders('mall/w'), ownerOf('mall/w')]).toEqual([[second.id, 'c'], owner]))
  await owner.node.close()
  await first.request('mall/w', COUNT)
  expect(await first.ownership.current('shop/cart')).toMatchObject({
    owner: owner.node.id,
    keepers: expect.arrayContaining([second.id, 'c']),
  })
  await witness.control.apply([{ kind: 'tenant', name: 'shop', jurisdictions: ['eu'] }])
  expect([...(await first.request('shop/cart', COUNT)).payload]).toEqual([3, 1])
})
