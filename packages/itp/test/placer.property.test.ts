import type { FleetNode, FleetTask } from '@dwcp/interface'
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  createPlacer,
  type Fleet,
  type ObjectiveWeights,
  type Placement,
  type PlacerOptions,
  type UtilisationPolicy,
} from '../src/index.js'
import { gpu, node, task } from './made-up.js'

const ZONES = ['a', 'b', 'c']
const POLICIES: readonly UtilisationPolicy[] = ['first-fit', 'best-fit', 'dot-product', 'fgd', 'fgd-coarse', 'learned']

const weight = fc.option(fc.double({ min: 0.01, max: 10, noNaN: true }), { nil: undefined })
const objectives = fc
  .record({ packing: weight, balance: weight, latency: weight, cost: weight, carbon: weight, reliability: weight, spread: weight })
  .map(
    (weights): ObjectiveWeights => ({
      utilisation: 1,
      ...Object.fromEntries(Object.entries(weights).filter(([, one]) => one !== undefined)),
    }),
  )
const options = fc.record({ objectives, policy: fc.constantFrom(...POLICIES) })

const location = fc.record({
  latitude: fc.integer({ min: -60, max: 60 }),
  longitude: fc.integer({ min: -180, max: 180 }),
  region: fc.constantFrom('north', 'south'),
  zone: fc.constantFrom(...ZONES),
  jurisdiction: fc.constantFrom('DE', 'US'),
})
const nodes = fc.array(
  fc
    .record({
      cores: fc.integer({ min: 1, max: 32 }),
      gpus: fc.array(fc.record({ model: fc.constantFrom('T4', 'A100'), freeMilli: fc.integer({ min: 0, max: 1000 }) }), { maxLength: 4 }),
      taints: fc.subarray(['spot']),
      location,
      usdPerHour: fc.double({ min: 0, max: 20, noNaN: true }),
    })
    .map(({ cores, gpus, ...rest }): Partial<FleetNode> => {
      const room = { cpuMilli: 1000 * cores, memoryBytes: cores * 4e9 }
      return { ...rest, capacity: room, free: room, gpus: gpus.map(({ freeMilli, model }) => gpu(model, freeMilli)) }
    }),
  { minLength: 1, maxLength: 12 },
)
const tasks = fc.array(
  fc.record(
    {
      demand: fc.record({ cpuMilli: fc.integer({ min: 1, max: 8000 }), memoryBytes: fc.integer({ min: 1, max: 16e9 }) }),
      gpu: fc.oneof(
        fc.record({ count: fc.constant(1), milli: fc.integer({ min: 1, max: 1000 }) }),
        fc.record({ count: fc.integer({ min: 1, max: 3 }), milli: fc.constant(1000), models: fc.constant(['A100']) }),
      ),
      tolerations: fc.subarray(['spot']),
      jurisdictions: fc.constantFrom(['DE'], ['DE', 'US']),
      priority: fc.integer({ min: 0, max: 2 }),
      service: fc.constantFrom('web', 'store'),
      apart: fc.constant([{ service: 'web', topology: 'zone' as const }]),
      spread: fc.constant({ topology: 'node' as const, mostSkew: 1 }),
    },
    { requiredKeys: ['demand'] },
  ),
  { minLength: 1, maxLength: 24 },
)

interface Scene {
  readonly fleet: Fleet
  readonly there: readonly FleetNode[]
  readonly running: Map<string, { readonly task: FleetTask; readonly at: Placement }>
}

/** Places all tasks, and records from the decisions what runs where. */
function fill(placing: PlacerOptions, known: readonly Partial<FleetNode>[], wanted: readonly Partial<FleetTask>[]): Scene {
  const placer = createPlacer({ ...placing, workload: wanted.map((one, at) => task(`${at}`, one)) })
  const fleet = placer.fleet()
  const there = known.map((one, at) => node(`n${at}`, one))
  for (const one of there) fleet.upsert(one)
  const running: Scene['running'] = new Map()
  for (const [at, one] of wanted.entries()) {
    const wants = task(`t${at}`, one)
    const decision = placer.place(wants, fleet)
    if (!('node' in decision)) continue
    for (const { id } of decision.preempted) running.delete(id)
    running.set(wants.id, { task: wants, at: decision })
  }
  return { fleet, there, running }
}

test('no constraint is ever broken, whatever counts', async () => {
  await fc.assert(
    fc.property(options, nodes, tasks, (placing, known, wanted) => {
      const { running, there } = fill(placing, known, wanted)
      for (const one of there) {
        const here = [...running.values()].filter(({ at }) => at.node === one.id)
        const sum = (of: (wants: FleetTask) => number): number => here.reduce((total, { task: wants }) => total + of(wants), 0)
        expect(sum(({ demand }) => demand.cpuMilli)).toBeLessThanOrEqual(one.free.cpuMilli)
        expect(sum(({ demand }) => demand.memoryBytes)).toBeLessThanOrEqual(one.free.memoryBytes)
        for (const [at, { freeMilli, model }] of one.gpus.entries()) {
          const users = here.filter(({ at: { devices } }) => devices.includes(at)).map((user) => user.task)
          expect(users.reduce((total, wants) => total + (wants.gpu?.milli ?? 0), 0)).toBeLessThanOrEqual(freeMilli)
          expect(users.every((wants) => wants.gpu?.models?.includes(model) ?? true)).toBe(true)
        }
        for (const { at, task: wants } of here) {
          expect(new Set(at.devices).size).toBe(wants.gpu?.count ?? 0)
          expect(one.taints.every((taint) => wants.tolerations.includes(taint))).toBe(true)
          expect(wants.jurisdictions?.includes(one.location?.jurisdiction ?? '') ?? true).toBe(true)
        }
      }
      const zoneOf = ({ at }: { readonly at: Placement }): string => {
        const { location: place } = there.find(({ id }) => id === at.node) ?? node('')
        return `${place?.region}/${place?.zone}`
      }
      for (const one of running.values())
        if (one.task.apart)
          for (const other of running.values())
            if (other !== one && other.task.service === 'web') expect(zoneOf(other)).not.toBe(zoneOf(one))
    }),
    { numRuns: IS_WHOLE ? 300 : 100 },
  )
})

test('the same fleet and tasks give the same places, and an explanation adds up to its score', async () => {
  await fc.assert(
    fc.property(options, nodes, tasks, (placing, known, wanted) => {
      const one = fill(placing, known, wanted).running
      const other = fill(placing, known, wanted).running
      expect(other).toEqual(one)
      for (const { at } of one.values()) {
        expect(at.explanation.reduce((sum, { points }) => sum + points, 0)).toBe(at.score)
        expect(at.explanation.reduce((sum, { weight: share }) => sum + share, 0)).toBeCloseTo(1)
        for (const { points, value, weight: share } of at.explanation) {
          expect(points).toBe(share * value)
          expect(value).toBeGreaterThanOrEqual(0)
          expect(value).toBeLessThanOrEqual(1)
        }
        for (const { score } of at.runnersUp) expect(score).toBeLessThanOrEqual(at.score + 1e-9)
      }
    }),
    { numRuns: IS_WHOLE ? 200 : 60 },
  )
})

test('without the node that was chosen, no better one is found', async () => {
  await fc.assert(
    fc.property(options, nodes, tasks, (placing, known, wanted) => {
      const placer = createPlacer({ ...placing, workload: wanted.map((one, at) => task(`${at}`, one)) })
      const fleet = placer.fleet()
      for (const [at, one] of known.entries()) fleet.upsert(node(`n${at}`, one))
      const [last = {}, ...others] = wanted
      for (const [at, one] of others.entries()) placer.place(task(`t${at}`, { ...one, priority: 0 }), fleet)
      const wants = task('last', { ...last, priority: 0 })
      const first = placer.place(wants, fleet)
      if (!('node' in first)) return
      fleet.release('last')
      fleet.remove(first.node)
      const second = placer.place(wants, fleet)
      // The score of a task with a service may rise, because other tasks of the service may have been removed.
      if ('node' in second && wants.service === undefined) expect(second.score).toBeLessThanOrEqual(first.score + 1e-9)
    }),
    { numRuns: IS_WHOLE ? 300 : 100 },
  )
})

test('in any order of the nodes, each task gets the same score, and the same node unless there is a tie', async () => {
  const orders = nodes.chain((known) => {
    const there = known.map((one, at) => node(`n${at}`, one))
    return fc.tuple(fc.constant(there), fc.shuffledSubarray(there, { minLength: there.length }))
  })
  await fc.assert(
    fc.property(options, orders, tasks, (placing, lists, wanted) => {
      const all = wanted.map((one, at) => task(`t${at}`, { ...one, priority: 0 }))
      const [one = [], other = []] = lists.map((list) => placeInTurn({ ...placing, workload: all }, list, all))
      // After a tie the two fleets differ.
      const tie = one.findIndex(({ node: id }, at) => id !== other[at]?.node)
      for (const [at, { score }] of (tie < 0 ? one : one.slice(0, tie + 1)).entries()) expect(other[at]?.score).toBeCloseTo(score, 9)
    }),
    { numRuns: IS_WHOLE ? 200 : 60 },
  )
})

test('a node that costs three times as much is not chosen for having been added first', () => {
  const there = [node('dear', { usdPerHour: 0.3 }), node('cheap', { usdPerHour: 0.1 })]
  expect(placeInTurn({ objectives: { utilisation: 1, cost: 1 } }, there, [task('t')])).toMatchObject([{ node: 'cheap' }])
})

test('the order does not matter either in a fleet so large that only some of its nodes are compared', () => {
  const there = Array.from({ length: 5000 }, (_, at) => node(`n${at}`, { free: { cpuMilli: 2000 + at, memoryBytes: 4e9 } }))
  const [one, other] = [there, there.toReversed()].map((list) => {
    const placer = createPlacer({ objectives: { balance: 1 } })
    const fleet = placer.fleet()
    for (const member of list) fleet.upsert(member)
    const first = placer.place(task('first'), fleet)
    for (const [at, { free, id }] of there.entries()) fleet.assign(task(id, { demand: free, priority: -at }), id)
    return [first, placer.place(task('urgent', { priority: 1 }), fleet)]
  })
  expect(one).toMatchObject([{ preempted: [] }, { preempted: [{}] }])
  expect(other).toEqual(one)
})

function placeInTurn(placing: PlacerOptions, there: readonly FleetNode[], all: readonly FleetTask[]): Pick<Placement, 'node' | 'score'>[] {
  const placer = createPlacer(placing)
  const fleet = placer.fleet()
  for (const one of there) fleet.upsert(one)
  return all.map((one) => placer.place(one, fleet)).map((decision) => ('node' in decision ? decision : { node: '', score: -1 }))
}
