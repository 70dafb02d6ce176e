import type { Case } from '../../harness/suite.js'
import type { Filling } from './restart-process.js'
import { openRivals } from './rivals.js'

const CLUSTER = { members: 3, electionTimeoutMs: 1000 } as const
const KEYS = { full: 1_000_000, short: 2000 } as const

/**
 * Kills a follower and starts it again, while one client goes on writing at the leader. The restart lasts from the kill until the member
 * answers a linearizable read. hashicorp/raft is left out, because its store would be ours.
 *
 * @param keysAtOnce - How many keys each write has. Both stores take 128 at most. With that many, all keys are still in the history.
 */
export const restartCase = (keysAtOnce: number): Case => ({
  name: keysAtOnce === 1 ? 'restart with a million keys' : 'restart after a bulk load of a million keys',
  metrics: [
    { name: 'restart', unit: 'ms', better: 'lower', exact: false },
    { name: 'slowest write meanwhile', unit: 'ms', better: 'lower', exact: false },
    { name: 'slowest write while the store was filled', unit: 'ms', better: 'lower', exact: false },
  ],
  warmups: 0,
  async open(context) {
    const open = await openRivals(CLUSTER, context, ['dwcp', 'etcd'], './restart-process.js')
    try {
      const contenders = []
      for (const { clients, cluster, kind } of open.rivals) {
        const filling: Filling = { kind, ports: cluster.ports, keys: context.short ? KEYS.short : KEYS.full, keysAtOnce }
        const fillingMs = await clients.ask<number>({ method: 'fill', argument: filling })
        const run = async () => {
          const member = await clients.ask<number>({ method: 'beginWrites', argument: filling })
          const startMs = performance.now()
          await Promise.all([cluster.restart(member), clients.ask({ method: 'awaitReturn' })])
          const restart = performance.now() - startMs
          const slowestMs = await clients.ask<number>({ method: 'endWrites', argument: filling })
          return { restart, 'slowest write meanwhile': slowestMs, 'slowest write while the store was filled': fillingMs }
        }
        contenders.push({ name: kind, ours: kind === 'dwcp', run })
      }
      return { ...open, data: { kind: 'random values under scattered keys', bytes: 256 }, contenders }
    } catch (error) {
      await open[Symbol.asyncDispose]()
      throw error
    }
  },
})
