// One node of the suite. It never collects garbage by order, so its size is the one that an operator would see.
import type * as Core from '@dwcp/core'
import { answerParent } from '../../harness/process.js'

export interface Usage {
  readonly residentBytes: number
  readonly cpuMs: number
}

const [, , core = ''] = process.argv
const { startNode }: typeof Core = await import(core)
let node: Core.DwcpNode

answerParent({
  async start(options: Core.NodeOptions) {
    node = await startNode(options)
  },
  async run({ id, module }: { readonly id: string; readonly module: Uint8Array }) {
    await node.run(module, { id, durable: true })
  },
  end: (id: string) => node.end(id),
  /** How many workloads sleep here with all their copies. */
  sleepers: async () => node.workloads().filter(({ durable }) => durable?.isAsleep && durable.condition === 'running').length,
  async usage(): Promise<Usage> {
    const { system, user } = process.cpuUsage()
    return { residentBytes: process.memoryUsage.rss(), cpuMs: (system + user) / 1000 }
  },
})
