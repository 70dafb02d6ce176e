import { type ConnectOptions, connect } from '@dwcp/amst'
import type { Address, NodeId } from '@dwcp/interface'
import { CLIENT_SERVICE } from '../links/link-monitor.js'
import { RESULTS_CHANNEL } from '../workloads/batch-messages.js'
import { refuseObjects, WORKLOAD_CHANNEL } from '../workloads/request-messages.js'

/** A client's connection to one node. Messages arrive in order, and none is lost while it is open. */
export interface NodeLink {
  readonly name: NodeId
  /** False for a node of a former version, which takes one request at a time. */
  readonly takesBatches: boolean
  readonly closed: Promise<unknown>
  /** @returns false if the link is full or closed. */
  send(channel: string, message: Uint8Array): boolean
  listen(on: (channel: string, message: Uint8Array) => void): void
  close(): Promise<void>
}

/** Where to connect. `name` is undefined if any node will do, and `as` replaces the client's own name. */
export interface LinkTarget {
  readonly address: Address
  readonly name: NodeId | undefined
  readonly as: string | undefined
}

export type OpenLink = (target: LinkTarget, signal: AbortSignal) => Promise<NodeLink>

/** Links that are sessions of their own. */
export function sessionLinks(options: ConnectOptions): OpenLink {
  return async ({ address, name, as = options.nodeId }, signal) => {
    const session = await connect(address, {
      ...options,
      ...(name !== undefined && { expect: name }),
      nodeId: as,
      service: CLIENT_SERVICE,
      signal,
    })
    void refuseObjects(session)
    return {
      name: session.peer.nodeId,
      takesBatches: session.stats().services?.includes(CLIENT_SERVICE) ?? false,
      closed: session.closed,
      send: (channel, message) => session.notify(channel, message),
      listen(on) {
        for (const channel of [WORKLOAD_CHANNEL, RESULTS_CHANNEL]) {
          session.handle(channel, async (message) => {
            on(channel, message)
            return undefined
          })
        }
      },
      close: () => session.close(),
    }
  }
}
