import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { ControlClient, type InPlaceReport } from '../src/internal.ts'
import { COUNT, counter } from './counter.ts'
import { decisions, Members, type TestMember } from './members.ts'

const LONG = { timeout: 180_000 }
const workload = { kind: 'workload', upgradePause: '0s' } as const
const restore = async ({ node }: TestMember, args: object, options = {}): Promise<InPlaceReport> =>
  (await node.operations.call('backup.restore-in-place', { ...args }, options)) as InPlaceReport
/** Counts once more, and gives the count and the version of the program. */
const count = async ({ node }: TestMember, name: string): Promise<readonly number[]> => [...(await node.request(name, COUNT)).payload]

test('a workload is restored on its owner without ending, its keeper has that state, and the loop upgrades it', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const all = await members.three()
  await all[0].control.apply([{ ...workload, name: 'cart', program: counter(1) }], { wait: true })
  const grant = await all[0].node.ownership.current('cart')
  const owner = all.find(({ node }) => node.id === grant?.owner)
  const other = all.find(({ node }) => node.id !== grant?.owner)
  if (owner === undefined || other === undefined) throw new Error('cart has no owner')
  await count(other, 'cart')
  await other.node.operations.call('backup.run', { to: join(members.home, 'backups') })
  await other.control.apply([{ ...workload, name: 'cart', program: counter(2) }], { wait: true })
  await count(other, 'cart')

  const replaces = [`the state of cart on ${owner.node.id}`]
  expect(await restore(other, { workload: 'cart', dryRun: true })).toMatchObject({ replaces, stays: [] })
  await expect(restore(other, { workload: 'till' })).rejects.toThrow('has no workload till; it has cart')
  await expect(restore(other, { workload: 'cart' }, { role: 'admin' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  expect(await count(other, 'cart')).toEqual([3, 2])
  await other.control.setPaused(true)
  const { uid = 'none' } = owner.node.workloads().find(({ id }) => id === 'cart') ?? {}
  expect(await restore(other, { workload: 'cart' })).toMatchObject({ workloads: ['cart'], replaces })
  expect((await other.node.ownership.current('cart'))?.epoch).toBe(grant?.epoch)
  expect(owner.node.workloads()).toMatchObject([{ id: 'cart', uid }])
  await owner.node.close()
  expect(await eventually(() => count(other, 'cart'))).toEqual([2, 1])
  await other.control.setPaused(false)
  await other.control.wait([{ kind: 'workload', name: 'cart' }])
  expect(await count(other, 'cart')).toEqual([3, 2])
  expect((await decisions(other, 'cart')).filter((one) => /start|restore/.test(one))).toEqual([
    'loop start',
    'local restore',
    'local backup.restore',
  ])
})

test('a tenant gets its state, its keys and its deleted specs back, also after an interruption', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  const shop = new ControlClient((name, args) => node.operations.call(name, args, { tenant: 'shop', role: 'deployer' }))
  const store = await node.kv
  const keys = async (): Promise<string> =>
    (await store.range({ prefix: 'shop/' })).entries.map(({ key, value }) => `${key}=${Buffer.from(value).toString()}`).join()
  await control.apply(
    [
      { kind: 'tenant', name: 'shop' },
      { ...workload, name: 'other', program: counter(1) },
    ],
    { wait: true },
  )
  await shop.apply(
    [
      { ...workload, name: 'shop/cart', program: counter(1) },
      { ...workload, name: 'shop/gone', program: counter(2) },
    ],
    { wait: true },
  )
  await store.txn(['shop/kept', 'shop/lost'].map((put) => ({ put, value: 'old' })))
  for (const name of ['shop/cart', 'shop/gone']) await count(a, name)
  await node.operations.call('backup.run', { to: join(members.home, 'shop'), tenant: 'shop' })

  await store.txn([{ put: 'shop/kept', value: 'new' }, { put: 'shop/new', value: 'new' }, { delete: 'shop/lost' }])
  await shop.delete('shop/gone', { wait: true })
  await shop.apply([{ ...workload, name: 'shop/later', program: counter(1) }], { wait: true })
  for (const name of ['shop/cart', 'other']) await count(a, name)
  await expect(restore(a, { tenant: 'bank', from: join(members.home, 'shop') })).rejects.toThrow('has no tenant bank')

  const cancel = new AbortController()
  const onEvent = (event: object): unknown => 'part' in event && event.part === 'shop/cart' && cancel.abort()
  await expect(restore(a, { tenant: 'shop' }, { signal: cancel.signal, onEvent })).rejects.toThrow('Repeat the command')
  expect(await keys()).toBe('shop/kept=old,shop/lost=old')
  expect(await count(a, 'shop/cart')).toEqual([3, 1])

  const { replaces, stays } = await restore(a, { tenant: 'shop' })
  expect(replaces).toEqual(expect.arrayContaining(['the state of shop/cart on a', 'the deleted workload spec shop/gone']))
  expect(stays).toEqual(['what the backup does not have: shop/later'])
  await shop.wait([{ kind: 'workload', name: 'shop/gone' }])
  expect([await count(a, 'shop/cart'), await count(a, 'shop/gone'), await count(a, 'other')]).toEqual([
    [2, 1],
    [2, 2],
    [2, 1],
  ])
  expect((await decisions(a, 'shop/gone')).filter((one) => one === 'loop start')).toHaveLength(1)
})

test('a stopped namesake takes the state of its predecessor, and a backup has the programs of former revisions', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const to = join(members.home, 'backups')
  const cart = { ...workload, name: 'shop/cart' }
  await a.control.apply(
    [
      { kind: 'tenant', name: 'shop' },
      { ...cart, program: counter(1) },
    ],
    { wait: true },
  )
  await a.control.apply([{ ...cart, program: counter(2) }], { wait: true })
  await count(a, cart.name)
  await a.node.operations.call('backup.run', { to, tenant: 'shop' })
  await a.control.delete(cart.name, { wait: true })
  await a.control.apply([{ ...cart, program: counter(2) }], { wait: true })
  await a.node.operations.call('stop', { workload: cart.name })
  await restore(a, { workload: cart.name, tenant: 'shop' })
  await expect(count(a, cart.name)).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED' })
  await a.node.operations.call('start', { workload: cart.name })
  expect(await count(a, cart.name)).toEqual([2, 2])

  const x = await new Members('x').start('x')
  await eventually(() => x.node.operations.call('backup.restore', { from: to, isConfirmed: true }))
  await x.control.rollback(cart.name, { wait: true })
  expect(await count(x, cart.name)).toEqual([2, 1])
})

test.runIf(IS_WHOLE)(
  'an owner that ends at any moment of a restore comes back with one of the two states',
  { timeout: 600_000 },
  async () => {
    const members = new Members('a')
    let a = await members.start('a')
    await a.control.apply([{ ...workload, name: 'cart', program: await loadWorkload('kv') }], { wait: true })
    const write = async (mark: number): Promise<void> => {
      for (const key of ['first', 'second'])
        await a.node.request('cart', kv.put(key, Buffer.concat([Uint8Array.of(mark), randomBytes(500_000)])))
    }
    const read = async (key: string): Promise<unknown> => kv.decode((await a.node.request('cart', kv.get(key))).payload).value[0]
    await write(1)
    await a.node.operations.call('backup.run', { to: join(members.home, 'backups') })
    for (const delayMs of [0, 5, 10, 20, 40, 80, 160, 320]) {
      await write(2)
      const { node } = a
      const closed = new Promise((done) => {
        const onEvent = (): unknown => setTimeout(() => done(node.close()), delayMs)
        restore(a, { workload: 'cart' }, { onEvent }).catch(() => undefined)
      })
      await closed
      a = await members.start('a')
      expect([
        [1, 1],
        [2, 2],
      ]).toContainEqual([await eventually(() => read('first')), await read('second')])
    }
    expect((await decisions(a, 'cart')).filter((one) => one === 'loop start')).toHaveLength(1)
  },
)
