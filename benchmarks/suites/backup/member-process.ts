// One member of a group, with its control plane.
import { startControl } from '@dwcp/control'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { answerParent } from '../../harness/process.js'

let node: DwcpNode

answerParent({
  async start(options: NodeOptions) {
    node = await startNode(options)
    startControl(node)
    return node.address
  },
  ready: async () => void (await node.kv),
  run: async (id: string) => node.run(await loadWorkload('simulation'), { id, durable: true }),
  call: ([name, args]: readonly [string, Readonly<Record<string, unknown>>]) => node.operations.call(name, args),
})
