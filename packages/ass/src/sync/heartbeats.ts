import type { NodeId } from '@dwcp/interface'
import type { SyncContext } from './sync-context.js'

/** In a larger region the members take turns, so that the cost for a node does not grow. */
const PEERS_PER_ROUND = 32

/** The latest short report of each member of this node's region. Nobody relays or stores one, so it needs no signature. */
export class Heartbeats {
  readonly #context: SyncContext
  readonly #region: string
  readonly #latest = new Map<NodeId, Uint8Array>()
  #own: Uint8Array | undefined
  #turn: number

  constructor(context: SyncContext, region: string) {
    this.#context = context
    this.#region = region
    this.#turn = context.host.random.uint32()
  }

  set(bytes: Uint8Array): void {
    this.#own = bytes
  }

  latest(): ReadonlyMap<NodeId, Uint8Array> {
    return new Map(this.#latest)
  }

  receive(peer: NodeId, bytes: Uint8Array): void {
    if (this.#isNeighbor(peer)) this.#latest.set(peer, new Uint8Array(bytes))
  }

  round(): void {
    for (const peer of this.#latest.keys()) if (!this.#isNeighbor(peer)) this.#latest.delete(peer)
    if (this.#own === undefined) return
    const neighbors = this.#context.view.present.filter((peer) => this.#isNeighbor(peer))
    for (let sent = 0; sent < Math.min(neighbors.length, PEERS_PER_ROUND); sent++) {
      const peer = neighbors[this.#turn++ % neighbors.length]
      if (peer !== undefined) this.#context.links.send(peer, { kind: 'heartbeat', bytes: this.#own })
    }
  }

  #isNeighbor(peer: NodeId): boolean {
    const { view } = this.#context
    return view.isPresent(peer) && view.member(peer)?.region === this.#region
  }
}
