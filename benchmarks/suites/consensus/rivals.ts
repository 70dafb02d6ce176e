import { type Peer, startPeer } from '../../harness/process.js'
import type { SuiteContext } from '../../harness/suite.js'
import type { Cluster } from './cluster.js'
import { type ClusterOptions, openCluster } from './clusters.js'
import type { StoreKind } from './stores.js'

/** A cluster, and the process of its clients. */
export interface Rival {
  readonly kind: StoreKind
  readonly cluster: Cluster
  readonly clients: Peer
}

/** The Debian packages that each store needs. */
const PACKAGES: Readonly<Record<StoreKind, string>> = {
  dwcp: '',
  etcd: 'etcd-server',
  hashicorp: 'golang-go golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev',
}
const KINDS = ['dwcp', 'etcd', 'hashicorp'] as const

/** Starts the stores that can run here, ours first. Disposing of the result ends them. */
export async function openRivals(
  options: ClusterOptions,
  context: SuiteContext,
  kinds: readonly StoreKind[] = KINDS,
  clientFile = './client-process.js',
): Promise<{ readonly rivals: readonly Rival[] } & AsyncDisposable> {
  const held: AsyncDisposable[] = []
  const close = async (): Promise<void> => {
    await Promise.all(held.map((one) => one[Symbol.asyncDispose]()))
  }
  try {
    const rivals: Rival[] = []
    for (const kind of kinds) {
      const cluster = await openCluster(kind, options)
      if (cluster === undefined) {
        context.note(`without ${kind}: apt-get install -y ${PACKAGES[kind]}`)
        continue
      }
      const clients = startPeer(new URL(clientFile, import.meta.url))
      held.push(cluster, clients)
      rivals.push({ kind, cluster, clients })
    }
    return { rivals, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}
