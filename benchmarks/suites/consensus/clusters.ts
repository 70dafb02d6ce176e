import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { isInstalled } from '../../harness/machine.js'
import { startPeer } from '../../harness/process.js'
import { type Cluster, startCluster, startProgram } from './cluster.js'
import { goProgram } from './go-program.js'
import type { MemberSettings } from './member-process.js'
import type { StoreKind } from './stores.js'

export interface ClusterOptions {
  readonly members: number
  readonly electionTimeoutMs: number
}

/** Starts a cluster of this kind. Returns undefined if its program is missing. */
export async function openCluster(kind: StoreKind, options: ClusterOptions): Promise<Cluster | undefined> {
  if (kind === 'dwcp') return dwcpCluster(options)
  if (kind === 'etcd') return (await isInstalled('etcd')) ? etcdCluster(options) : undefined
  const program = await goProgram('hashicorp', 'github.com/hashicorp/raft-boltdb')
  return program === undefined ? undefined : hashicorpCluster(program, options)
}

export function dwcpCluster({ members, electionTimeoutMs }: ClusterOptions, group: MemberSettings['group'] = {}): Promise<Cluster> {
  return startCluster('dwcp', members, async ({ directory, member, ports }) => {
    const peer = startPeer(new URL('./member-process.js', import.meta.url))
    const settings: MemberSettings = {
      id: nameOf(member),
      directory,
      addresses: Object.fromEntries(ports.members.map((port, at) => [nameOf(at), { host: '127.0.0.1', port }])),
      clientPort: ports.clients[member] ?? 0,
      electionTimeoutMs,
      group,
    }
    await peer.ask({ method: 'start', argument: settings })
    return peer
  })
}

function etcdCluster({ members, electionTimeoutMs }: ClusterOptions): Promise<Cluster> {
  return startCluster('etcd', members, async ({ directory, member, ports }) => {
    const client = `http://127.0.0.1:${ports.clients[member]}`
    const peer = `http://127.0.0.1:${ports.members[member]}`
    const cluster = ports.members.map((port, at) => `${nameOf(at)}=http://127.0.0.1:${port}`).join(',')
    const flags = {
      name: nameOf(member),
      'data-dir': join(directory, nameOf(member)),
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': cluster,
      'heartbeat-interval': electionTimeoutMs / 10,
      'election-timeout': electionTimeoutMs,
      'log-level': 'error',
    }
    return startProgram(
      'etcd',
      Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    )
  })
}

function hashicorpCluster(program: string, { members, electionTimeoutMs }: ClusterOptions): Promise<Cluster> {
  return startCluster('hashicorp', members, async ({ directory, member, ports }) => {
    const own = join(directory, nameOf(member))
    await mkdir(own, { recursive: true })
    const address = (port: number | undefined): string => `127.0.0.1:${port}`
    const cluster = ports.members.map((port, at) => `${nameOf(at)}=${address(port)}`).join(',')
    const addresses = [address(ports.members[member]), address(ports.clients[member])]
    return startProgram(program, [nameOf(member), ...addresses, own, `${electionTimeoutMs}`, cluster])
  })
}

const nameOf = (member: number): string => `n${member + 1}`
