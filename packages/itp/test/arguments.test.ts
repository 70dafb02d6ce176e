import type { FleetNode, FleetTask } from '@dwcp/interface'
import { mishandled, type ValidCall } from '@dwcp/sim'
import { expect, test } from 'vitest'
import * as itp from '../src/index.js'
import * as optimal from '../src/internal-optimal.js'
import * as trace from '../src/trace.js'
import { gpu, node, task } from './made-up.js'

const location = { latitude: 1, longitude: 1, region: 'r', zone: 'z', jurisdiction: 'DE' }
const room = { cpuMilli: 8000, memoryBytes: 1e10, diskBytes: 1e10, networkBytesPerSecond: 1e9 }
const common = { architecture: 'x64', certifications: ['iso'], domain: 'trusted' } as const
const NODE: Required<FleetNode> = {
  ...node('a', { capacity: room, free: room, gpus: [gpu('T4')], labels: { disk: 'ssd' }, taints: ['spot'] }),
  ...common,
  location,
  usdPerHour: 1,
  gramsCo2PerHour: 1,
  reputation: 1,
  maintenance: [{ fromMs: 1, toMs: 2 }],
}
const TASK: Required<FleetTask> = {
  ...task('t', { demand: room, tolerations: ['spot'] }),
  ...common,
  gpu: { count: 1, milli: 500, models: ['T4'] },
  jurisdictions: ['DE'],
  nodeLabels: { disk: 'ssd' },
  leastReputation: 0.5,
  traffic: [{ with: location, bytesPerHour: 1, mostRttMs: 10 }],
  expectedMs: 1,
  service: 'web',
  near: [{ service: 'web', topology: 'zone' }],
  apart: [{ service: 'db', topology: 'node' }],
  spread: { topology: 'zone', mostSkew: 1 },
  gang: 'g',
}
const objectives = { utilisation: 1, packing: 1, balance: 1, latency: 1, cost: 1, carbon: 1, reliability: 1, spread: 1 }

/** Returns a placer with a fleet of one node. */
function scene(options: itp.PlacerOptions = { objectives }, there: FleetNode = NODE): readonly [itp.Placer, itp.Fleet] {
  const placer = itp.createPlacer(options)
  const fleet = placer.fleet()
  fleet.upsert(there)
  return [placer, fleet]
}
const place = ([placer, fleet]: ReturnType<typeof scene>, wanted: FleetTask = TASK): unknown => placer.place(wanted, fleet)

test('each export refuses wrong types at once, and refuses or bears extreme numbers', async () => {
  expect(place(scene())).toMatchObject({ node: 'a' })
  const tasks = [task('t', { gpu: { count: 1, milli: 1000 } })]
  const nodes = [node('a', { gpus: [gpu('T4')] })]
  const exported: Record<keyof (typeof itp & typeof optimal & typeof trace), ValidCall> = {
    createPlacer: [
      (options: itp.PlacerOptions) => place(scene(options)),
      { objectives, policy: 'learned', workload: tasks, clock: { nowMs: Date.now }, rttMs: () => 1, egressUsdPerGigabyte: () => 1 },
    ],
    createSelector: [
      (options: itp.PlacerOptions, wanted: FleetTask, how: itp.SelectOptions) =>
        itp.createSelector(options).select(wanted, scene()[1], how),
      { objectives },
      TASK,
      { accepts: () => true, among: ['a'], moveMs: () => 1 },
    ],
    allocationBound: [optimal.allocationBound, tasks, nodes],
    placeOptimally: [optimal.placeOptimally, tasks, nodes, { timeoutMs: 1000 }],
    replayOptimum: [optimal.replayOptimum, { tasks, nodes, arrivalRatio: 1, seed: 1 }],
    parseNodes: [trace.parseNodes, 'sn,cpu_milli,memory_mib,gpu,model\na,1,1,1,T4'],
    parseTasks: [trace.parseTasks, 'name,cpu_milli,memory_mib,num_gpu,gpu_milli\na,1,1,1,1'],
    replayCluster: [
      trace.replayCluster,
      { tasks: [{ ...tasks[0], createdS: 1 }], nodes, arrivalRatio: 1, seed: 1, departures: false, moveRatio: 0, onDecision: () => 0 },
    ],
  }
  const [placer, fleet] = scene()
  const methods: Record<string, ValidCall> = {
    upsert: [(there: FleetNode) => place(scene(undefined, there)), NODE],
    place: [(wanted: FleetTask) => place(scene(), wanted), TASK],
    placeAll: [(wanted: FleetTask[]) => placer.placeAll(wanted, placer.fleet()), tasks],
    rebalance: [
      (options: never) => placer.rebalance(fleet, options),
      { maxMoves: 1, costOf: () => 1, maxCost: 1, drain: ['a'], waiting: tasks, maxMovesOfService: 1 },
    ],
    observe: [(placement: never, outcome: never) => placer.observe(placement, outcome), {}, { isWell: true }],
    assign: [(wanted: FleetTask, id: string, devices: number[]) => scene()[1].assign(wanted, id, devices), tasks[0], 'a', [0]],
    remove: [(id: string) => fleet.remove(id), 'b'],
    release: [(id: string) => fleet.release(id), 't'],
    nodeOf: [(id: string) => fleet.nodeOf(id), 't'],
  }
  const isIdOrLabel = /(\.id|abels\.disk|^assign, argument 1|^(remove|release|nodeOf), argument 0) = 7: accepted$/
  expect((await mishandled({ ...exported, ...methods })).filter((fault) => !isIdOrLabel.test(fault))).toEqual([])
})

test('what JavaScript callers give beside the types still works', () => {
  const endless = { cpuMilli: 8000, memoryBytes: Infinity }
  const cases: readonly (readonly [ofNode: object, ofTask?: object])[] = [
    [{ id: 1 }, { id: 2 }],
    [{ labels: { cores: 8, rack: undefined } }, { nodeLabels: { cores: 8 } }],
    [{ gpus: [{ freeMilli: 1000 }] }, { gpu: { count: 1, milli: 1000 } }],
    [{ gpus: [gpu('T4')] }, { gpu: { count: 1, milli: 1000, models: new Set(['T4']) } }],
    [{ location: { region: 'r', zone: 'z', jurisdiction: 'DE' } }, { jurisdictions: ['DE'] }],
    [{ location }, { traffic: [{ with: location, mostRttMs: 50 }] }],
    [{ capacity: endless, free: endless }],
    [{}, { demand: { cpuMilli: 1000 } }],
    [{}, { demand: { memoryBytes: 1e9 } }],
    [{ maintenance: [{ fromMs: new Date(1), toMs: new Date(2) }] }, { gpu: false }],
  ]
  for (const [ofNode, ofTask] of cases) {
    const there = { ...node('a'), ...ofNode }
    expect(place(scene({}, there), { ...task('t'), ...ofTask })).toMatchObject({ node: there.id, score: expect.toSatisfy(Number.isFinite) })
  }
  const [placer, fleet] = scene({}, node('a'))
  placer.place(task('t'), fleet)
  fleet.upsert(node('b'))
  expect(placer.rebalance(fleet, { maxMoves: 1, drain: new Set(['a']) as never }).moves).toHaveLength(1)
})

test('a misspelt objective and a node with a billion GPUs are refused', () => {
  expect(() => itp.createPlacer({ objectives: { utilization: 1 } as never })).toThrow('must be one of utilisation')
  expect(() => trace.parseNodes('sn,cpu_milli,memory_mib,gpu,model\na,1,1,1e9,T4')).toThrow('line 2: gpu is 1000000000')
})
