import { setTimeout as delay } from 'node:timers/promises'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { answerParent } from '../../harness/process.js'

const POLL_MS = 5
const RUNS = ['running', 'short of copies']
let node: DwcpNode

answerParent({
  async open(options: NodeOptions) {
    node = await startNode(options)
  },
  run: async (machine: string) => void (await node.run({ machine }, { durable: true })),
  /** The nodes that have the disks of the machine that runs here. */
  keepers: () => node.workloads().flatMap(({ durable }) => (durable?.condition === 'running' ? durable.keepers : [])),
  /** Resolves when QEMU has been told to run the guest here. */
  async boots(machine: string) {
    while (!node.workloads().some(({ durable, id }) => id === machine && RUNS.includes(durable?.condition ?? ''))) await delay(POLL_MS)
  },
})
