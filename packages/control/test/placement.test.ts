import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Action, type History, type Memo, type Observed, type ObservedNode, type Plan, plan, type Spec } from '../src/index.ts'

const IS_WHOLE = process.env['DWCP_WHOLE'] === '1'
const NOTHING = { cpuMilli: 0, memoryBytes: 0 }

const node = (id: string, more: Partial<ObservedNode> = {}): ObservedNode => ({
  id,
  state: 'alive',
  isVoter: true,
  capacity: { cpuMilli: 4000, memoryBytes: 2 ** 32 },
  labels: {},
  kinds: ['wasm', 'qemu'],
  ...more,
})
const inZone = (id: string): ObservedNode => node(id, { labels: { zone: id.slice(0, 1) } })
const spec = (name: string, more: object = {}): Spec<string> => ({ kind: 'workload', name, program: 'p', ...more })

/** A fleet in which each start and move of the real planner succeeds at once. */
class World {
  readonly places = new Map<string, string>()
  readonly moves: (Action & { readonly atMs: number })[] = []
  placement: Observed['placement'] = {}
  handOvers: NonNullable<Observed['handOvers']> = new Map()
  cpuMilliOf: (workload: string) => number = () => 0
  nowMs = 0
  nodes: readonly ObservedNode[]
  readonly #specs: readonly Spec<string>[]
  readonly #memos = new Map<string, Memo>()
  #since: History['since'] = new Map()

  constructor(specs: readonly Spec<string>[], nodes: readonly ObservedNode[], places: Record<string, string> = {}) {
    this.#specs = specs
    this.nodes = nodes
    for (const [name, id] of Object.entries(places)) this.places.set(name, id)
  }

  step(stepMs = 500): Plan {
    const report = { condition: 'running', program: 'p', demand: NOTHING } as const
    const seen = [...this.places].map(
      ([name, id]) => [name, { node: id, epoch: 1, keepers: [id], report, use: { ...NOTHING, cpuMilli: this.cpuMilliOf(name) } }] as const,
    )
    const made = plan(
      this.#specs.map((one) => ({ spec: one, revision: 1 })),
      { nodes: this.nodes, workloads: new Map(seen), placement: this.placement ?? {}, handOvers: this.handOvers, mayChangeVoters: true },
      { memos: this.#memos, busy: new Map(), since: this.#since },
      this.nowMs,
    )
    this.#since = made.since
    for (const action of made.actions) {
      this.places.set(action.subject, action.node)
      if (action.memo) this.#memos.set(action.subject, action.memo)
      if (action.action === 'move') this.moves.push({ ...action, atMs: this.nowMs })
    }
    this.nowMs += stepMs
    return made
  }

  run(forMs: number, stepMs = 1000): this {
    for (const untilMs = this.nowMs + forMs; this.nowMs < untilMs;) this.step(stepMs)
    return this
  }

  /** How many workloads with this prefix each node has. */
  counts(prefix = ''): readonly number[] {
    return this.nodes.map(({ id }) => [...this.places].filter(([name, at]) => at === id && name.startsWith(prefix)).length)
  }
}

const allOn = (id: string, names: readonly string[]): Record<string, string> => Object.fromEntries(names.map((name) => [name, id]))
const numbered = (prefix: string, count: number): readonly string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`)
const THREE = ['a', 'b', 'c'].map((id) => node(id))

test('the workloads and shards of a spec start on different nodes and sites, even where another node is emptier', () => {
  const nodes = ['a1', 'a2', 'a3', 'b1'].map(inZone)
  const world = new World([spec('big', { demand: { cpu: 3 } }), spec('s', { shards: 2 }), spec('w', { count: 4 })], nodes, { big: 'b1' })
  const made = world.step()
  expect([world.counts('s'), world.counts('w')]).toEqual([
    [1, 0, 0, 1],
    [1, 1, 1, 1],
  ])
  expect(made.actions[1]?.why).toBe('it is declared, and b1 has the fewest of its spec and the most room for it (now 3.1 of 4 cores)')
  expect(made.nodesFor('s~1')).toMatchObject({
    a1: expect.stringMatching(/^it could take.*; it has 1 of the same spec$/),
    b1: 'it is chosen',
  })
  expect(world.run(30_000).moves).toEqual([])
})

test.each([
  ['one spec', [spec('w', { count: 7 })], numbered('w-', 7)],
  ['seven specs', numbered('w', 7).map((name) => spec(name)), numbered('w', 7)],
  ['shards and others', [spec('s', { shards: 4 }), spec('x'), spec('y'), spec('z')], ['s', 's~1', 's~2', 's~3', 'x', 'y', 'z']],
])('seven workloads of %s leave the one node on which they stand, also a second time, and then stay', (_, specs, names) => {
  const world = new World(specs, THREE)
  for (const id of ['a', 'c']) {
    for (const name of names) world.places.set(name, id)
    world.moves.length = 0
    expect(world.run(10_000).moves).toEqual([])
    expect(
      world
        .run(5000)
        .counts()
        .toSorted((one, other) => one - other),
    ).toEqual([2, 2, 3])
    expect(world.run(30_000).moves).toHaveLength(4)
  }
  expect(world.moves.every(({ isOptional }) => isOptional)).toBe(true)
})

test('the shards of a class are not spread while another cluster has one of them', () => {
  const world = new World([spec('s', { shards: 3 })], THREE, allOn('a', ['s', 's~2']))
  world.handOvers = new Map([['s~1', { name: 's~1', state: 'waiting', why: 'it is in the cluster paris' }]])
  expect(world.run(20_000).moves).toEqual([])
  world.handOvers = new Map()
  expect(world.run(20_000).moves).toHaveLength(1)
})

test('a spec returns to a site that has come back', () => {
  const world = new World([spec('w', { count: 2 })], ['a1', 'a2', 'b1'].map(inZone), { 'w-0': 'a1', 'w-1': 'a2' })
  expect(world.run(20_000).moves).toMatchObject([
    { node: 'b1', why: 'the site of a1 has 2 workloads of its spec, and that of b1 has none' },
  ])
})

test('nothing is spread to a node that comes and goes, is nearly full, is rented or may not have it, and no machine is', () => {
  const pair = (nodes: readonly ObservedNode[], more: object = {}): World =>
    new World([spec('w', { count: 2, ...more })], nodes, allOn('a', ['w-0', 'w-1']))
  const a = node('a', { labels: { disk: 'ssd' } })
  const closed = ['x', 'y'].map((id) => node(id, { isDraining: true }))
  const flapping = pair([])
  for (let turn = 0; turn < 6; turn++) {
    flapping.nodes = [a, ...closed, node('b', { state: turn % 2 === 0 ? 'alive' : 'suspect' })]
    flapping.run(9000)
  }
  const full = new World([spec('w', { count: 2 }), spec('big', { demand: { cpu: 3.2 } })], [a, node('b')], {
    'w-0': 'a',
    'w-1': 'a',
    big: 'b',
  })
  const rented = pair([a, node('b', { labels: { 'dwcp.pool': 'burst' } })])
  const labelled = pair([a, node('b')], { nodeLabels: { disk: 'ssd' } })
  const machines = numbered('m', 6).map((name): Spec<string> => ({ kind: 'workload', name, machine: name }))
  const host = new World(machines, THREE, allOn('a', numbered('m', 6)))
  expect([flapping, ...[full, rented, labelled, host].map((world) => world.run(20_000))].flatMap(({ moves }) => moves)).toEqual([])
  expect(pair([a, node('b')]).run(20_000).moves).toMatchObject([{ why: 'a has 2 workloads of its spec, and b has none' }])
})

test('without the flag workloads go to the first node that fits, and stay there', () => {
  const world = new World([spec('w', { count: 5, demand: { cpu: 1 } })], THREE)
  world.placement = { isV3: false }
  expect(world.step().actions[0]?.why).toContain('a is the first node that can take it')
  expect(world.run(20_000).counts()).toEqual([4, 1, 0])
})

test('a drain sends a workload over the link with the better forecast, and a start avoids a node of poor reputation', () => {
  const targetWith = (slow: string): string | undefined => {
    const world = new World([spec('w', { demand: { memory: '1GiB' } }), { kind: 'node', name: 'a', drain: true }], THREE, { w: 'a' })
    world.placement = { links: [{ from: 'a', to: slow, mode: 'internet', forecastBytesPerSecond: { p10: 1e6, p50: 2e6, p90: 3e6 } }] }
    return world.step().actions[0]?.node
  }
  expect(['b', 'c'].map(targetWith)).toEqual(['c', 'b'])
  expect(new World([spec('w')], [node('a', { reputation: 0.5 }), node('b')]).step().actions[0]?.node).toBe('b')
})

test('a tenant reads why its workloads move, but no figure of a node', () => {
  const names = numbered('shop/w', 4)
  const specs: Spec<string>[] = [{ kind: 'tenant', name: 'shop' }, ...names.map((name) => spec(name)), spec('shop/new', { count: 2 })]
  const world = new World(specs, THREE.slice(0, 2), allOn('a', names))
  const first = world.step()
  const texts = [...first.actions, ...world.run(20_000).moves].map(({ why }) => why)
  expect(texts).toContain('a has far more to do than b')
  expect(texts.join()).not.toMatch(/\d/)
  expect(first.nodesFor('shop/w0')).toEqual({ a: 'it has the workload', b: 'it could take the workload' })
})

/** The day has a plan every 2 s, as often as nodes measure. `npm test` takes every 100th, whose peaks then count as lasting. */
test('a day of steady load with noisy use moves nothing, and a lasting rise does', { timeout: 600_000 }, () => {
  const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1))
  const sizes = [1, 1, 1, 2, 3, 5, 7, 12, 18]
  const cores = sizes.map(() => 0.1 + 0.2 * random.unit())
  const scale = (0.6 * 20) / sizes.reduce((sum, count, at) => sum + count * (cores[at] ?? 0), 0)
  const specs = sizes.map((count, at) => spec(`w${at}`, { count, demand: { cpu: scale * (cores[at] ?? 0) } }))
  const demandOf = (name: string): number => 1000 * scale * (cores[Number(name[1])] ?? 0)
  const world = new World(specs, ['a1', 'a2', 'b1', 'b2', 'c1'].map(inZone))
  world.cpuMilliOf = (name) => demandOf(name) * (0.5 + random.unit())
  expect(world.run(86_400_000, IS_WHOLE ? 2000 : 200_000).moves).toEqual([])
  expect(world.places.size).toBe(50)
  const hot = new Set([...world.places].flatMap(([name, id]) => (id === 'a1' ? [name] : [])))
  world.cpuMilliOf = (name) => (hot.has(name) ? 2.2 * demandOf(name) : 0)
  expect(world.run(20_000).moves[0]?.why).toContain('a1 is too full')
})

test('from any places the moves come to an end, with each spec even over the nodes', () => {
  for (let seed = 1; seed <= (IS_WHOLE ? 300 : 8); seed++) {
    const random = new SeededRandom(seed)
    const below = (limit: number): number => Math.floor(limit * random.unit())
    const nodes = numbered('', 2 + below(6)).map((at) => inZone(`${'abc'[below(3)]}${at}`))
    const sizes = numbered('', 5).map(() => 1 + below(5))
    const world = new World(
      sizes.map((count, at) => spec(`w${at}`, { count })),
      nodes,
    )
    for (const [at, count] of sizes.entries())
      for (const name of numbered(`w${at}-`, count)) world.places.set(name, nodes[below(2)]?.id ?? '')
    const moved = world.run(250_000, 10_000).moves.length
    expect(world.run(30_000, 10_000).moves, `seed ${seed}`).toHaveLength(moved)
    for (const at of sizes.keys()) expect(Math.max(...world.counts(`w${at}`)) - Math.min(...world.counts(`w${at}`))).toBeLessThanOrEqual(1)
  }
})
