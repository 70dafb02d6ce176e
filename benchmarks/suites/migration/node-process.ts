import { kv } from '@dwcp/core/samples'
import { randomBytes } from '../../harness/data.js'
import { answerParent } from '../../harness/process.js'
import { openCoreNode } from './core-node.js'
import type { MoveOrder, MoveReport, OnWorkload, OpenedNode, OpenNode, SuiteNode } from './node-messages.js'
import { openPlainNode } from './plain-node.js'
import { checkMemory, fillMemory } from './simulated-memory.js'

const STORED = randomBytes(3, 64 * 1024)

/** The node of the migration suite that runs in this process. */
let node: SuiteNode | undefined

answerParent({
  async open({ id, host, style, directory }: OpenNode): Promise<OpenedNode> {
    node = style === 'stop-and-copy' ? await openPlainNode(id, host) : await openCoreNode(id, host, style, directory)
    return { address: node.address, door: node.door }
  },
  /** Resolves when the memory is full. */
  async run({ workload, options }: OnWorkload) {
    await opened().run(workload, 'simulation')
    await fillMemory((payload) => opened().request(workload, payload), options)
  },
  /** Runs a store and puts {@link STORED} into it. */
  async runStore({ workload }: { workload: string }) {
    await opened().run(workload, 'kv')
    await opened().request(workload, kv.put('content', STORED))
  },
  async checkStore({ workload }: { workload: string }) {
    const { value } = kv.decode(await opened().request(workload, kv.get('content')))
    if (!Buffer.from(value).equals(STORED)) throw new Error(`${workload} holds something else than what it was given`)
  },
  move: (order: MoveOrder): Promise<MoveReport> => opened().move(order),
  check: ({ workload, options }: OnWorkload) => checkMemory((payload) => opened().request(workload, payload), options),
  end: ({ workload }: { workload: string }) => opened().end(workload),
})

function opened(): SuiteNode {
  if (node === undefined) throw new TypeError('open first')
  return node
}
