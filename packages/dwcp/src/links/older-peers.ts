import { DwcpError, type NodeId } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'

/** The greetings, the trust stores and gossip. They stay open, since they tell when a refused peer has been upgraded. */
const OPEN_CHANNELS = /^(fleet|homes|address|trust-\w+|acp\.swim|amst\.idle)$/

/** The peers that are older than 3.4.0. The transport carries nothing else to or from them, as if the network were split. */
export class OlderPeers {
  readonly #reasons = new Map<NodeId, string>()

  refuse(peer: NodeId, version: string | undefined): void {
    const way = 'Upgrade all nodes to 3.4.0 first, and then to this version'
    const message = `${peer} runs ${version ?? 'an alpha'}, and this version works only with nodes of 3.4.0 and later. ${way}`
    setBounded(this.#reasons, peer, message)
  }

  accept(peer: NodeId): void {
    this.#reasons.delete(peer)
  }

  /** Returns `ERR_CORE_OLDER_NODE` if the peer is refused, unless `channel` stays open. */
  refusalOf(peer: NodeId, channel = ''): DwcpError | undefined {
    const message = this.#reasons.get(peer)
    if (message === undefined || OPEN_CHANNELS.test(channel)) return undefined
    return new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { node: peer } })
  }

  /** Lets an order fail at once, which would otherwise wait for an answer. @throws `ERR_CORE_OLDER_NODE` */
  require(peer: NodeId): void {
    const refusal = this.refusalOf(peer)
    if (refusal !== undefined) throw refusal
  }

  problems(isConnected: (peer: NodeId) => boolean): readonly { readonly kind: 'version'; readonly message: string }[] {
    return [...this.#reasons].flatMap(([peer, message]) => (isConnected(peer) ? [{ kind: 'version', message }] : []))
  }
}
