import type { Address } from '@dwcp/interface'
import { startPeer } from '../../harness/process.js'
import type { Case, Contender } from '../../harness/suite.js'
import type { CrowdOrder } from './crowd-process.js'
import { openFleet } from './fleet.js'
import { openCase } from './open-case.js'

const CROWD = new URL('./crowd-process.js', import.meta.url)
const COUNT = 400
const SHORT_COUNT = 40
const WORKLOAD = 'asked-by-many'

/** Measures clients that all connect at the same moment and ask one question each, as after the restart of a node. */
export function manyClientsCase(name: string): Case {
  return {
    name,
    runs: 5,
    metrics: [{ name: 'last one answered', unit: 'ms', better: 'lower', exact: false }],
    open(context) {
      const count = context.short ? SHORT_COUNT : COUNT
      return openCase({ kind: `${count} clients in one process, without TLS`, bytes: 0 }, async (stack) => {
        const { a } = await openFleet({ style: 'v3' }, stack)
        await a.run(WORKLOAD, { pages: 16, changingPages: 1, pagesPerSecond: 0, seed: 3 })
        const clients = startPeer(CROWD)
        const web = startPeer(CROWD)
        const webClients = startPeer(CROWD)
        stack.push(clients, web, webClients)
        const contender = (title: string, ours: boolean, crowd: typeof clients, argument: CrowdOrder): Contender => ({
          name: title,
          ours,
          run: async () => ({ 'last one answered': await crowd.ask<number>({ method: 'ask', argument }) }),
        })
        return [
          contender('v3', true, clients, { count, address: a.address, workload: WORKLOAD }),
          contender('node:http', false, webClients, { count, address: await web.ask<Address>({ method: 'serve' }) }),
        ]
      })
    },
  }
}
