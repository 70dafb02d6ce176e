import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { fleetForPeak, type Job, perfectFleet, rentAsNeeded } from './cloud/bill.js'
import { clusterTasks, hasCluster, NO_CLUSTER } from './placement/recorded.js'

const MAIN = fileURLToPath(new URL('main.js', import.meta.resolve('@dwcp/cli')))
const SHORT_S = 6 * 3600

/** The demo checks the workload's state, and fails if a machine is left. */
async function runDemo(): Promise<Measurement> {
  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, 'demo', '--burst', '--json'])
  return { 'first answer': JSON.parse(stdout.trim().split('\n').at(-1) ?? '').orderToAnswerMs }
}

const orderCase: Case = {
  name: 'from the order until a local machine runs the workload',
  metrics: [{ name: 'first answer', unit: 'ms', better: 'lower', exact: false }],
  runs: 5,
  warmups: 0,
  open: async () => ({
    data: { kind: 'the program kv, durable, on a process that joins by a token over TLS', bytes: 0 },
    contenders: [{ name: 'dwcp', ours: true, run: runDemo }],
    [Symbol.asyncDispose]: async () => undefined,
  }),
}

const billCase: Case = {
  name: 'simulated bill on the recorded cluster',
  metrics: Object.entries({ bill: 'USD', 'wait for a place, p99': 's', machines: 'machines', moves: 'moves' }).map(([name, unit]) => {
    return { name, unit, better: 'lower', exact: true }
  }),
  warmups: 0,
  async open({ short }) {
    const tasks = (await clusterTasks('default')).toSorted((one, other) => (one.createdS ?? 0) - (other.createdS ?? 0))
    // The recording is nearly empty for its first months, for which a fixed fleet would pay too.
    const fromS = tasks[Math.floor(tasks.length / 100)]?.createdS ?? 0
    const untilS = short ? fromS + SHORT_S : Math.max(...tasks.map(({ deletedS = 0 }) => deletedS))
    const jobs = tasks.flatMap(({ createdS = 0, deletedS = untilS, demand: { cpuMilli, memoryBytes } }, index): Job[] => {
      const beginS = Math.max(createdS, fromS)
      const endS = Math.min(deletedS, untilS)
      return endS < beginS
        ? []
        : [{ name: `t${index}`, cpuMilli, memoryBytes, arrivesMs: 1000 * (beginS - fromS), lastsMs: 1000 * (endS - beginS) }]
    })
    return {
      data: { kind: `cores and memory of ${jobs.length} tasks of openb, over ${((untilS - fromS) / 86_400).toFixed(1)} days`, bytes: 0 },
      contenders: [
        { name: 'dwcp', ours: true, slow: true, run: async () => rentAsNeeded(jobs) },
        { name: 'a perfectly packed fleet', ours: false, slow: true, run: async () => perfectFleet(jobs, 1000 * (untilS - fromS)) },
        { name: 'a fleet for the peak', ours: false, slow: true, run: async () => fleetForPeak(jobs, 1000 * (untilS - fromS)) },
      ],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
}

export const suite: Suite = {
  name: 'cloud',
  purpose: 'Renting machines: how soon a local one works, and what the planner would pay on a recorded cluster.',
  tools: [],
  async cases(context) {
    if (await hasCluster()) return [orderCase, billCase]
    context.note(NO_CLUSTER)
    return [orderCase]
  },
}
