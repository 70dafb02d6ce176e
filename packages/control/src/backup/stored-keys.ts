import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { type DwcpNode, startNode } from '@dwcp/core'
import type { Kv, KvEntry } from '@dwcp/core/consensus'
import { foundCluster, openIdentity, openTrustStore } from '@dwcp/core/security'

/** A node whose group is itself, and its store with the administrators' roles. */
export interface LoneNode extends AsyncDisposable {
  readonly node: DwcpNode
  readonly store: () => Promise<Kv>
}

/** Starts a node that joins nobody, has no control plane, and admits nobody, since its authority is its own. */
export async function startLoneNode(directory: string): Promise<LoneNode> {
  const id = 'lone'
  const identity = join(directory, 'identity')
  await foundCluster(identity, { cluster: id, nodeId: id })
  const tls = await openIdentity(identity)
  const trust = await openTrustStore(identity)
  const options = { id, dataDirectory: join(directory, id), tls, trust, baselineStoreBytes: 0, group: { members: [id] } }
  const node = await startNode({ ...options, stateBytes: 2 ** 32, wasm: { maxMemoryBytes: 2 ** 32 } })
  return {
    node,
    store: async () => (await node.kv).as((await (await node.kv).status()).settings?.administrators ?? []),
    async [Symbol.asyncDispose]() {
      await node.close()
      for (const opened of [tls, trust]) opened[Symbol.dispose]()
    },
  }
}

/** The keys of one revision, in order. Those with a lease are left out, since they may end at any moment. */
export async function* lastingEntries(kv: Kv, signal: AbortSignal, at?: number): AsyncGenerator<KvEntry> {
  const revision = at ?? (await kv.status({ signal })).revision
  for (let from: string | undefined = '\0'; from !== undefined;) {
    const { entries, isMore } = await kv.range({ from }, { revision, limit: 1000, signal })
    yield* entries.filter(({ lease }) => !lease)
    from = isMore ? `${entries.at(-1)?.key}\0` : undefined
  }
}

export async function digestOfStore(kv: Kv, signal: AbortSignal, revision?: number): Promise<string> {
  const hash = createHash('sha256')
  for await (const { key, value } of lastingEntries(kv, signal, revision)) hash.update(JSON.stringify([key, value.length])).update(value)
  return `sha256:${hash.digest('hex')}`
}
