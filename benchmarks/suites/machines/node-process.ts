import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { answerParent } from '../../harness/process.js'

let node: DwcpNode
/** What the last pipe has logged when it was closed. */
let pipe: object = {}
const ignore = (): void => undefined
const logger: NonNullable<NodeOptions['logger']> = {
  debug: (fields) => void ('stageMs' in fields && (pipe = fields)),
  info: ignore,
  warn: ignore,
  error: ignore,
}

answerParent({
  async open(options: NodeOptions) {
    node = await startNode({ ...options, logger })
    return `${node.address.host}:${node.address.port}`
  },
  run: async (machine: string) => void (await node.run({ machine }, { id: machine })),
  move: ({ workload, to }: { readonly workload: string; readonly to: string }) => node.migrate(workload, to),
  pipe: () => pipe,
  cpuUsage: () => process.cpuUsage(),
  exit: () => process.exit(0),
})
