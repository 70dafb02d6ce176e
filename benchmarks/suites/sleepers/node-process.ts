// One node of the suite. It never collects garbage by order, so its size is the one that an operator would see.
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { serveProgram } from '@dwcp/gateway'
import { answerParent } from '../../harness/process.js'

let node: DwcpNode

answerParent({
  async start(options: NodeOptions) {
    node = await startNode(options)
  },
  async run(module: Uint8Array) {
    await node.run(module, { id: 'carts', durable: true })
  },
  async upgrade(module: Uint8Array) {
    await node.upgrade('carts', module)
  },
  serve: async () => Number(new URL((await serveProgram(node, 'carts', { listen: { port: 0 }, objects: 'admit' })).url).port),
  /** Whether the carts run here with all their copies. */
  isOwner: async () => node.workloads().some(({ state, durable }) => state === 'running' && durable?.condition === 'running'),
  residentBytes: async () => process.memoryUsage.rss(),
  close: () => node.close(),
})
