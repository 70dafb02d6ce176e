import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { openIdentity, openTrustStore } from '@dwcp/core/security'
import { answerParent } from '../../harness/process.js'

/** Which nodes this process runs. The identity of each is in the folder `id-NAME` of `root`. */
export interface NodesOrder extends Pick<NodeOptions, 'join' | 'listen'> {
  readonly root: string
  readonly ids: readonly string[]
}

const LOOK_MS = 100
const nodes: DwcpNode[] = []

async function start({ root, ids, ...place }: NodesOrder): Promise<void> {
  const startOne = async (id: string): Promise<DwcpNode> => {
    const membership = join(root, `id-${id}`)
    const security = { tls: await openIdentity(membership), trust: await openTrustStore(membership), membership }
    return startNode({ id, dataDirectory: join(root, id), ...security, ...place })
  }
  nodes.push(...(await Promise.all(ids.map(startOne))))
}

const knows = (node: DwcpNode, count: number): boolean =>
  node.state.map('crowd').get('key') === 'value' && node.fleet.nodes().filter(({ state }) => state === 'alive').length === count

answerParent({
  start,
  write: () => nodes[0]?.state.map('crowd').set('key', 'value'),
  async untilAllKnow(count: number) {
    // The harness ends a run that takes too long.
    while (!nodes.every((node) => knows(node, count))) await delay(LOOK_MS)
  },
  residentBytes() {
    globalThis.gc?.()
    return process.memoryUsage.rss()
  },
})
