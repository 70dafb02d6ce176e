import { lookup } from 'node:dns/promises'
import { type AmstTransport, connect } from '@dwcp/amst/sessions'
import { sleep, unlessAborted } from '@dwcp/base'
import { type Address, type Clock, isDwcpError, type NodeId } from '@dwcp/interface'
import type { PeerList } from './peer-directory.js'

const NAME_ATTEMPTS = 10
const NAME_PAUSE_MS = 50
/** How long a session may take to end here after the peer has replaced it. */
const REPLACED_MS = 2000
const LOOK_MS = 10

interface NameParts {
  readonly transport: AmstTransport
  readonly peers: PeerList
  readonly clock: Clock
  readonly dialling: Parameters<typeof connect>[1]
}

/** The name of the node at an address. */
export async function nameAt(address: Address, parts: NameParts, signal: AbortSignal | undefined): Promise<NodeId> {
  // This runs until the name is known, and is bounded by NAME_ATTEMPTS.
  for (let attempt = 1; ; attempt++) {
    try {
      const known = await connectedAt(address, parts, signal)
      const onName = (name: NodeId): void => parts.peers.set(name, address)
      // The first session is kept, which saves a handshake. A node that has one with this node already refuses that, and is only asked.
      const kept = known ?? (attempt === 1 ? await parts.transport.dialAddress?.(address, { onName, signal }) : undefined)
      return kept ?? (await askName(address, parts, signal))
    } catch (error) {
      // The peer refuses while it is dialling this node itself. Its greeting then tells who it is.
      if (attempt === NAME_ATTEMPTS || !isDwcpError(error, 'ERR_AMST_REFUSED') || !error.retryable) throw error
    }
    await sleep(parts.clock, NAME_PAUSE_MS * attempt, signal)
  }
}

/** A connected peer is not dialled for its name, since the new session would replace the present one. */
async function connectedAt({ host, port }: Address, { peers, transport }: NameParts, signal?: AbortSignal): Promise<NodeId | undefined> {
  const findAt = (hosts: readonly string[]): NodeId | undefined =>
    peers.nodes().find((peer) => {
      const session = transport.sessionStats(peer)
      const isThere = (one: Address): boolean => one.port === port && hosts.includes(one.host)
      return session !== undefined && peers.lookup(peer).some(isThere)
    })
  // The dialling reports a name that cannot be resolved.
  const resolved = (): Promise<readonly { readonly address: string }[]> => lookup(host, { all: true }).catch(() => [])
  return findAt([host]) ?? findAt((await unlessAborted(signal, resolved())).map(({ address }) => address))
}

/** If the node turns out to be a peer under another address, this waits until the replaced session has ended, so that nobody uses it. */
async function askName(address: Address, { clock, dialling, peers, transport }: NameParts, signal?: AbortSignal): Promise<NodeId> {
  const asked = new AbortController()
  const changes = new Map<NodeId, number>()
  const counting = (async (): Promise<void> => {
    for await (const { peer } of transport.peers({ signal: asked.signal })) changes.set(peer.nodeId, (changes.get(peer.nodeId) ?? 0) + 1)
  })()
  try {
    await using session = await connect(address, { ...dialling, ...(signal && { signal }) })
    const { nodeId } = session.peer
    for (let waitedMs = 0; changes.get(nodeId) === 1 && waitedMs < REPLACED_MS; waitedMs += LOOK_MS) await sleep(clock, LOOK_MS, signal)
    peers.set(nodeId, address)
    return nodeId
  } finally {
    asked.abort()
    await counting
  }
}
