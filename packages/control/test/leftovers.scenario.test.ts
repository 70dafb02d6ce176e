// What is deleted leaves nothing behind, or says what stays, and nothing grows with the number of releases.
import { randomBytes } from 'node:crypto'
import { readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { expect, test } from 'vitest'
import { ControlClient, type Spec } from '../src/index.ts'
import { stepsFor } from '../src/store/hand-over-record.ts'
import { counter } from './counter.ts'
import { decisions, Members, type TestMember } from './members.ts'

const LONG = { timeout: 180_000 }
const GRACE_MS = 660_000
/** These keys are the same few, whatever was declared. */
const LASTING = /^(election\/|dwcp\/control\/(audit\/|live\/(version|seat|identity|collected|backups\/backup)$))/

const keysOf = async ({ control }: TestMember): Promise<readonly string[]> =>
  (await (await control.store).range({ from: '\0' })).entries.map(({ key }) => key).filter((key) => !LASTING.test(key))
const asShop = ({ node }: TestMember): ControlClient =>
  new ControlClient((name, args, options) => node.operations.call(name, args, { ...options, tenant: 'shop', role: 'deployer' }))
/** A module of 128 KiB that no other equals. */
const release = (): Uint8Array => Buffer.concat([counter(1), Uint8Array.of(0, 128, 128, 8, 1, 120), randomBytes((128 << 10) - 2)])

interface Case {
  readonly spec: (home: string) => Spec
  /** Leaves the traces that the spec can have. */
  readonly use?: (member: TestMember, home: string) => Promise<unknown>
  readonly stays?: string
}

const CASES: Readonly<Record<string, Case>> = {
  'a workload': { spec: () => ({ kind: 'workload', name: 'cart', program: counter(1), count: 2 }) },
  'a workload that another cluster has': {
    spec: () => ({ kind: 'workload', name: 'web', program: counter(1), count: 2, demand: { cpu: 100 } }),
    async use({ control, node }) {
      const [name = ''] = (await control.explain('web')).why.split(':')
      await (await control.store).txn(stepsFor(name, { accepted: [], awayAt: 'paris' }, node.handOvers.holdKey(name)))
      await eventually(async () => expect((await control.explain(name)).state).toBe('handed over'))
    },
    stays: 'in paris',
  },
  'a schedule that has failed': {
    spec: (home) => ({ kind: 'backup', name: 'daily', to: join(home, 'file', 'below'), every: '1d', node: 'a' }),
    use: ({ control }) => eventually(() => expect(control.stats().backups).toMatchObject([{ hasFailed: true }])),
    stays: 'its backups stay in',
  },
  'a tenant': {
    spec: () => ({ kind: 'tenant', name: 'shop', quota: { store: '1MiB' } }),
    async use(member, home) {
      await asShop(member).apply([{ kind: 'workload', name: 'shop/cart', program: counter(2) }], { wait: true })
      await member.node.operations.call('backup.run', { to: join(home, 'shop'), tenant: 'shop' })
      await member.node.operations.call('backup.drill', { tenant: 'shop' })
      await asShop(member).delete('shop/cart', { wait: true })
    },
    stays: 'any backups of it stay',
  },
  'a node': { spec: () => ({ kind: 'node', name: 'a', jurisdiction: 'eu' }) },
}

test.each(Object.entries(CASES))(
  '%s leaves no key, figure or problem when it is deleted',
  LONG,
  async (_name, { spec: specIn, stays, use }) => {
    const members = new Members('a')
    const a = await members.start('a')
    writeFileSync(join(members.home, 'file'), '')
    const spec = specIn(members.home)
    await a.control.apply([spec], { wait: use === undefined })
    await use?.(a, members.home)
    const said: string[] = []
    await a.control.delete(spec.name, { kind: spec.kind, wait: true, onStays: (what) => said.push(what) })
    expect(said).toEqual(stays === undefined ? [] : [expect.stringContaining(stays)])
    members.skip(GRACE_MS)
    // The other cluster may ask about a hand-over at any time, and a backup of a deleted tenant may be restored.
    await eventually(async () => expect((await keysOf(a)).filter((key) => !/\/(handovers|deleted-tenants)\//.test(key))).toEqual([]))
    expect(a.control.stats()).toMatchObject({ backups: [], schedules: [] })
    expect([a.control.stats().states, a.control.state().observed.handOvers?.size]).toEqual([{}, 0])
    await eventually(async () => expect(await a.node.operations.call('status')).toMatchObject({ problems: [] }))
  },
)

test('releases do not fill the store, nor the quota of a tenant', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const store = await a.control.store
  await store.configure({ storeBytesMax: 1 << 20 })
  const spec = { kind: 'workload', demand: { cpu: 100 } } as const
  for (let released = 0; released < 10; released++) {
    await a.control.apply([{ ...spec, name: 'cart', program: release() }])
    members.skip(GRACE_MS)
    await eventually(async () => expect((await decisions(a)).filter((one) => one === 'loop collect')).toHaveLength(released))
    await eventually(async () => expect((await store.status()).storeBytes).toBeLessThan(200 << 10))
  }

  await a.control.apply([{ kind: 'tenant', name: 'shop', quota: { store: '300KiB' } }])
  for (let released = 0; released < 5; released++) await asShop(a).apply([{ ...spec, name: 'shop/cart', program: release() }])
  await eventually(async () => expect((await a.control.get({ name: 'shop' })).specs[0]?.why).toMatch(/store: 25\dKiB of 300KiB$/))
  const two = ['shop/one', 'shop/two'].map((name) => ({ ...spec, name, program: release() }))
  await expect(asShop(a).apply(two)).rejects.toMatchObject({ code: 'ERR_CONTROL_QUOTA' })
})

test('a store that its history has filled does not stop the loop', LONG, async () => {
  const a = await new Members('a').start('a')
  const store = await a.control.store
  await store.configure({ storeBytesMax: 1 << 20 })
  for (const bytes of [100_000, 1000, 0]) while (await store.put('again', new Uint8Array(bytes)).then(Boolean, () => false)) continue
  await a.control.apply([{ kind: 'workload', name: 'cart', program: counter(1) }], { wait: true })
  expect((await store.status()).storeBytes).toBeLessThan(100_000)
})

test('the node that a workload has left deletes its baselines when a rule forbids it there, and all do when it ends', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a', { mode: 'internet' })
  await members.start('b', { mode: 'internet' })
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await a.node.run(await loadWorkload('kv'), { id: 'cache' })
  await a.node.request('cache', kv.put('secret', randomBytes(500_000)))
  await eventually(() => a.node.migrate('cache', 'b'))
  const bytesOn = (id: string): number =>
    readdirSync(join(members.home, id, 'baselines'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .reduce((sum, { name, parentPath }) => sum + statSync(join(parentPath, name)).size, 0)
  await eventually(() => expect(Math.min(bytesOn('a'), bytesOn('b'))).toBeGreaterThan(500_000))
  await a.control.apply([
    { kind: 'tenant', name: 'bank' },
    { kind: 'node', name: 'a', tenant: 'bank' },
  ])
  await eventually(() => expect(bytesOn('a')).toBeLessThan(50_000))
  expect(bytesOn('b')).toBeGreaterThan(500_000)
  await a.node.operations.call('end', { workload: 'cache' })
  await eventually(() => expect(Math.max(bytesOn('a'), bytesOn('b'))).toBeLessThan(50_000))
})

test('a schedule says what a lower keep deletes, and leaves the figure of the last manual backup', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const daily = { kind: 'backup', name: 'daily', to: join(members.home, 'daily'), every: '1d', node: 'a', keep: 3 } as const
  await eventually(() => node.operations.call('backup.run', { to: join(members.home, 'manual') }))
  const { backups } = control.stats()
  expect(backups).toHaveLength(1)
  await control.apply([daily], { wait: true })
  const { changes } = await control.apply([{ ...daily, keep: 1 }], { dryRun: true })
  expect(changes[0]?.note).toContain('except the newest 1')
  await control.delete('daily', { kind: 'backup' })
  expect(control.stats().backups).toEqual(backups)
})

test('a dry run says which backups go, and a base that is cut short shows and is not built on', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  await control.apply([{ kind: 'workload', name: 'cart', program: release() }], { wait: true })
  const to = join(members.home, 'backups')
  const run = async (args = {}) => (await node.operations.call('backup.run', { to, ...args })) as { id: string; isDelta: boolean }
  const base = await run()
  const delta = await run()
  expect(await run({ keep: 1, dryRun: true })).toMatchObject({
    effects: [expect.anything(), expect.stringContaining(`${base.id} would stay`), `the backup ${delta.id} would be deleted`],
  })
  const last = await run({ keep: 1 })
  expect(readdirSync(to)).toEqual([base.id, last.id])
  truncateSync(join(to, base.id, 'store'), 1000)
  expect(await run()).toMatchObject({ isDelta: false })
  const { backups } = (await node.operations.call('backup.list', { from: to })) as { backups: { problem?: string }[] }
  const cut = expect.stringContaining(`${base.id}/store has 1000 bytes`)
  expect(backups.map(({ problem }) => problem)).toEqual([cut, cut, undefined])
})

test('the deletion of a pool names its machines', LONG, async () => {
  const { control, node } = await new Members('a').start('a')
  const machines = [{ type: 's', cpu: 2, memory: '1GiB', usdPerHour: 0.1 }]
  await control.apply([{ kind: 'pool', name: 'burst', provider: 'local', machines, limits: { nodes: 1, usdPerHour: 1 } }])
  await control.state().write([], { 'machines/burst-1': { pool: 'burst' }, 'machines/other-1': { pool: 'other' } })
  expect(await node.operations.call('spec.delete', { kind: 'pool', name: 'burst', dryRun: true })).toMatchObject({
    effects: [expect.anything(), expect.stringMatching(/given back.*: burst-1$/)],
  })
})
