import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { ControlClient } from '../src/index.ts'
import { COUNT, counter } from './counter.ts'
import { decisions, Members, type TestMember } from './members.ts'

const LONG = { timeout: 120_000 }
const GRACE_MS = 660_000
const cart = { kind: 'workload', name: 'cart', upgradePause: '0s' } as const
/** No node has room for it, so nothing is started. */
const idle = { ...cart, demand: { cpu: 100 } } as const
const numbersOf = async (control: ControlClient, name = 'cart'): Promise<readonly number[]> =>
  (await control.history(name)).revisions.map(({ number }) => number)
const programsOf = ({ control }: TestMember): number => control.state().notes('stored/').size
const as = ({ node }: TestMember, caller: { role: 'viewer' | 'deployer'; tenant?: string }): ControlClient =>
  new ControlClient((name, args) => node.operations.call(name, args, caller))
/** A module of 128 KiB that no other equals. */
const large = (): Uint8Array => Buffer.concat([counter(1), Uint8Array.of(0, 128, 128, 8, 1, 120), randomBytes((128 << 10) - 2)])

test('a rollback keeps the state, passes over a release that has halted, and is recorded', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  await control.apply([{ ...cart, program: counter(1) }], { wait: true })
  await node.request('cart', COUNT)
  await expect(control.rollback('cart')).rejects.toThrow('has no earlier revision')
  await expect(control.apply([{ ...cart, program: counter(2, { refusesState: true }) }], { wait: true })).rejects.toThrow('halted')
  const { specs } = await control.get({ name: 'cart' })
  expect(specs[0]?.programs).toEqual([(await control.history('cart')).revisions[0]?.spec['program']])
  const third = { ...cart, program: counter(3), demand: { cpu: 0.2 } }
  const [diff] = await control.diff([third])
  expect(diff?.differences).toMatchObject([{ key: 'demand.cpu', to: '0.2' }, { key: 'program' }])
  await control.apply([third], { wait: true })
  await control.apply([third], { retry: true })
  members.skip(GRACE_MS)
  expect(await control.rollback('cart', { dryRun: true })).toMatchObject({ to: 1 })
  await expect(as(a, { role: 'viewer' }).rollback('cart')).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  await as(a, { role: 'deployer' }).rollback('cart')
  await eventually(async () => expect((await control.explain('cart')).why).toMatch(/watched|as declared/))
  expect([...(await node.request('cart', COUNT)).payload]).toEqual([2, 1])
  expect((await as(a, { role: 'viewer' }).history('cart')).revisions).toMatchObject([
    { number: 1, who: 'local', changes: [] },
    { number: 2, halt: expect.any(String), changes: [{ key: 'program' }] },
    { number: 3, isCurrent: false, changes: diff?.differences },
    { number: 4, isCurrent: true, rollbackTo: 1 },
  ])
  expect(await decisions(a, 'cart')).toContain('local rollback')

  await control.setPaused(true)
  const destroyed: string[] = []
  await control.delete('cart', { onDestroys: (what) => destroyed.push(what) })
  expect(destroyed).toEqual(['cart on a'])
  await expect(control.rollback('cart')).rejects.toThrow('is being deleted')
  await control.apply([{ ...cart, program: counter(1) }])
  expect(await numbersOf(control)).toEqual([1, 2, 3, 4])
})

test('racing applies get a revision each, ten are kept with their programs, and a namesake begins anew', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control } = a
  await control.apply([{ ...idle, program: counter(0) }])
  await Promise.all(Array.from({ length: 9 }, (_, at) => control.apply([{ ...idle, program: counter(at + 1) }])))
  expect(await numbersOf(control)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  await control.apply([{ ...idle, program: counter(11) }])
  members.skip(GRACE_MS)
  await eventually(() => expect(programsOf(a)).toBe(10))
  await expect(control.rollback('cart', { to: 1 })).rejects.toThrow('no revision 1; its revisions are 2, 3,')
  const racing = await Promise.allSettled([control.rollback('cart', { to: 2 }), control.rollback('cart', { to: 3 })])
  expect(racing.flatMap((one) => (one.status === 'rejected' ? [one.reason.code] : []))).toEqual(['ERR_CONTROL_REPLACED'])

  await control.apply([{ ...idle, program: counter(12) }])
  await control.apply([{ ...idle, program: counter(12), stopped: true }])
  await control.rollback('cart')
  expect((await control.history('cart')).revisions.slice(-2)).toMatchObject([{ number: 13 }, { rollbackTo: 12, spec: { stopped: true } }])
  await control.delete('cart', { wait: true })
  await control.apply([{ ...idle, program: counter(1) }])
  expect(await numbersOf(control)).toEqual([1])
  members.skip(GRACE_MS)
  await eventually(() => expect(programsOf(a)).toBe(1))
})

test('a spec without a history is the first revision, and large specs keep fewer', LONG, async () => {
  const { control } = await new Members('a').start('a')
  const spec = { kind: 'node', name: 'a', price: 1 } as const
  await (await control.store).txn([
    { put: 'dwcp/control/live/specs/node/a', value: JSON.stringify({ spec }) },
    { put: 'dwcp/control/live/version', value: '' },
  ])
  await control.apply([{ ...spec, price: 2 }])
  await control.rollback('a', { kind: 'node' })
  const { revisions } = await control.history('a', { kind: 'node' })
  expect(revisions.map((one) => [one.spec['price'], one.who])).toEqual([
    [1, undefined],
    [2, 'local'],
    [1, 'local'],
  ])
  const allowFetch = (release: number): string[] =>
    Array.from({ length: 250 }, (_, at) => `${'h'.repeat(50)}.${'i'.repeat(50)}.r${release}-${at}.example`)
  for (const release of [1, 2, 3, 4]) await control.apply([{ kind: 'tenant', name: 'shop', allowFetch: allowFetch(release) }])
  expect((await control.history('shop', { kind: 'tenant' })).revisions.map(({ number }) => number)).toEqual([2, 3, 4])
})

test("a tenant's rollback keeps to its quota, and its oldest programs make room first", LONG, async () => {
  const a = await new Members('a').start('a')
  const shop = as(a, { role: 'deployer', tenant: 'shop' })
  const spec = { ...idle, name: 'shop/cart' }
  const tenant = { kind: 'tenant', name: 'shop', quota: { store: '400KiB' } } as const
  await a.control.apply([tenant, { ...idle, program: counter(1) }, { ...spec, program: counter(1) }])
  for (const cpu of [100, 100, 100, 50]) await shop.apply([{ ...spec, program: large(), demand: { cpu } }])
  expect((await shop.history('shop/cart')).revisions.flatMap(({ isProgramGone, number }) => (isProgramGone ? [number] : []))).toEqual([2])
  await expect(shop.rollback('shop/cart', { to: 2 })).rejects.toThrow('no longer stored')
  // An administrator has uploaded the first program.
  await shop.rollback('shop/cart', { to: 1 })
  await shop.rollback('shop/cart')
  await a.control.apply([{ ...tenant, quota: { cpu: 60 } }])
  await expect(shop.rollback('shop/cart')).rejects.toMatchObject({ code: 'ERR_CONTROL_QUOTA' })
  await expect(shop.history('cart')).rejects.toMatchObject({ code: 'ERR_CONTROL_UNKNOWN' })
  await expect(shop.rollback('cart', { to: 1 })).rejects.toMatchObject({ code: 'ERR_CONTROL_UNKNOWN' })
  await expect(shop.rollback('shop', { kind: 'tenant' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
})

test('a deletion and a restore do only what their dry runs have shown', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const declare = (count: number): Promise<unknown> => control.apply([{ ...cart, program: counter(1), count }], { wait: true })
  const call = async (name: string, args: object): Promise<{ basis: string }> =>
    (await node.operations.call(name, { ...args })) as { basis: string }
  const restore = (args: object): Promise<{ basis: string }> => call('backup.restore-in-place', { workload: 'cart', ...args })
  const preview = (): Promise<{ basis: string }> => call('spec.delete', { name: 'cart', dryRun: true })
  await declare(2)
  await call('backup.run', { to: join(members.home, 'backups') })
  await declare(1)
  const deletion = await preview()
  const planned = await restore({ dryRun: true })
  expect(planned).toMatchObject({ workloads: ['cart-0'], stays: [expect.stringMatching(/does not declare.*: cart-1$/)] })

  await declare(2)
  await node.request('cart-1', COUNT)
  await expect(control.delete('cart', { basis: deletion.basis })).rejects.toMatchObject({ code: 'ERR_CONTROL_REPLACED' })
  await expect(restore({ basis: planned.basis })).rejects.toThrow('has changed since you were asked')
  expect([...(await node.request('cart-1', COUNT)).payload]).toEqual([2, 1])
  await restore({ basis: (await restore({ dryRun: true })).basis })
  expect([...(await node.request('cart-1', COUNT)).payload]).toEqual([1, 1])
  await control.delete('cart', { basis: (await preview()).basis, wait: true })
})

test('a workload that waits for copies is held up, and neither a stop nor a restore waits for it without end', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const spec = { ...cart, program: counter(1), count: 2, whenFewer: 'wait', replicas: 0 } as const
  await control.apply([spec], { wait: true })
  await node.operations.call('backup.run', { to: join(members.home, 'backups') })
  await node.operations.call('stop', { workload: 'cart' })
  await eventually(async () => expect((await control.get()).specs).toMatchObject([{ state: 'stopped', inState: 2, running: 0 }]))
  await node.operations.call('start', { workload: 'cart' })

  expect((await control.apply([{ ...spec, replicas: 1 }])).changes[0]?.note).toContain('answers nothing until the group has 2 members')
  for (const name of ['cart-0', 'cart-1'])
    await eventually(async () => expect((await control.explain(name)).why).toMatch(/held up: it answers nothing/))
  await expect(node.operations.call('backup.restore-in-place', { workload: 'cart' })).rejects.toThrow('while it is blocked')
  await expect(node.operations.call('stop', { workload: 'cart-0' })).rejects.toThrow('cart-0 is blocked')
})

test('a rollback passes over each revision whose program has halted, and names a change of what runs', LONG, async () => {
  const { control } = await new Members('a').start('a')
  const bad = { ...cart, program: counter(2, { refusesState: true }) }
  await control.apply([{ ...cart, program: counter(1) }], { wait: true })
  await control.setPaused(true)
  await control.apply([bad])
  await control.apply([{ ...bad, demand: { cpu: 0.2 } }])
  await control.setPaused(false)
  await eventually(async () => expect((await control.history('cart')).revisions[1]?.halt).toContain('as revision 3 has shown'))
  expect((await control.rollback('cart', { dryRun: true })).to).toBe(1)
  expect((await control.rollback('cart', { dryRun: true, to: 2 })).changes[0]?.note).toContain('the program that runs changes')
})
