import { type ConnectOptions, connect, type Session } from '@dwcp/amst/sessions'
import { codeOf, LinkedAbort, messageOf, unlessAborted } from '@dwcp/base'
import { type Address, DwcpError, isDwcpError, type NodeId, type PeerTrust, silentLogger } from '@dwcp/interface'
import { followStatements } from '../certificates/client-statements.js'
import { CLIENT_SERVICE, RELAY_SERVICE } from '../links/link-monitor.js'
import { refuseObjects } from '../links/refuse-objects.js'
import { hasStatements } from '../links/statement-store.js'
import { RESULTS_CHANNEL } from '../workloads/batch-messages.js'
import { type NodePlace, WORKLOAD_CHANNEL } from '../workloads/request-messages.js'

/** A client's connection to one node. Messages arrive in order, and none is lost while it is open. */
export interface NodeLink {
  readonly name: NodeId
  readonly closed: Promise<unknown>
  /** @returns false if the link is full or closed. */
  send(channel: string, message: Uint8Array): boolean
  listen(on: (channel: string, message: Uint8Array) => void): void
  close(): Promise<void>
}

/** Where to connect. `name` is undefined if any node will do. */
export interface LinkTarget {
  readonly address: Address
  readonly name: NodeId | undefined
  /** The relays that are tried if the address does not answer at once. */
  readonly homes: readonly NodePlace[]
}

export type OpenLink = (target: LinkTarget, signal: AbortSignal) => Promise<NodeLink>

/** Links that are sessions of their own. */
export function sessionLinks(options: ConnectOptions): OpenLink {
  const open = new Map<NodeId, Session>()
  return async (target, signal) => {
    const session = await reachTrusted(target, { ...options, signal }, open)
    const { nodeId } = session.peer
    open.set(nodeId, session)
    void session.closed.then(() => open.get(nodeId) === session && open.delete(nodeId))
    void refuseObjects(session)
    return {
      name: session.peer.nodeId,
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

/**
 * Opens a session that keeps the trust store up to date. A node that the authority has certified and the store lacks may have joined
 * later, and may be the only one left. It gets one session in which to show its admission, and nothing else is sent on that.
 */
async function reachTrusted(target: LinkTarget, options: ConnectOptions, open: ReadonlyMap<NodeId, Session>): Promise<Session> {
  const { trust, ...withoutTrust } = options
  if (!hasStatements(trust)) return reach(target, options, open)
  const { logger = silentLogger, signal } = options
  // The error of a dial does not show this if the unknown node is one of several routes, such as a relay.
  let hasMetUnknown = false
  const watched: PeerTrust = {
    changes: () => trust.changes(),
    authenticate(chain, nowMs) {
      try {
        return trust.authenticate(chain, nowMs)
      } catch (error) {
        hasMetUnknown ||= codeOf(error) === 'ERR_SECURITY_NOT_ADMITTED'
        throw error
      }
    },
  }
  const session = await reach(target, { ...options, trust: watched }, open).catch(async (error: unknown) => {
    if (!hasMetUnknown) throw error
    {
      await using unproved = await reach(target, withoutTrust, open)
      const cause = await unlessAborted(signal, followStatements(unproved, trust, logger))
      if (cause !== undefined && isDwcpError(error))
        throw new DwcpError(
          error.code,
          `the trust store on this side cannot take the admission of "${unproved.peer.nodeId}": ${messageOf(cause)}`,
          { cause, retryable: error.retryable },
        )
    }
    return reach(target, options, open)
  })
  void followStatements(session, trust, logger)
  return session
}

/** Opens a session, directly or through a home. A home is asked over the session in `open`, or else over one that ends with the link. */
async function reach(target: LinkTarget, options: ConnectOptions, open: ReadonlyMap<NodeId, Session>): Promise<Session> {
  const { address, homes, name } = target
  const extra = new Map<NodeId, Promise<Session>>()
  const unneeded = new AbortController()
  using dialling = new LinkedAbort(options.signal, unneeded.signal)
  const sessionWith = async (home: NodePlace): Promise<Session> => {
    const known = open.get(home.name) ?? extra.get(home.name)
    if (known !== undefined) return known
    const session = connect(home.address, { ...options, expect: home.name, service: RELAY_SERVICE, signal: dialling.signal })
    extra.set(home.name, session)
    return session
  }
  const close = (session: Promise<Session> | undefined): void => void session?.then((each) => each.close()).catch(() => undefined)
  let relay: NodeId | undefined
  try {
    const session = await connect(address, {
      ...options,
      ...(name !== undefined && { expect: name }),
      ...(homes.length > 0 && { relays: homes.map((home) => () => sessionWith(home)) }),
      service: CLIENT_SERVICE,
    })
    relay = session.stats().relay
    void session.closed.then(() => close(extra.get(relay ?? '')))
    return session
  } finally {
    unneeded.abort()
    for (const [home, session] of extra) if (home !== relay) close(session)
  }
}
