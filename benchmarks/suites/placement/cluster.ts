import { type ClusterReplay, replayCluster, replayOptimum, type UtilisationPolicy } from '@dwcp/core/internal/placement'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { clusterNodes, clusterTasks } from './recorded.js'

const SEEDS = 10
/** The share of the tasks that may be moved to make room for others. */
const MOVE_RATIO = 0.05

/**
 * Measures how many GPUs are allocated when the tasks have asked for as many as there are, over ten orders of arrival. v1 took the first
 * node that fits.
 */
export function clusterCase(name: string, workload: string): Case {
  return {
    name,
    metrics: [
      { name: 'GPUs allocated', unit: '%', better: 'higher', exact: true },
      { name: 'deviation', unit: '%', better: 'lower', exact: true },
      { name: 'CPU allocated', unit: '%', better: 'higher', exact: true },
      { name: 'tasks moved', unit: '%', better: 'lower', exact: true },
    ],
    runs: 1,
    warmups: 0,
    async open({ short }) {
      const nodes = await clusterNodes()
      const tasks = await clusterTasks(workload)
      const seeds = Array.from({ length: short ? 1 : SEEDS }, (_, at) => at + 1)
      const contender = (title: string, ours: boolean, policy: UtilisationPolicy | 'auto', moveRatio = 0): Contender => ({
        name: title,
        ours,
        slow: true,
        run: async () => measure(seeds.map((seed) => replayCluster({ nodes, tasks, policy, seed, moveRatio }))),
      })
      return {
        data: { kind: `openb, ${nodes.length} nodes, ${workload}`, bytes: 0, seed: 1 },
        contenders: [
          contender('itp', true, 'auto'),
          ...(workload === 'default' && !short ? [contender('itp, moving', true, 'auto', MOVE_RATIO)] : []),
          contender('first fit (v1)', false, 'first-fit'),
          contender('best fit', false, 'best-fit'),
          contender('FGD', false, 'fgd'),
          contender('coarse FGD', false, 'fgd-coarse'),
          {
            name: 'no placement gives more',
            ours: false,
            slow: true,
            async run() {
              const { gpuAllocationRatio } = await replayOptimum({ nodes, tasks, seed: 1 })
              return { 'GPUs allocated': gpuAllocationRatio }
            },
          },
        ],
        async [Symbol.asyncDispose]() {},
      }
    },
  }
}

function measure(replays: readonly ClusterReplay[]): Measurement {
  const mean = (pick: (replay: ClusterReplay) => number): number => replays.reduce((sum, replay) => sum + pick(replay), 0) / replays.length
  const gpus = mean(({ gpuAllocationRatio }) => gpuAllocationRatio)
  return {
    'GPUs allocated': gpus,
    deviation: Math.sqrt(mean(({ gpuAllocationRatio }) => (gpuAllocationRatio - gpus) ** 2)),
    'CPU allocated': mean(({ cpuAllocationRatio }) => cpuAllocationRatio),
    'tasks moved': mean(({ arrived, moved }) => (100 * moved) / arrived),
  }
}
