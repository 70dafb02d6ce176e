import type { PoolSpec, Spec } from '@dwcp/control'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Bill, sharesAt } from '../src/plan/bill.ts'
import { World } from './world.ts'

const MINUTE_MS = 60_000
const pool = (more: Partial<PoolSpec> = {}): PoolSpec => ({
  kind: 'pool',
  name: 'burst',
  provider: 'local',
  machines: [
    { type: 'large', cpu: 8, memory: '1GiB', usdPerHour: 0.3 },
    { type: 'small', cpu: 2, memory: '1GiB', usdPerHour: 0.1 },
    { type: 'tiny', cpu: 1, memory: '1GiB', usdPerHour: 0.07 },
  ],
  limits: { nodes: 4, usdPerHour: 0.7 },
  idle: '2min',
  ...more,
})
const workload = (name: string, cpu: number, more: object = {}): Spec<string> => ({
  kind: 'workload',
  name,
  program: 'p',
  demand: { cpu },
  ...more,
})
const types = (world: World): readonly string[] => world.running.map(({ order }) => order?.machine.type ?? '')
const stateOf = (world: World): string => Object.values({ ...world.note('pools/burst', {}) }).join(': ')

async function worldWith(minutes: number, ...specs: readonly Spec<string>[]): Promise<World> {
  const world = new World()
  world.apply(...specs)
  await world.run(minutes * MINUTE_MS)
  return world
}

test('after 30 s without room it rents the cheapest machine that fits, and gives it back when it has been idle', async () => {
  const world = await worldWith(0.5, pool(), workload('w', 1.5))
  expect(world.decisions).toEqual([])
  await world.run(10 * MINUTE_MS)
  expect([types(world), world.workloads.get('w')?.node]).toEqual([['small'], world.running[0]?.name])
  expect(stateOf(world)).toBe('declared: 1 of 4 machines, for $0.1 an hour')
  world.delete('workload', 'w')
  await world.run(2 * MINUTE_MS)
  expect(world.decisions).toEqual(['order', 'join'])
  await world.run(MINUTE_MS)
  expect([world.decisions.slice(2), world.running, world.state().specs.length]).toEqual([['drain', 'give back', 'close'], [], 1])
})

test('beside a workload that runs, it rents one machine for the next', async () => {
  const world = await worldWith(1, pool(), workload('x', 1))
  world.apply(workload('y', 1))
  await world.run(3 * MINUTE_MS)
  expect([types(world), world.decisions]).toEqual([['tiny'], ['order', 'join']])
})

test('for several workloads it rents what costs least for each', async () => {
  const world = await worldWith(3, pool(), ...[1, 2, 3, 4, 5, 6].map((index) => workload(`w${index}`, 1.5)))
  expect([types(world).toSorted(), world.workloads.size]).toEqual([['large', 'small'], 6])
})

test.for<[string, Partial<PoolSpec>, number, string]>([
  ['nodes', { limits: { nodes: 1, usdPerHour: 9 } }, 1, 'the pool has reached its limit of nodes'],
  ['usdPerHour', { limits: { nodes: 9, usdPerHour: 0.6 } }, 2, 'no machine of the pool could take it within the limit of usdPerHour'],
  ['its types', { machines: pool().machines.slice(1) }, 0, 'no machine of the pool could take it'],
])('a pool keeps to %s, and says so', async ([, more, count, why]) => {
  const world = await worldWith(3, pool(more), workload('x', 7), workload('y', 7), workload('z', 7))
  expect(world.machines).toHaveLength(count)
  expect(stateOf(world)).toMatch(new RegExp(`^degraded: .* finds no room, but ${why}$`))
})

test('it rents only from a pool whose labels and jurisdiction suit the workload', async () => {
  const dear = { machines: pool().machines.slice(0, 1) }
  const pools = [pool(), pool({ ...dear, name: 'ssd', labels: { disk: 'ssd' } }), pool({ ...dear, name: 'eu', jurisdiction: 'eu' })]
  const world = await worldWith(3, ...pools, workload('x', 1, { nodeLabels: { disk: 'ssd' } }), workload('y', 1, { jurisdictions: ['eu'] }))
  expect(world.running.map(({ order }) => order?.pool ?? '').sort()).toEqual(['eu', 'ssd'])
})

test('it rents for the workloads of a node that is drained or too full', async () => {
  const drained = await worldWith(1, pool(), workload('w', 1))
  drained.apply({ kind: 'node', name: 'a', drain: true })
  const full = await worldWith(1, pool(), workload('x', 0.5), workload('y', 0.5))
  full.apply(workload('y', 0.8))
  for (const world of [drained, full]) {
    await world.run(10 * MINUTE_MS)
    expect([types(world), world.decisions]).toEqual([['tiny'], ['order', 'join']])
    expect([...world.workloads.values()].filter(({ node }) => node !== 'a')).toHaveLength(1)
  }
})

test('a machine is given back with a workload on it only when another node has room for that', async () => {
  const world = await worldWith(20, pool(), workload('x', 1), workload('y', 1))
  expect(world.decisions).toEqual(['order', 'join'])
  world.delete('workload', 'x')
  await world.run(4 * MINUTE_MS)
  expect([world.running, world.workloads.get('y')?.node]).toEqual([[], 'a'])
})

test('a machine stays while no other would keep its copy, or its drain does not finish', async () => {
  const world = await worldWith(3, pool(), workload('x', 1, { replicas: 1 }), workload('y', 1))
  world.delete('workload', 'y')
  await world.run(20 * MINUTE_MS)
  expect(world.decisions).toEqual(['order', 'join'])
  const stuck = await worldWith(3, pool(), workload('x', 1), workload('y', 1))
  stuck.delete('workload', 'x')
  stuck.areCopiesStuck = true
  await stuck.run(13 * MINUTE_MS)
  expect([stuck.decisions, types(stuck)]).toEqual([['order', 'join', 'drain', 'keep'], ['tiny']])
})

test('a machine stays for as long as it has snapshots that have not followed their workload', async () => {
  const world = await worldWith(3, pool(), workload('x', 1), workload('y', 1))
  world.snapshots = [{ workload: 'y', node: world.running[0]?.name ?? '' }]
  world.delete('workload', 'x')
  await world.run(40 * MINUTE_MS)
  expect([world.decisions, types(world), world.workloads.get('y')?.node]).toEqual([['order', 'join', 'drain', 'keep'], ['tiny'], 'a'])
  world.snapshots = []
  await world.run(4 * MINUTE_MS)
  expect(world.running).toEqual([])
})

test('a drain is called off if it has left a workload short of a copy that no other node can keep', async () => {
  const world = await worldWith(3, pool(), workload('x', 1), workload('y', 1))
  world.delete('workload', 'x')
  world.areCopiesStuck = true
  await world.run(3 * MINUTE_MS)
  const report = { condition: 'short of copies', demand: { cpuMilli: 1000, memoryBytes: 0 } } as const
  world.workloads.set('y', { node: 'a', epoch: 2, keepers: ['a'], report })
  await world.run(MINUTE_MS / 2)
  expect([world.decisions, types(world)]).toEqual([['order', 'join', 'drain', 'keep'], ['tiny']])
})

test('a drain is called off for a workload that would need a new machine', async () => {
  const world = await worldWith(3, pool(), workload('x', 1), workload('y', 1))
  world.delete('workload', 'x')
  world.areCopiesStuck = true
  await world.run(3 * MINUTE_MS)
  world.apply(workload('z', 1))
  await world.run(3 * MINUTE_MS)
  expect([world.decisions, world.workloads.size]).toEqual([['order', 'join', 'drain', 'keep'], 2])
})

test('a machine that has not joined in ten minutes is destroyed, and the pool pauses for longer each time', async () => {
  const world = new World()
  world.faults.hang = 1
  world.apply(pool({ machines: pool().machines.slice(1) }), workload('w', 2))
  await world.run(10.5 * MINUTE_MS)
  expect(world.decisions).toEqual(['order'])
  await world.run(MINUTE_MS)
  expect([world.decisions, world.running]).toEqual([['order', 'give up', 'close'], []])
  expect(stateOf(world)).toContain('the pool pauses until')
  await world.run(12 * MINUTE_MS)
  expect([world.machines.length, world.note('backoffs/burst')]).toEqual([2, expect.objectContaining({ failures: 2 })])
})

test('machines that were ordered together cause one pause', async () => {
  const world = new World()
  world.faults.refuse = 1
  world.apply(pool({ machines: pool().machines.slice(1) }), ...['u', 'v', 'w'].map((name) => workload(name, 2)))
  await world.run(4 * MINUTE_MS)
  expect(world.decisions.filter((one) => one === 'give up')).toHaveLength(3)
  expect(world.note('backoffs/burst')).toMatchObject({ failures: 1 })
})

test('after three refusals it turns to another pool, and tells the error without the token', async () => {
  const world = new World()
  world.faults.refuse = 1
  world.apply(
    pool({ machines: pool().machines.slice(1) }),
    pool({ name: 'other', machines: pool().machines.slice(0, 1) }),
    workload('w', 2),
  )
  await world.run(MINUTE_MS)
  expect(stateOf(world)).toMatch(/has failed: no capacity for dwcp-join-1\.…$/)
  await world.run(3 * MINUTE_MS)
  expect(world.decisions.slice(0, 6)).toEqual(['order', 'order failed', 'order again', 'order again', 'give up', 'order'])
  expect(world.records[5]?.details).toMatchObject({ pool: 'other' })
  expect(JSON.stringify(world.records)).not.toContain('xxx')
})

const SPOT = { type: 'small', cpu: 2, memory: '1GiB', usdPerHour: 0.03, spot: true }
const MEDIUM = { type: 'medium', cpu: 4, memory: '1GiB', usdPerHour: 0.2 }

test.for<[string, Record<string, 'refused' | 'failed'>, string]>([
  ['the spot machines of a type are sold out', { 'spot small': 'refused' }, 'small'],
  ['a type is sold out', { 'spot small': 'refused', small: 'refused' }, 'medium'],
  ['all but the dearest type are sold out', { 'spot small': 'refused', small: 'refused', medium: 'refused' }, 'large'],
  ['the cloud lists the machines of a type as failed', { 'spot small': 'failed', small: 'failed' }, 'medium'],
])('a pool gets what is needed when %s, and is healthy afterwards', async ([, soldOut, type]) => {
  const world = new World()
  for (const [name, lack] of Object.entries(soldOut)) world.soldOut.set(name, lack)
  world.apply(
    pool({ machines: [...pool().machines, SPOT, MEDIUM], limits: { nodes: 4, usdPerHour: 1 } }),
    workload('w', 2, { durable: false }),
  )
  await world.run(12 * MINUTE_MS)
  expect([types(world), world.workloads.get('w')?.node]).toEqual([[type], world.running[0]?.name])
  expect(world.decisions.filter((what) => what === 'give up')).toHaveLength(Object.keys(soldOut).length)
  expect(stateOf(world)).toMatch(/^declared: 1 of 4 machines/)
})

test('a pool is healthy once the machine of a call whose answer was lost has joined', async () => {
  const world = new World()
  world.faults.lose = 1
  world.apply(pool(), workload('w', 2))
  await world.run(3 * MINUTE_MS)
  expect([world.decisions, stateOf(world)]).toEqual([['order', 'order failed', 'join'], 'declared: 1 of 4 machines, for $0.1 an hour'])
})

test('it rents for a workload that a smaller node has taken over, and that needs a whole machine', async () => {
  const world = await worldWith(3, pool({ machines: pool().machines.slice(1) }), workload('w', 2, { replicas: 1 }))
  for (const machine of world.running) machine.goneMs = world.nowMs
  world.workloads.set('w', {
    node: 'a',
    epoch: 2,
    keepers: ['a'],
    report: { condition: 'running', demand: { cpuMilli: 2000, memoryBytes: 0 } },
  })
  await world.run(10 * MINUTE_MS)
  expect([world.machines.length, types(world), world.workloads.get('w')?.node]).toEqual([2, ['small'], world.running[0]?.name])
})

test('a machine that the cloud has taken back is buried and replaced, unless it had the only copy', async () => {
  for (const durable of [false, true]) {
    const world = await worldWith(3, pool(), workload('w', 2, { durable }))
    for (const machine of world.running) machine.goneMs = world.nowMs
    await world.run(6 * MINUTE_MS)
    if (durable) expect(stateOf(world)).toMatch(/bury \S+ has failed: it could be lost for good; \S+ still has w$/)
    else expect([world.workloads.get('w')?.node, world.members.size]).toEqual([world.running[0]?.name, 2])
  }
})

test('a pause stops all, and a deleted pool gives back what is no longer needed', async () => {
  const world = await worldWith(3, pool(), workload('w', 2))
  world.delete('pool', 'burst')
  await world.run(5 * MINUTE_MS)
  expect(world.running).toHaveLength(1)
  world.delete('workload', 'w')
  world.isPaused = true
  await world.run(5 * MINUTE_MS)
  expect(world.running).toHaveLength(1)
  world.isPaused = false
  await world.run(MINUTE_MS)
  expect([world.running, [...world.state().notes('').keys()].sort()]).toEqual([[], ['bills/burst', 'renter']])
})

test('the bill charges each tenant for what its workloads reserve, and for as long', async () => {
  const world = await worldWith(
    3,
    pool({ machines: pool().machines.slice(0, 1) }),
    { kind: 'tenant', name: 'shop' },
    workload('shop/cart', 4),
    workload('w', 2),
  )
  const usd = (): readonly number[] => sharesAt(world.note('bills/burst') as Bill, world.nowMs).map((share) => share.usd)
  const before = usd()
  await world.run(30 * MINUTE_MS)
  world.delete('workload', 'shop/cart')
  await world.run(30 * MINUTE_MS)
  expect(world.note<Bill>('bills/burst')?.shares.map(({ tenant }) => tenant)).toEqual(['(none)', '(unused)', 'shop'])
  expect(usd().map((now, index) => now - (before[index] ?? 0))).toEqual([0.075, 0.15, 0.075].map((amount) => expect.closeTo(amount, 3)))
})

const KILLS = IS_WHOLE ? 100 : 40

// With two renters, both believe that they are the one, as during a take-over.
test.for(Array.from({ length: IS_WHOLE ? 40 : 2 }, (_, index) => [index + 1, 1 + (index % 2)] as const))(
  `${KILLS} kills of the loop leak and double no machine (seed %i, %i renters)`,
  async ([seed, renters]) => {
    const world = new World(seed, renters)
    const { random } = world
    world.addStranger('by-hand')
    world.apply(pool({ idle: '30s' }))
    world.faults = { kill: 0.12, lose: 0.2, refuse: 0.1, hang: 0.1 }
    while (world.kills < KILLS || world.machines.length <= 10) {
      const name = `w${random.below(6)}`
      if (world.note(`specs/workload/${name}`)) world.delete('workload', name)
      else world.apply(workload(name, 1 + random.below(4), { replicas: random.below(2) }))
      await world.run(MINUTE_MS)
    }
    world.faults = { kill: 0, lose: 0, refuse: 0, hang: 0 }
    for (let index = 0; index < 6; index++) world.delete('workload', `w${index}`)
    await world.run(15 * MINUTE_MS)
    expect([world.running.map(({ name }) => name), [...world.members], world.state().notes('machines/').size]).toEqual([
      ['by-hand'],
      ['a'],
      0,
    ])
    expect(stateOf(world)).toContain("have the cluster's tag but no record, and are left alone: i-by-hand")
  },
)
