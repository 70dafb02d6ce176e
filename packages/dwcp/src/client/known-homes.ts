import { LinkedAbort } from '@dwcp/base'
import type { Address, NodeId } from '@dwcp/interface'
import { setBounded } from '../links/bounded-map.js'
import { MAX_HOMES } from '../links/peer-directory.js'
import type { HomesNotice, NodePlace } from '../workloads/request-messages.js'

/** A dial begins anew at most this often. After that it is left to succeed or fail. */
const RESTARTS_MAX = 4

/** The homes of hidden nodes, as a client was told them last. */
export class KnownHomes {
  readonly #homes = new Map<NodeId, readonly NodePlace[]>()
  readonly #dials = new Set<(node: NodeId) => void>()
  readonly #givenAddress: (node: NodeId) => Address | undefined

  /** @param givenAddress - Where the client's user has said that a node is. The address that nodes use may work only among them. */
  constructor(givenAddress: (node: NodeId) => Address | undefined) {
    this.#givenAddress = givenAddress
  }

  of(node: NodeId | undefined): readonly NodePlace[] {
    return (this.#homes.get(node ?? '') ?? []).map(({ name, address }) => ({ name, address: this.#givenAddress(name) ?? address }))
  }

  learn({ node, homes }: HomesNotice): void {
    setBounded(this.#homes, node, homes.slice(0, MAX_HOMES))
    for (const onNotice of this.#dials) onNotice(node)
  }

  /**
   * Calls `open`, and again when a home is named that it has not tried, since a dial to a silent address lasts many seconds. A home that
   * was tried interrupts nothing, so two nodes that name different homes cannot keep the client from connecting.
   */
  async dial<Link>(
    node: NodeId | undefined,
    signal: AbortSignal,
    open: (homes: readonly NodePlace[], signal: AbortSignal) => Promise<Link>,
  ): Promise<Link> {
    const tried = new Set<NodeId>()
    // This runs until a dial is not interrupted, and is bounded by RESTARTS_MAX.
    for (let restarts = 0; ; restarts++) {
      const homes = this.of(node)
      for (const { name } of homes) tried.add(name)
      using outdated = new LinkedAbort(signal)
      const onNotice = (named: NodeId): void => {
        if (named === node && restarts < RESTARTS_MAX && this.of(node).some(({ name }) => !tried.has(name))) outdated.abort()
      }
      this.#dials.add(onNotice)
      try {
        return await open(homes, outdated.signal)
      } catch (error) {
        if (signal.aborted || !outdated.signal.aborted) throw error
      } finally {
        this.#dials.delete(onNotice)
      }
    }
  }
}
