import { randomInt } from 'node:crypto'
import { codeOf, messageOf, sleepUntilAborted } from '@dwcp/base'
import { type Address, type Clock, isDwcpError, type Logger, type NodeId } from '@dwcp/interface'
import { RETRY_MS } from '../limits.js'
import { isPrivate } from '../links/advertised-address.js'
import type { Network } from '../links/network.js'
import { formatAddress } from '../links/peer-directory.js'
import type { FleetView } from './fleet-view.js'

interface ContactParts {
  readonly network: Network
  /** The nodes that the former process knew. */
  readonly formerNodes: readonly NodeId[]
  readonly view: Pick<FleetView, 'count' | 'isAlive' | 'until'>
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
const FORMER_CONTACTS = 8
const FORMER_PAUSE_MS = { alone: 1000, connected: 20_000 }
/** The first message of a seed's gossip lists more members than this, if it has them. */
const SMALL_FLEET = 16
/** The transport goes on dialling for a minute after each message. */
const REDIAL_MS = 50_000

/** The nodes that a restarted node dials to find its fleet again. The newest are the same for all members, so half are drawn. */
export function chooseFormerContacts(formerNodes: readonly NodeId[]): readonly NodeId[] {
  const older = formerNodes.slice(0, -FORMER_CONTACTS / 2)
  while (older.length > FORMER_CONTACTS / 2) older.splice(randomInt(older.length), 1)
  return [...older, ...formerNodes.slice(-FORMER_CONTACTS / 2)]
}

/** Finds the fleet of a former process. If all of a large fleet restart, eight dials of each would keep them from getting anywhere. */
export async function dialFormerContacts(contacts: readonly NodeId[], parts: ContactParts): Promise<void> {
  const { clock, formerNodes, network, signal, view } = parts
  if (formerNodes.length <= SMALL_FLEET) {
    if (view.count('alive') === 0) for (const peer of contacts) network.greetings.dial(peer)
    return
  }
  for (const peer of contacts) {
    // A seed that has answered will tell of the others.
    if (network.peers.nodes().some((one) => network.isConnected(one))) await sleepUntilAborted(clock, FORMER_PAUSE_MS.connected, signal)
    if (signal.aborted) return
    if (view.isAlive(peer)) continue
    network.greetings.dial(peer)
    await sleepUntilAborted(clock, FORMER_PAUSE_MS.alone, signal)
  }
}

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
    if (peer === undefined || !(network.isConnected(peer) || parts.view.isAlive(peer))) {
      let failure: unknown
      try {
        peer = await network.resolve(address, signal)
        if (!isBehindNat(network, peer)) void measureIfSmall(peer, parts)
        network.homes.addSeed(peer)
        network.joins.send(peer)
        network.greetings.dial(peer)
      } catch (error) {
        failure = error
        // A node that was away may now answer and refuse, which is news.
        const isNews = attempt === 0 || (!reported.has(codeOf(error)) && !(isDwcpError(error) && error.retryable))
        reported.add(codeOf(error))
        if (isNews && !signal.aborted)
          logger.warn({ fleet: network.fleet, error }, `could not join at ${formatAddress(address)}; this node keeps trying`)
      }
      onAttempt(peer, failure)
    }
    await sleepUntilAborted(clock, peer === undefined ? Math.min(MAX_PAUSE_MS, RETRY_MS * 2 ** attempt) : MAX_PAUSE_MS, signal)
  }
}

/** In a large fleet, the probes of all newcomers would keep the seed busy, and every member would have to verify each result. */
async function measureIfSmall(seed: NodeId, { formerNodes, network, view }: ContactParts): Promise<void> {
  // After a restart of all, the seed knows few members yet.
  if (formerNodes.length > SMALL_FLEET) return
  await view.until(() => view.isAlive(seed), MAX_PAUSE_MS)
  if (view.isAlive(seed) && view.count() <= SMALL_FLEET) network.links.use(seed, 'joining')
}

/** Such a link is measured only when work uses it. The probes of all laptops that join at once would fill the memory of their relay. */
function isBehindNat({ advertised, transport }: Network, seed: NodeId): boolean {
  const host = transport.sessionStats(seed)?.streams[0]?.remoteHost
  return host !== undefined && isPrivate(advertised.address) && !isPrivate({ host })
}

/**
 * Says why a node that knows no member has not joined. Undefined if it was not told to.
 * @param answers - By the index of the address in `seeds`.
 */
export function whyNotJoined({ fleet, greetings, seeds }: Network, answers: ReadonlyMap<number, JoinAnswer>): string | undefined {
  const reasons = seeds.map((seed, index) => {
    const { peer, error } = answers.get(index) ?? {}
    if (error !== undefined) return `at ${formatAddress(seed)}, ${messageOf(error)}`
    const theirs = peer !== undefined && greetings.fleets.has(peer) ? greetings.fleets.get(peer) : fleet
    if (theirs === fleet) return `${formatAddress(seed)} has not let it in yet`
    return `${peer} is ${theirs === undefined ? 'older than 3.4.0' : `in the fleet ${JSON.stringify(theirs)}`}`
  })
  if (reasons.length === 0) return undefined
  return `this node has joined no fleet, so check --join and the node there: ${reasons.join('; ')}`
}
