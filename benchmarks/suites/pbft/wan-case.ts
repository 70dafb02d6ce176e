import { startPeer } from '../../harness/process.js'
import type { Case, Measurement } from '../../harness/suite.js'
import { startWanMembers, WAN_LINK } from '../consensus/wan-members.js'
import { inLab } from '../wan/in-lab.js'
import type { Load, LoadResult } from './client-process.js'
import { LATENCIES } from './loopback-cases.js'

const VALUE_BYTES = 256

/**
 * The lab has two sides. The first primary and another member are on one, and the other two members with the clients on the other. So each
 * request crosses the link, and each quorum needs both sides.
 */
export const wanCase: Case = {
  name: 'put over 100 ms, 1 % lost',
  metrics: LATENCIES,
  warmups: 0,
  async open(context) {
    const open = await inLab(WAN_LINK, context, async (lab, hold) => {
      const members = await startWanMembers(lab, hold, ['b', 'b', 'a', 'a'], { protocol: 'pbft' })
      const clients = hold(startPeer(new URL('./client-process.js', import.meta.url), (command) => lab.command('a', command)))
      const load: Load = { ports: members.slice(2).map(({ clientPort }) => clientPort), protocol: 'pbft', clients: 8, seconds: 20 }
      const run = async (): Promise<Measurement> => {
        const { latencyMsP50, latencyMsP99 } = await clients.ask<LoadResult>({ method: 'load', argument: load })
        return { 'latency p50': latencyMsP50, 'latency p99': latencyMsP99 }
      }
      return { bytes: VALUE_BYTES, contenders: [{ name: 'dwcp', ours: true, run }] }
    })
    return { ...open, data: { kind: 'random values', bytes: VALUE_BYTES } }
  },
}
