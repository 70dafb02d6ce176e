import { expect, test } from 'vitest'
import { createPlacer } from '../src/index.js'
import { gpu, node, task } from './made-up.js'

const cores = (count: number) => ({ cpuMilli: 1000 * count, memoryBytes: 1e9 })

test('what has no place is told by reasons, with how many nodes have each', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('small'))
  fleet.upsert(node('arm', { architecture: 'arm64' }))
  fleet.upsert(node('spot', { taints: ['spot'] }))
  expect(placer.place(task('big', { architecture: 'x64', demand: cores(17) }), fleet)).toEqual({
    task: 'big',
    unplaceable: { cpu: 1, architecture: 1, taint: 1 },
  })
})

test('a task of a higher priority takes the place of the least important ones, and of no more than it needs', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  for (const id of ['a', 'b']) fleet.upsert(node(id))
  for (const [id, priority, at] of [
    ['a-low', 1, 'a'],
    ['a-lower', 0, 'a'],
    ['b-high', 3, 'b'],
    ['b-low', 1, 'b'],
  ] as const)
    fleet.assign(task(id, { priority, demand: cores(8) }), at)
  const decision = placer.place(task('urgent', { priority: 2, demand: cores(8) }), fleet)
  expect(decision).toMatchObject({ node: 'a', preempted: [{ id: 'a-lower' }] })
  expect(fleet.nodeOf('a-lower')).toBeUndefined()
  expect(placer.place(task('equal', { priority: 0, demand: cores(8) }), fleet)).toHaveProperty('unplaceable')
})

test('of equals, few large tasks go rather than many small ones', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a'))
  for (const [id, count] of [
    ['small-1', 4],
    ['large', 8],
    ['small-2', 4],
  ] as const)
    fleet.assign(task(id, { demand: cores(count) }), 'a')
  expect(placer.place(task('urgent', { priority: 1, demand: cores(8) }), fleet)).toMatchObject({ preempted: [{ id: 'large' }] })
})

test('a gang takes no place from its own, and nobody ends whom a task wants to be near', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a'))
  const gang = [0, 1].map((priority) => task(`${priority}`, { gang: 'duo', priority, demand: cores(16) }))
  expect(placer.placeAll(gang, fleet).every((decision) => 'unplaceable' in decision)).toBe(true)
  fleet.assign(task('store', { service: 'store', demand: cores(16) }), 'a')
  const reader = task('reader', { priority: 1, near: [{ service: 'store', topology: 'node' }] })
  expect(placer.place(reader, fleet)).toHaveProperty('unplaceable')
  expect(fleet.nodeOf('store')).toBe('a')
})

test('of a gang all are placed or none, and who made room for it has its place back', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  for (const id of ['a', 'b']) fleet.upsert(node(id))
  fleet.assign(task('there', { demand: cores(8) }), 'a')
  const gang = ['1', '2', '3'].map((id) => task(id, { gang: 'trio', priority: 1, demand: cores(12) }))
  const decisions = placer.placeAll([task('other'), ...gang], fleet)
  expect(decisions.map((decision) => 'node' in decision)).toEqual([true, false, false, false])
  expect(decisions.slice(1)).toMatchObject([{ unplaceable: { gang: 2 } }, { unplaceable: { gang: 2 } }, { unplaceable: { cpu: 2 } }])
  expect(fleet.nodeOf('there')).toBe('a')
  const pair = placer.placeAll(gang.slice(1), fleet)
  expect(pair.every((decision) => 'node' in decision)).toBe(true)
})

test('an explanation has the bill: of the node the part that is taken, and of data that leaves', () => {
  const place = { latitude: 0, longitude: 0, region: 'r', jurisdiction: 'DE' }
  const placer = createPlacer({ objectives: { cost: 1, latency: 1 }, rttMs: () => 40, egressUsdPerGigabyte: () => 0.09 })
  const fleet = placer.fleet()
  fleet.upsert(node('a', { location: place, usdPerHour: 2 }))
  const decision = placer.place(task('1', { demand: cores(8), traffic: [{ with: place, bytesPerHour: 5e9 }] }), fleet)
  expect('node' in decision && decision.explanation.map(({ amounts }) => amounts)).toEqual([
    { rttMs: 40 },
    { nodeUsdPerHour: 1, dataUsdPerHour: expect.closeTo(0.45) },
  ])
})

test('a node where tasks fail is chosen less', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  for (const id of ['a', 'b']) fleet.upsert(node(id))
  const first = placer.place(task('1'), fleet)
  expect(first).toMatchObject({ node: 'a' })
  if ('node' in first) placer.observe(first, { isWell: false })
  expect(placer.place(task('2'), fleet)).toMatchObject({ node: 'b' })
})

test('a node that goes gives its tasks back, and a node that is told anew keeps them', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a', { gpus: [gpu('T4')] }))
  const decision = placer.place(task('1', { gpu: { count: 1, milli: 400 } }), fleet)
  expect(decision).toMatchObject({ node: 'a', devices: [0], constraints: ['taint', 'cpu', 'memory', 'gpu', 'maintenance'] })
  fleet.upsert(node('a', { gpus: [gpu('T4', 600)], labels: { new: 'yes' } }))
  expect(placer.place(task('2', { gpu: { count: 1, milli: 700 } }), fleet)).toEqual({ task: '2', unplaceable: { gpu: 1 } })
  expect(fleet.remove('a').map(({ id }) => id)).toEqual(['1'])
  expect(fleet.size).toBe(0)
})

test('a node never has more free than there is, whenever it was told of a task that has ended', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a', { gpus: [gpu('T4')] }))
  fleet.assign(task('ended', { demand: cores(8), gpu: { count: 1, milli: 500 } }), 'a', [0])
  fleet.upsert(node('a', { gpus: [gpu('T4')] }))
  fleet.release('ended')
  expect(placer.place(task('1', { demand: cores(17) }), fleet)).toEqual({ task: '1', unplaceable: { cpu: 1 } })
  expect(placer.place(task('2', { demand: cores(16), gpu: { count: 1, milli: 1000 } }), fleet)).toMatchObject({ node: 'a' })
})

test('a task has one place, and its node is known', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a'))
  placer.place(task('1'), fleet)
  expect(() => placer.place(task('1'), fleet)).toThrow(expect.objectContaining({ code: 'ERR_ITP_TASK_PLACED' }))
  expect(() => fleet.assign(task('2'), 'b')).toThrow(expect.objectContaining({ code: 'ERR_ITP_UNKNOWN_NODE' }))
  expect(fleet.release('1')).toBe(true)
  expect(fleet.release('1')).toBe(false)
})

test('nothing is placed where one of all cannot be', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  fleet.upsert(node('a', { gpus: [gpu('T4')] }))
  expect(() => placer.placeAll([task('1'), task('2', { demand: cores(-1) })], fleet)).toThrow(RangeError)
  expect(() => placer.placeAll([task('1'), task('1')], fleet)).toThrow(expect.objectContaining({ code: 'ERR_ITP_TASK_PLACED' }))
  expect(fleet.nodeOf('1')).toBeUndefined()
  expect(() => fleet.assign(task('3', { gpu: { count: 1, milli: 500 } }), 'a')).toThrow('has 1 GPUs of a, not those numbered nothing')
})

test('what is measured between places is asked for again', () => {
  let nowMs = 0
  let rttMs = 5
  const placer = createPlacer({ clock: { nowMs: () => nowMs }, rttMs: () => rttMs })
  const fleet = placer.fleet()
  const place = { latitude: 0, longitude: 0, region: 'r', jurisdiction: 'DE' }
  fleet.upsert(node('a', { location: place }))
  const traffic = [{ with: place, bytesPerHour: 1, mostRttMs: 50 }]
  expect(placer.place(task('1', { traffic }), fleet)).toMatchObject({ node: 'a' })
  rttMs = 500
  nowMs = 60_001
  expect(placer.place(task('2', { traffic }), fleet)).toEqual({ task: '2', unplaceable: { 'round trip': 1 } })
})

test('figures that cannot be are refused', () => {
  const placer = createPlacer()
  const fleet = placer.fleet()
  expect(() => fleet.upsert(node('a', { free: cores(Number.NaN) }))).toThrow(RangeError)
  expect(() => fleet.upsert(node('a', { gpus: [gpu('T4', 1001)] }))).toThrow(RangeError)
  expect(() => placer.place(task('1', { gpu: { count: 2, milli: 500 } }), fleet)).toThrow(RangeError)
  expect(() => placer.place(task('1', { demand: cores(-1) }), fleet)).toThrow(RangeError)
})
