import { answerParent } from '../../harness/process.js'
import { openCoreNode } from './core-node.js'
import type { MoveOrder, MoveReport, OnWorkload, OpenedNode, OpenNode, SuiteNode } from './node-messages.js'
import { openPlainNode } from './plain-node.js'
import { checkMemory, fillMemory } from './simulated-memory.js'

/** The node of the migration suite that runs in this process. */
let node: SuiteNode | undefined

answerParent({
  async open({ id, host, style, directory }: OpenNode): Promise<OpenedNode> {
    node = style === 'stop-and-copy' ? await openPlainNode(id, host) : await openCoreNode(id, host, style, directory)
    return { address: node.address, door: node.door }
  },
  /** Resolves when the memory is full. */
  async run({ workload, options }: OnWorkload) {
    await opened().run(workload)
    await fillMemory((payload) => opened().request(workload, payload), options)
  },
  move: (order: MoveOrder): Promise<MoveReport> => opened().move(order),
  check: ({ workload, options }: OnWorkload) => checkMemory((payload) => opened().request(workload, payload), options),
  end: ({ workload }: { workload: string }) => opened().end(workload),
})

function opened(): SuiteNode {
  if (node === undefined) throw new TypeError('open first')
  return node
}
