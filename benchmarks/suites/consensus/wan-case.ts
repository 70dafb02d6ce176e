import { startPeer } from '../../harness/process.js'
import type { Case, Measurement } from '../../harness/suite.js'
import { inLab } from '../wan/in-lab.js'
import type { Connection, Load, LoadResult } from './client-process.js'
import { startWanMembers, WAN_LINK } from './wan-members.js'

const VALUE_BYTES = 256
const LOAD: Load = { kind: 'put', clients: 8, seconds: 20 }
const SHORT_SECONDS = 2

/**
 * The leader and its clients are on one side of the link, and the other four members on the far side. Two of those must have each write.
 */
export const wanCase: Case = {
  name: 'put over 100 ms, 1 % lost, 5 members',
  metrics: [
    { name: 'latency p50', unit: 'ms', better: 'lower', exact: false },
    { name: 'latency p99', unit: 'ms', better: 'lower', exact: false },
  ],
  runs: 5,
  async open(context) {
    const open = await inLab(WAN_LINK, context, async (lab, hold) => {
      const members = await startWanMembers(lab, hold, ['a', 'b', 'b', 'b', 'b'])
      for (const { peer } of members) await peer.ask({ method: 'letLead', argument: 'n1' })
      const clients = hold(startPeer(new URL('./client-process.js', import.meta.url), (command) => lab.command('a', command)))
      const connection: Connection = { kind: 'dwcp', ports: members.slice(0, 1).map(({ clientPort }) => clientPort), watchers: 1 }
      await clients.ask({ method: 'connect', argument: connection })
      const load = context.short ? { ...LOAD, seconds: SHORT_SECONDS } : LOAD
      const run = async (): Promise<Measurement> => {
        const { latencyMsP50, latencyMsP99 } = await clients.ask<LoadResult>({ method: 'load', argument: load })
        return { 'latency p50': latencyMsP50, 'latency p99': latencyMsP99 }
      }
      return { bytes: VALUE_BYTES, contenders: [{ name: 'dwcp', ours: true, run }] }
    })
    return { ...open, data: { kind: 'random values', bytes: VALUE_BYTES } }
  },
}
