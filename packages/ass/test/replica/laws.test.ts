import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { decodeValue, encodeValue } from '../../src/crdt/value.js'
import { collect, contentOf, exchange, heldWrites, IS_WHOLE, idsOf, MAP, NOW_MS, nth, replicaOf, restored, SEED, send } from './replicas.js'

const RUNS = { seed: SEED, numRuns: IS_WHOLE ? 1000 : 8 }
const TIMEOUT_MS = 600_000
const COUNTERS = { name: 'counters' }
const RULES = { high: 'largest', low: 'smallest' } as const
const FIELDS = ['high', 'low', 'plain'] as const
const KEYS = ['x', '__proto__']

const step = fc.record({
  kind: fc.constantFrom(
    'set',
    'set',
    'update',
    'update',
    'unset',
    'delete',
    'increment',
    'send',
    'send',
    'send',
    'compact',
    'collect',
    'restart',
  ),
  at: fc.nat(2),
  to: fc.nat(2),
  key: fc.constantFrom(...KEYS),
  field: fc.constantFrom(...FIELDS),
  value: fc.integer({ min: -99, max: 99 }),
})
type Step = typeof step extends fc.Arbitrary<infer Type> ? Type : never
const steps = fc.array(step, { maxLength: 40, size: 'max' })

/** The model keeps every operation for ever, with all that its node knew at the time. */
type Operation = Step & { readonly time: number; readonly past: ReadonlySet<Operation> }

function modelOf(known: ReadonlySet<Operation>, key: string) {
  const all = [...known].filter((each) => each.key === key).sort((a, b) => b.time - a.time)
  const live = (field?: string) => {
    const relevant = all.filter((each) => ['set', 'delete'].includes(each.kind) || (each.kind !== 'increment' && each.field === field))
    return relevant.filter((each) => ['set', 'update'].includes(each.kind) && !relevant.some((other) => other.past.has(each)))
  }
  const wholes = live()
  const fields = FIELDS.flatMap((field) => {
    const values = live(field)
      .filter((each) => field !== 'plain' || each.kind === 'update' || each === wholes[0])
      .map(({ value }) => value)
    return values.length === 0 ? [] : [[field, { high: Math.max(...values), low: Math.min(...values), plain: values[0] }[field]]]
  })
  const has = wholes.length + fields.length > 0
  const count = all.reduce((sum, each) => sum + (each.kind === 'increment' ? each.value : 0), 0)
  return { has, value: has ? Object.fromEntries(fields) : undefined, authors: wholes.map(({ at }) => `n${at}`), count }
}

function play(script: readonly Step[]) {
  let time = NOW_MS
  const options = { now: () => time }
  const nodes = [0, 1, 2].map((index) => ({
    replica: replicaOf(`n${index}`, options),
    known: new Set<Operation>(),
    log: [] as Uint8Array[],
  }))
  for (const node of nodes) node.replica.onStored((bytes) => node.log.push(bytes))
  for (const each of script) {
    time += 1
    const { kind, key, field, value } = each
    const node = nth(nodes, each.at)
    const { replica, known } = node
    if (kind === 'delete' && !replica.has(MAP, key)) continue
    if (['set', 'update', 'unset', 'delete', 'increment'].includes(kind)) known.add({ ...each, time, past: new Set(known) })
    const actions = {
      set: () => replica.set(MAP, key, { high: value, low: value, plain: value }),
      update: () => replica.update(MAP, key, { [field]: value }),
      unset: () => replica.update(MAP, key, { [field]: undefined }),
      delete: () => replica.delete(MAP, key),
      increment: () => replica.increment(COUNTERS, key, value),
      compact: () => replica.compact(),
      send() {
        send(replica, nth(nodes, each.to).replica)
        for (const operation of known) nth(nodes, each.to).known.add(operation)
      },
      collect() {
        collect(...nodes.map((other) => other.replica))
        for (const other of nodes) other.known = new Set(nodes.flatMap((third) => [...third.known]))
      },
      restart() {
        replica.seal()
        node.replica = restored(replica.node, value > 0 ? node.log : replica.snapshot(), options)
        node.replica.onStored((bytes) => node.log.push(bytes))
      },
    }
    actions[kind]()
    const actual = nodes.map(({ replica: read }) =>
      KEYS.map((name) => ({
        has: read.has(MAP, name),
        value: read.get(MAP, name, RULES),
        authors: read.versions(MAP, name).flatMap((version) => (version.field === undefined ? [version.author] : [])),
        count: read.count(COUNTERS, name),
      })),
    )
    expect(actual).toEqual(nodes.map((other) => KEYS.map((name) => modelOf(other.known, name))))
  }
  const replicas = nodes.map(({ replica }) => replica)
  exchange(...replicas)
  return { replicas, history: nodes.flatMap(({ log }) => log) }
}

it(
  'keeps registers, fields with rules, sets and counters equal to a plain model through checkpoints and restarts',
  async () => {
    await fc.assert(
      fc.property(steps, (script) => {
        const { replicas } = play(script)
        for (const replica of replicas) {
          expect(idsOf(replica)).toEqual(idsOf(nth(replicas, 0)))
          expect(replica.size(MAP)).toBe(KEYS.filter((key) => replica.get(MAP, key) !== undefined).length)
          expect(replica.storedBytes).toBe(Buffer.concat(replica.snapshot()).length)
        }
      }),
      RUNS,
    )
  },
  TIMEOUT_MS,
)

it(
  'reaches the same state from old and new records in any order, however often they come',
  async () => {
    await fc.assert(
      fc.property(steps, fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity }), (script, ranks) => {
        const { replicas, history } = play(script)
        const shuffled = history.map((bytes) => ({ bytes, rank: ranks.next().value ?? 0 })).sort((a, b) => a.rank - b.rank)
        const late = replicaOf('late')
        for (let isNews = true; isNews;)
          isNews = shuffled.filter(({ bytes }) => ['applied', 'introduced'].includes(late.receive(bytes).status)).length > 0
        expect(idsOf(late)).toEqual(idsOf(nth(replicas, 0)))
        expect(contentOf(late)).toEqual(contentOf(nth(replicas, 0)))
        for (const key of KEYS) expect(late.conflicts(MAP, key)).toEqual(nth(replicas, 0).conflicts(MAP, key))
      }),
      RUNS,
    )
  },
  TIMEOUT_MS,
)

it(
  'holds no write at all once everything is deleted and everybody has seen that',
  async () => {
    await fc.assert(
      fc.property(steps, (script) => {
        const { replicas } = play(script.filter(({ kind }) => kind !== 'increment'))
        for (const key of KEYS) nth(replicas, 0).delete(MAP, key)
        for (let round = 0; round < 3; round += 1) collect(...replicas)
        expect(replicas.map(heldWrites)).toEqual([0, 0, 0])
      }),
      RUNS,
    )
  },
  TIMEOUT_MS,
)

it('reads every value back as it was written', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 5, stringUnit: 'grapheme' }), fc.uint8Array(), fc.maxSafeInteger(), (...value) => {
      expect(decodeValue(encodeValue(value))).toEqual(value)
    }),
    { seed: SEED },
  )
})
