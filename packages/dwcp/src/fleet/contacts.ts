import { codeOf, messageOf, sleepUntilAborted } from '@dwcp/base'
import { type Address, type Clock, isDwcpError, type Logger, type NodeId } from '@dwcp/interface'
import { RETRY_MS } from '../limits.js'
import { isPrivate } from '../links/advertised-address.js'
import type { Network } from '../links/network.js'
import { formatAddress } from '../links/peer-directory.js'

interface ContactParts {
  readonly network: Network
  /** Whether gossip says that the node lives. */
  readonly isAlive: (peer: NodeId) => boolean
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

/** How the last attempt to join at an address has ended. */
export interface JoinAnswer {
  readonly peer: NodeId | undefined
  readonly error: unknown
}

const MAX_PAUSE_MS = 5_000
/** The transport goes on dialling for a minute after each message. */
const REDIAL_MS = 50_000

/** Dials each of `peers` whenever there is no session with it. A node that is restarted without any address is found again that way. */
export async function keepDialling(peers: readonly NodeId[], { network, clock, signal }: ContactParts): Promise<void> {
  while (!signal.aborted && peers.length > 0) {
    for (const peer of peers) if (!network.isConnected(peer)) network.greetings.dial(peer)
    await sleepUntilAborted(clock, REDIAL_MS, signal)
  }
}

/**
 * Connects to whichever node listens at `address`, whenever that one is neither connected nor a live member.
 * @param onAttempt - Called after each attempt, with the name of the node if it has answered, and the error if it has not.
 */
export async function keepJoined(
  address: Address,
  parts: ContactParts,
  onAttempt: (peer: NodeId | undefined, error: unknown) => void,
): Promise<void> {
  const { network, clock, logger, signal } = parts
  let peer: NodeId | undefined
  const reported = new Set<string>()
  for (let attempt = 0; !signal.aborted; attempt++) {
    if (peer === undefined || !(network.isConnected(peer) || parts.isAlive(peer))) {
      let failure: unknown
      try {
        peer = await network.resolve(address, signal)
        if (!isBehindNat(network, peer)) network.links.use(peer, 'joining')
        network.homes.addSeed(peer)
        network.greetings.dial(peer)
      } catch (error) {
        failure = error
        // A node that was away may now answer and refuse, which is news.
        const isNews = attempt === 0 || (!reported.has(codeOf(error)) && !(isDwcpError(error) && error.retryable))
        reported.add(codeOf(error))
        if (isNews && !signal.aborted)
          logger.warn({ fleet: network.fleet, error }, `could not join at ${formatAddress(address)}; this node goes on trying`)
      }
      onAttempt(peer, failure)
    }
    await sleepUntilAborted(clock, peer === undefined ? Math.min(MAX_PAUSE_MS, RETRY_MS * 2 ** attempt) : MAX_PAUSE_MS, signal)
  }
}

/** Such a link is measured only when work uses it. The probes of all laptops that join at once would fill the memory of their relay. */
function isBehindNat({ advertised, transport }: Network, seed: NodeId): boolean {
  const host = transport.sessionStats(seed)?.streams[0]?.remoteHost
  return host !== undefined && isPrivate(advertised.address) && !isPrivate({ host })
}

/**
 * Says why a node that knows no member has not joined. Undefined if it was not told to, or has found a node of a version without gossip.
 * @param answers - By the index of the address in `seeds`.
 */
export function whyNotJoined({ fleet, greetings, seeds }: Network, answers: ReadonlyMap<number, JoinAnswer>): string | undefined {
  const reasons = seeds.map((seed, index) => {
    const { peer, error } = answers.get(index) ?? {}
    if (error !== undefined) return `at ${formatAddress(seed)}, ${messageOf(error)}`
    const theirs = peer !== undefined && greetings.fleets.has(peer) ? greetings.fleets.get(peer) : fleet
    if (theirs === fleet) return `${formatAddress(seed)} has not let it in yet`
    return theirs && `${peer} is in the fleet ${JSON.stringify(theirs)}`
  })
  if (reasons.length === 0 || reasons.includes(undefined)) return undefined
  return `this node has joined no fleet, so check --join and the node there: ${reasons.join('; ')}`
}
