// Three nodes with TLS in one process, for trying the orchestrator on one host. Ctrl-C ends their machines, and deletes all files.
import { once } from 'node:events'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type DwcpNode, joinCluster, startNode } from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import { enroll, foundCluster, openIdentity, openTrustStore } from '@dwcp/core/security'
import { addTokenOperations, serveApi } from '@dwcp/gateway'

const interrupted = once(process, 'SIGINT')
const home = await mkdtemp('lab-')
const identityOf = (id: string): string => join(home, id, 'identity')
// The option `machines` lets a node run machines. Its folder can stay empty.
const machines = join(home, 'machines')
await mkdir(machines)

async function startHost(id: string, founder?: DwcpNode) {
  const identity = identityOf(id)
  const trust = await openTrustStore(identity)
  const node = await startNode({
    id,
    dataDirectory: join(home, id, 'data'),
    machines,
    tls: await openIdentity(identity),
    trust,
    membership: identity,
    group: { members: ['east', 'west', 'north'] },
    join: founder ? [founder.address] : [],
    // The founder holds the authority, and admits those who have a token.
    listen: founder ? {} : { enroll: async (request, binding) => (await enroll(identity, request, { binding })).bundle },
  })
  addTokenOperations(node)
  return { node, trust, api: await serveApi(node) }
}

await foundCluster(identityOf('east'), { cluster: 'lab', nodeId: 'east' })
const east = await startHost('east')
const hosts = [east]
for (const nodeId of ['west', 'north']) {
  const { token } = await east.trust.invite({ domain: 'trusted' })
  await joinCluster(identityOf(nodeId), token, east.node.address, { nodeId })
  hosts.push(await startHost(nodeId, east.node))
}

// A node has its store once the group has a leader.
await Promise.all(hosts.map(({ node }) => node.kv))
const fleet = manage(east.node)
const { token } = await fleet.call('token.create', { name: 'orchestrator', role: 'admin' })
console.log(`export DWCP_URLS=${hosts.map(({ api }) => api.url).join()} DWCP_TOKEN=${token}`)

await interrupted
// A machine would outlive its node.
for (const { id, isOff } of await fleet.workloads.list()) if (!isOff) await fleet.workloads.get(id).end()
for (const { api } of hosts) await api.close()
await Promise.all(hosts.map(({ node }) => node.close()))
await rm(home, { recursive: true })
