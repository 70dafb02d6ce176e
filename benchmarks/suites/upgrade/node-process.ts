import { setTimeout as delay } from 'node:timers/promises'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { answerParent } from '../../harness/process.js'
import type { OnWorkload } from '../migration/node-messages.js'
import { checkMemory, fillMemory } from '../migration/simulated-memory.js'

let node: DwcpNode

const asking = (workload: string) => async (payload: Uint8Array) => (await node.request(workload, payload)).payload

answerParent({
  async open(options: NodeOptions) {
    node = await startNode(options)
    return `${node.address.host}:${node.address.port}`
  },
  async run({ workload, options }: OnWorkload) {
    await node.run(await loadWorkload('simulation'), { id: workload, seed: 1 })
    await fillMemory(asking(workload), options)
  },
  check: ({ workload, options }: OnWorkload) => checkMemory(asking(workload), options),
  move: ({ workload, to }: { workload: string; to: string }) => node.migrate(workload, to, { exceedDowntime: true }),
  end: (workload: string) => node.end(workload),
  async set(entries: Readonly<Record<string, string>>) {
    for (const [key, value] of Object.entries(entries)) node.state.map('entries').set(key, value)
  },
  async untilHeld(entries: Readonly<Record<string, string>>) {
    const map = node.state.map('entries')
    for (const [key, value] of Object.entries(entries)) while (map.get(key) !== value) await delay(2)
  },
})
