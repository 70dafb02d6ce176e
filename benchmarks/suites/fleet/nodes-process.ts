/** Runs some whole nodes of one build. Each has its own identity, folder, listener, timers and sessions. */
import { setMaxListeners } from 'node:events'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Plane from '@dwcp/control'
import type * as Core from '@dwcp/core'
import type * as Security from '@dwcp/core/security'
import { systemClock } from '@dwcp/interface'
import { answerParent } from '../../harness/process.js'
import { planeMethods } from './plane-methods.js'
import { nodeMethods } from './stand-ins/node-methods.js'

/** The identity of each node is in the folder `id-NAME` of `root`. */
export interface NodesOrder {
  readonly root: string
  readonly nodes: readonly (Pick<Core.NodeOptions, 'id'> & Partial<Core.NodeOptions>)[]
}

const [, , build = ''] = process.argv
const entryOf = (folder: string): string => pathToFileURL(join(build, 'packages', folder, 'dist', 'index.js')).href
const { startNode }: typeof Core = await import(entryOf('dwcp'))
const { openIdentity, openTrustStore }: typeof Security = await import(new URL('security.js', entryOf('dwcp')).href)

const nodes = new Map<string, Core.DwcpNode>()
const controls = new Map<string, Plane.Control>()
const trustStores = new Map<string, Security.NodeTrust>()
/** The nodes that were taken for dead, each with a node that did so. */
const deaths = new Map<string, string>()
const watching = new AbortController()
setMaxListeners(0, watching.signal)

async function startOne(root: string, options: NodesOrder['nodes'][number]): Promise<void> {
  const plane: typeof Plane | undefined = options.group && (await import(entryOf('control')))
  const membership = join(root, `id-${options.id}`)
  const security = { tls: await openIdentity(membership), trust: await openTrustStore(membership), membership }
  // Nodes on different hosts cannot share memory, nor the timer that the groups of one clock have.
  const apart = { carriers: [], clock: { ...systemClock } }
  const node = await startNode({ dataDirectory: join(root, options.id), ...apart, ...security, ...options })
  if (plane) controls.set(node.id, plane.startControl(node))
  nodes.set(node.id, node)
  trustStores.set(node.id, security.trust)
}

function nodeNamed(id: string): Core.DwcpNode {
  const node = nodes.get(id)
  if (node === undefined) throw new Error(`${id} does not run in this process`)
  return node
}

/** Listing the whole fleet at each change would cost more than all gossip. Only 3.1.0 does, since it ignores the name. */
async function watchDeaths(node: Core.DwcpNode): Promise<void> {
  for await (const change of node.fleet.changes({ signal: watching.signal }))
    if (change.kind === 'nodes' && node.fleet.nodes(change.node).some(({ id, state }) => id === change.node && state === 'gone'))
      deaths.set(change.node, node.id)
}

const knows = (node: Core.DwcpNode, count: number): boolean => node.fleet.nodes().filter(({ state }) => state === 'alive').length === count

answerParent({
  ...planeMethods(nodeNamed, controls),
  ...nodeMethods({ controls, entryOf, nodeNamed, trustStores }),
  start: async ({ root, nodes: all }: NodesOrder) => void (await Promise.all(all.map((options) => startOne(root, options)))),
  call: ({ id, operation, args }: { id: string; operation: string; args?: Record<string, unknown> }) =>
    nodeNamed(id).operations.call(operation, args),
  port: (id: string) => nodeNamed(id).address.port,
  leads: (id: string) => nodeNamed(id).group.status().role === 'leader',
  hasJoined: ({ id, count }: { id: string; count: number }) => knows(nodeNamed(id), count),
  /** Names a node that does not count so many nodes as alive. */
  whoDoubts: (count: number) => [...nodes.values()].find((node) => !knows(node, count))?.id,
  write: ({ id, value }: { id: string; value: string }) => nodeNamed(id).state.map('fleet').set('key', value),
  whoLacks: (value: string) => [...nodes.values()].find((node) => node.state.map('fleet').get('key') !== value)?.id,
  watchDeaths: () =>
    nodes.forEach((node) => void watchDeaths(node).catch((error: unknown) => watching.signal.aborted || Promise.reject(error))),
  stopWatching() {
    watching.abort()
    return deaths
  },
  processorMs() {
    const { system, user } = process.cpuUsage()
    return (system + user) / 1000
  },
})
