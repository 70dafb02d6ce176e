// One node of the suite, whose workloads are all durable.
import { setTimeout as sleep } from 'node:timers/promises'
import { type DwcpNode, startNode } from '@dwcp/core'
import { serveProgram } from '@dwcp/gateway'
import { answerParent } from '../../harness/process.js'

export interface Program {
  readonly id: string
  readonly module: Uint8Array
}

/** How long the node gets to finish its checkpoints and to free their buffers, before its memory is read. */
const SETTLING_MS = 500
let node: DwcpNode

answerParent({
  async start(options: { readonly id: string; readonly dataDirectory: string }) {
    node = await startNode({ ...options, plaintext: true })
    return node.address.port
  },
  run: ({ id, module }: Program) => node.run(module, { id, durable: true }),
  serve: async (id: string) => Number(new URL((await serveProgram(node, id, { listen: { port: 0 } })).url).port),
  async serveSockets(id: string) {
    const { url } = await serveProgram(node, id, { listen: { port: 0 }, sockets: { method: 'join' } })
    return { port: Number(new URL(url).port), pid: process.pid }
  },
  migrate: (to: string) => node.migrate('store', to),
  async upgrade({ id, module }: Program) {
    const startedMs = performance.now()
    await node.upgrade(id, module)
    return performance.now() - startedMs
  },
  async residentBytes() {
    globalThis.gc?.()
    await sleep(SETTLING_MS)
    return process.memoryUsage.rss()
  },
})
