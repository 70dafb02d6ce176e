import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { answerParent } from '../../harness/process.js'

let node: DwcpNode

answerParent({
  async open(options: NodeOptions) {
    node = await startNode(options)
    return `${node.address.host}:${node.address.port}`
  },
  run: async (machine: string) => void (await node.run({ machine }, { id: machine })),
  move: ({ workload, to }: { readonly workload: string; readonly to: string }) => node.migrate(workload, to),
  cpuUsage: () => process.cpuUsage(),
  exit: () => process.exit(0),
})
