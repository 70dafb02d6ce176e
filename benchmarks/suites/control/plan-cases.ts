import { type History, type Memo, type ObservedNode, type ObservedWorkload, plan, type StoredSpec } from '@dwcp/control'
import { randomBytes } from '../../harness/data.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'

const SEED = 39
const CORES = 8
/** Nodes measure their workloads this often. */
const STEP_MS = 2000
const NO_HISTORY: History = { memos: new Map(), busy: new Map(), since: new Map() }

/** Workloads with demands from 0.1 to 0.5 cores, twenty for each node. They fill three quarters of the cores. */
function fleetOf(
  nodeCount: number,
  random: () => number,
): { specs: readonly StoredSpec[]; nodes: readonly ObservedNode[]; cores: readonly number[] } {
  const cores = Array.from({ length: 20 * nodeCount }, () => 0.1 + 0.4 * random())
  const capacity = { cpuMilli: 1000 * CORES, memoryBytes: 2 ** 34 }
  return {
    cores,
    specs: cores.map((cpu, index) => ({ spec: { kind: 'workload', name: `w${index}`, program: 'p', demand: { cpu } }, revision: 1 })),
    nodes: Array.from({ length: nodeCount }, (_, index) => ({
      id: `n${index}`,
      state: 'alive',
      isVoter: index < 5,
      capacity,
      labels: {},
      kinds: ['wasm'],
    })),
  }
}

const runningOn = (node: string, cpuMilli = 0): ObservedWorkload => ({
  node,
  epoch: 1,
  keepers: [node],
  report: { condition: 'running', program: 'p', demand: { cpuMilli: 0, memoryBytes: 0 } },
  use: { cpuMilli, memoryBytes: 0 },
})

function plannerCase(name: string, kind: string, metrics: readonly Metric[], run: (short: boolean) => Measurement): Case {
  return {
    name,
    metrics,
    warmups: 0,
    open: async ({ short }) => ({
      data: { kind, bytes: 0, seed: SEED },
      contenders: [{ name: 'dwcp', ours: true, run: async () => run(short) }],
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
}

export const planCase: Case = plannerCase(
  'a plan for 1,000 workloads on 50 nodes',
  'demands of 0.1 to 0.5 cores, on nodes with 8',
  ['none runs yet', 'all run'].map((name) => ({ name, unit: 'ms', better: 'lower', exact: false })),
  () => {
    const { nodes, specs } = fleetOf(50, randomNumbers())
    const timed = (workloads: ReadonlyMap<string, ObservedWorkload>): { ms: number; actions: ReturnType<typeof plan>['actions'] } => {
      const startMs = performance.now()
      const { actions } = plan(specs, { nodes, workloads, mayChangeVoters: true }, NO_HISTORY, 0)
      return { ms: performance.now() - startMs, actions }
    }
    const first = timed(new Map())
    const second = timed(new Map(first.actions.map(({ node, subject }) => [subject, runningOn(node)])))
    if (first.actions.length !== specs.length || second.actions.length > 0) throw new Error('the plans do not start each workload once')
    return { 'none runs yet': first.ms, 'all run': second.ms }
  },
)

/** The best of some plans, so that neither the compiler's warm-up nor a garbage collection decides the ratio. */
function fastestMs(make: () => unknown, runs: number): number {
  const times = Array.from({ length: runs }, () => {
    const startMs = performance.now()
    make()
    return performance.now() - startMs
  })
  return Math.min(...times)
}

/** Compares a fleet of 500 nodes with one of 50. Both have three sites, and twenty workloads for each node. */
export function scaleCase(shape: 'specs of one' | 'specs of 20' | 'one spec'): Case {
  const ratio = (name: string): Metric => ({ name, unit: 'times', better: 'lower', exact: false })
  const time = (name: string): Metric => ({ name, unit: 'ms', better: 'lower', exact: false })
  const measure = (nodeCount: number, runs: number): { readonly firstMs: number; readonly steadyMs: number } => {
    const fleet = fleetOf(nodeCount, randomNumbers())
    const nodes = fleet.nodes.map((node, index) => ({ ...node, labels: { zone: `z${index % 3}` } }))
    const count = { 'specs of one': 1, 'specs of 20': 20, 'one spec': fleet.specs.length }[shape]
    const specs = fleet.specs.slice(0, fleet.specs.length / count).map((one, index): StoredSpec => {
      const cpu = shape === 'one spec' ? 0.3 : fleet.cores[index]
      return { ...one, spec: { kind: 'workload', name: one.spec.name, program: 'p', count, demand: { cpu } } }
    })
    const planned = (workloads: ReadonlyMap<string, ObservedWorkload>, since = NO_HISTORY.since, nowMs = 0): ReturnType<typeof plan> =>
      plan(specs, { nodes, workloads, mayChangeVoters: true }, { ...NO_HISTORY, since }, nowMs)
    const running = new Map(planned(new Map()).actions.map(({ node, subject }) => [subject, runningOn(node)]))
    if (running.size !== fleet.specs.length) throw new Error('the plan does not start each workload')
    if (planned(running, planned(running).since, 60_000).actions.length > 0) throw new Error('the plan moves what it has just placed')
    return { firstMs: fastestMs(() => planned(new Map()), runs), steadyMs: fastestMs(() => planned(running), runs) }
  }
  return plannerCase(
    `a plan for 10,000 workloads on 500 nodes against one for 1,000 on 50, ${shape}`,
    'demands of 0.1 to 0.5 cores, on nodes with 8 in three sites; the fastest of five plans each',
    [time('none runs yet'), ratio('none runs yet, ratio'), time('all run'), ratio('all run, ratio')],
    (short) => {
      const large = measure(short ? 100 : 500, short ? 1 : 5)
      const small = measure(short ? 10 : 50, short ? 1 : 5)
      return {
        'none runs yet': large.firstMs,
        'none runs yet, ratio': large.firstMs / small.firstMs,
        'all run': large.steadyMs,
        'all run, ratio': large.steadyMs / small.steadyMs,
      }
    },
  )
}

/** After the day, the workloads of one node use half as much again. That also shows that the planner would have moved something. */
export const steadyDayCase: Case = plannerCase(
  'a simulated day of steady load',
  '100 workloads on 5 nodes that are three quarters full; every 2 s each uses 50 to 150 % of its demand',
  [
    { name: 'moves', unit: 'moves', better: 'lower', exact: true },
    { name: 'relieved afterwards, in simulated time', unit: 's', better: 'lower', exact: true },
  ],
  (short) => {
    const random = randomNumbers()
    const { cores, nodes, specs } = fleetOf(5, random)
    const places = plan(specs, { nodes, workloads: new Map(), mayChangeVoters: true }, NO_HISTORY, 0).actions.map(({ node }) => node)
    const memos = new Map<string, Memo>()
    const hot = places.map((node) => node === 'n0')
    const dayMs = short ? 600_000 : 86_400_000
    let { since } = NO_HISTORY
    let moves = 0
    for (let nowMs = 0; nowMs < dayMs + 3_600_000; nowMs += STEP_MS) {
      const isDay = nowMs < dayMs
      const uses = cores.map((cpu, index) => 1000 * cpu * (isDay ? 0.5 + random() : hot[index] ? 1.5 : 1))
      if (!isDay && uses.reduce((sum, use, index) => sum + (places[index] === 'n0' ? use : 0), 0) <= 1000 * CORES) {
        if (nowMs === dayMs) throw new Error('the node has not become too full')
        return { moves, 'relieved afterwards, in simulated time': (nowMs - dayMs) / 1000 }
      }
      const workloads = new Map(places.map((node, index) => [`w${index}`, runningOn(node, uses[index])]))
      const made = plan(specs, { nodes, workloads, mayChangeVoters: true }, { ...NO_HISTORY, memos, since }, nowMs)
      since = made.since
      for (const { memo, node, subject } of made.actions) {
        places[Number(subject.slice(1))] = node
        if (memo !== undefined) memos.set(subject, memo)
        if (isDay) moves++
      }
    }
    throw new Error('the node was not relieved within an hour')
  },
)

/** Numbers from 0 to 1, the same in each run. */
function randomNumbers(): () => number {
  const bytes = randomBytes(SEED, 5_000_000)
  let at = 0
  return () => (bytes[at++] ?? 0) / 255
}
