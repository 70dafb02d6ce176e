// The observer keeps its result. Random news is fed to it, and it is compared with an observer that has never seen anything else.
import { setImmediate } from 'node:timers/promises'
import { AsyncQueue, seededIntegers } from '@dwcp/base'
import { encodeEnding, silentLogger } from '@dwcp/interface/internal'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { Leader } from '../src/loop/leader.ts'
import { Observer } from '../src/loop/observer.ts'
import type { Parts } from '../src/loop/parts.ts'
import { Contents } from '../src/store/contents.ts'
import { LIVE, Store } from '../src/store/store.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const ROOM = { cpuMilli: 1000, memoryBytes: 1000 }
const HASHES = ['1', '2'].map((digit) => digit.repeat(64))

const sorted = <Entry extends { id: string }>(entries: Map<string, Entry>): Entry[] =>
  [...entries.values()].sort((one, other) => (one.id < other.id ? -1 : 1))
const memberOf = (id: string, more = {}) => ({
  id,
  state: 'alive',
  capacity: ROOM,
  free: ROOM,
  labels: {},
  kinds: ['wasm'],
  reputation: 1,
  ...more,
})
const durableOf = (more = {}) => ({ condition: 'running', keepers: [], wanted: 1, program: `sha-256:${HASHES[0]}`, ...more })

function openGroup() {
  const clock = new ManualClock()
  const closing = new AbortController()
  onTestFinished(() => closing.abort())
  const world = {
    members: { incoming: ['n0'], outgoing: [], learners: [] as string[] },
    nodes: new Map<string, { id: string; isOld?: boolean }>(),
    published: new Map<string, { id: string }>(),
    grants: new Map<string, object>(),
    problems: [] as object[],
    off: [] as object[],
    status: 'failed',
    reads: 0,
  }
  const values = new Map<string, unknown>()
  const entries = () => [...values].map(([key, value]) => ({ key: LIVE + key, value: Buffer.from(JSON.stringify(value)), revision: 1 }))
  // The revision stays the same, as it may after a restore.
  const kv = { get: async () => undefined, range: async () => ({ entries: entries(), revision: 1 }) }
  const store = new Store(async () => kv as never, clock, closing.signal)
  const gossip = new AsyncQueue<object>()
  const groupChanges = new AsyncQueue<object>()
  const ownership = {
    changeCount: 0,
    known: (name: string) => (world.reads++, world.grants.get(name)),
    allKnown: () => ((world.reads += world.grants.size), [...world.grants.values()]),
    grants: async () => [],
    watchDurable: () => ({ [Symbol.dispose]() {} }),
  }
  const node = {
    id: 'n0',
    ownership,
    group: { status: () => ({ protocol: 'raft', members: world.members }), changes: () => groupChanges },
    flags: () => ({ flags: { enableV3Placement: true, v3RolloutPercentage: 100 } }),
    workloads: () => [{ status: world.status }],
    backups: { machines: {} },
    fleet: {
      nodes: (only?: string) => sorted(world.nodes).filter(({ id }) => id === (only ?? id)),
      workloads: () => sorted(world.published),
      supports: (id: string) => (world.reads++, world.nodes.has(id) && !world.nodes.get(id)?.isOld),
      reportedProblems: () => world.problems,
      off: () => world.off,
      links: () => [],
      changes: () => gossip,
    },
  }
  const errors: unknown[] = []
  const parts = { node, store, contents: new Contents(store), logger: silentLogger, report: errors.push.bind(errors) } as unknown as Parts
  const grant = (workload: string, fields: object | undefined): void => {
    if (fields === undefined) world.grants.delete(workload)
    else world.grants.set(workload, { workload, epoch: 1, active: true, ...fields })
    ownership.changeCount++
  }
  const publish = (id: string, owner: string, more = {}): unknown =>
    world.published.set(`${id} ${owner}`, { id, node: owner, epoch: 1, demand: ROOM, durable: durableOf(), ...more } as never)
  return {
    clock,
    errors,
    gossip,
    grant,
    groupChanges,
    parts,
    publish,
    world,
    put: (key: string, value: unknown) => (value === undefined ? values.delete(key) : values.set(key, value), store.load()),
    fill(count: number) {
      const ids = Array.from({ length: count }, (_, at) => `n${at}`)
      world.members = { ...world.members, learners: ids.slice(1) }
      for (const [at, id] of ids.entries()) {
        world.nodes.set(id, memberOf(id))
        grant(`w${at}`, { owner: id })
        publish(`w${at}`, id)
      }
    },
  }
}

test(`the kept result equals a new one, and no later change alters it (seed ${SEED})`, async () => {
  const below = seededIntegers(SEED)
  const pick = <T>(...choices: readonly T[]): T => choices[below(choices.length)] as T
  const { grant, parts, publish, put, world } = openGroup()
  const gossip: readonly ((name: string, node: string) => unknown)[] = [
    (_, id) =>
      world.nodes.set(id, memberOf(id, { state: pick('alive', 'suspect', 'gone'), isDraining: pick(true, false), isOld: below(3) === 0 })),
    (_, id) => below(3) === 0 && world.nodes.delete(id),
    (name, id) => {
      const program = `sha-256:${pick(...HASHES)}${pick('', ';abi=5')}`
      publish(name, id, { epoch: pick(1, 1, 2), durable: durableOf({ condition: pick('running', 'failed'), program }) })
    },
    (name, id) => world.published.delete(`${name} ${id}`),
    (workload, node) => (world.problems = pick([], [{ kind: 'workload', node, workload, message: pick('bad', 'worse') }])),
    () => (world.status = pick('failed', 'recovering')),
    (id, node) => (world.off = pick([], [{ id, node }])),
  ]
  const agreed: typeof gossip = [
    (name, owner) =>
      grant(name, pick(undefined, { owner }, { owner, epoch: 2 }, { owner, keepers: [owner], ended: encodeEnding('node-dead', 'dead') })),
    () => (world.members = { incoming: ['n0', ...pick([], ['n1'])], outgoing: [], learners: pick([], ['n2'], ['n2', 'n3']) }),
    (name) => put(`specs/workload/${name}`, pick(undefined, { spec: { kind: 'workload', name, program: `sha256:${pick(...HASHES)}` } })),
    (name, id) => put(`usage/${id}`, pick(undefined, { [name]: ROOM })),
    (name) => put(`settings/${name}`, pick(undefined, 'a', 'b')),
  ]
  const observer = new Observer(parts)
  let former = [observer.observe(), new Observer(parts).observe()]
  const seen = new Set<string>()
  for (let round = 0; round < 3000; round++) {
    const at = below(4)
    await pick(...(below(5) === 0 ? agreed : gossip))(`w${at}`, `n${below(5) === 0 ? below(4) : at}`)
    const kept = observer.observe()
    const fresh = new Observer(parts).observe()
    expect([kept, former[0]]).toEqual([fresh, former[1]])
    expect(observer.observe()).toBe(kept)
    former = [kept, fresh]
    for (const one of kept.workloads.values()) for (const [field, value] of Object.entries(one)) if (value !== undefined) seen.add(field)
    if (kept.lost?.size) seen.add('lost')
  }
  expect([...seen]).toEqual(expect.arrayContaining(['report', 'health', 'use', 'tooOld', 'whyDown', 'whySlow', 'lost']))
})

test('a claim and a record cost as many look-ups among 2,000 members as among 20', () => {
  const costs = [20, 2000].map((count) => {
    const { fill, parts, publish, world } = openGroup()
    fill(count)
    const observer = new Observer(parts)
    observer.observe()
    world.reads = 0
    world.nodes.set('n3', memberOf('n3', { state: 'suspect' }))
    publish('w5', 'n5', { durable: durableOf({ condition: 'failed' }) })
    const { nodes, workloads } = observer.observe()
    expect([nodes.find(({ id }) => id === 'n3')?.state, workloads.get('w5')?.report?.condition]).toEqual(['suspect', 'failed'])
    return world.reads
  })
  expect(costs[1]).toBe(costs[0])
})

test('the resting loop of a large group plans again for news that a plan reads, and for no other', async () => {
  const { clock, errors, fill, gossip, groupChanges, parts, publish, put, world } = openGroup()
  fill(100)
  await put('nothing', undefined)
  const leader = new Leader(parts, {} as never, parts.store.closing, () => undefined)
  void leader.run()
  /** Lets less time pass than the shortest tick. */
  const plansAgain = async (): Promise<boolean> => {
    const former = leader.lastPlan
    for (let step = 0; step < 8; step++) {
      await setImmediate()
      clock.pass(10)
    }
    return leader.lastPlan !== former
  }
  expect(await plansAgain()).toBe(true)

  world.nodes.set('n3', memberOf('n3', { free: { ...ROOM, cpuMilli: 1 } }))
  publish('w5', 'n5', { status: 'sleeping' })
  for (const kind of ['nodes', 'workloads']) gossip.push({ kind })
  expect(await plansAgain()).toBe(false)
  expect(leader.currentPlan()).toBe(leader.lastPlan)

  world.nodes.set('n3', memberOf('n3', { state: 'gone' }))
  expect(leader.currentPlan()).not.toBe(leader.lastPlan)
  gossip.push({ kind: 'nodes' })
  expect(await plansAgain()).toBe(true)

  world.members = { ...world.members, learners: [...world.members.learners, 'new'] }
  groupChanges.push({ members: world.members })
  expect(await plansAgain()).toBe(true)
  expect(errors).toEqual([])
})
