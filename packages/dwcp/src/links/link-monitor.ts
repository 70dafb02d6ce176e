import { randomFillSync } from 'node:crypto'
import type { AmstTransport, SessionStats } from '@dwcp/amst'
import { Notifier, SharedAbort, withoutUndefined } from '@dwcp/base'
import type { Clock, LinkSample, Logger, NetworkMode, NodeId } from '@dwcp/interface'
import { isLoopback } from './advertised-address.js'
import { setBounded } from './bounded-map.js'
import { DATACENTER_BYTES_PER_SECOND, DATACENTER_RTT_MS, LinkClassifier } from './link-classifier.js'

/** What is known of the link to one peer. */
export interface LinkStatus {
  readonly peer: NodeId
  readonly up: boolean
  readonly mode: NetworkMode
  /** Whether the class comes from `mode` or `setLinkMode`, and not from a measurement. */
  readonly forced: boolean
  /** Smoothed over the last 10 samples; undefined while unmeasured. */
  readonly rttMs?: number
  readonly bytesPerSecond?: number
  readonly samples: number
  readonly security?: SessionStats['security']
  /** The group of the key exchange, if this end knows it. */
  readonly keyExchange?: string
  readonly streams?: number
  /** What carries objects, while the link is up. */
  readonly carrier?: SessionStats['carrier']
  /** Why a carrier that this node allows for the peer is not used. */
  readonly carrierProblems?: SessionStats['carrierProblems']
}

/** Why a link is measured. `state` says that the state of a workload is about to cross it. */
type LinkPurpose = 'work' | 'state' | 'joining'

interface Estimate {
  readonly bytesPerSecond: number
  /** Whether a longer probe may still prove that the link is faster than packing. */
  readonly mayBeFast: boolean
}

/** The links of one node, with their measured classes. */
export interface Links extends Disposable {
  observe(sample: LinkSample): void
  mode(peer: NodeId): NetworkMode
  /** Whether the class of a link was chosen, and not measured. */
  isForced(peer: NodeId): boolean
  /** Chooses the class of one link, in place of that for all. */
  setMode(peer: NodeId, mode: NetworkMode | 'auto'): void
  /** The class of a link that is up or has been measured. A link that never existed has none. */
  knownMode(peer: NodeId): NetworkMode | undefined
  /** Whether objects get to the peer through shared memory, which is faster than any encoder. */
  isInMemory(peer: NodeId): boolean
  /** Whether the round trip is that of a local network, on which a few plain connections reach the link's rate. */
  isNear(peer: NodeId): boolean
  /** Whether a few connections reach this rate. On a far link they need BBR, which bears losses, and buffers that last a round trip. */
  fewStreamsReach(peer: NodeId, bytesPerSecond: number): boolean
  /**
   * The link's rate by its last probe, or by the last traffic that filled it. It errs towards too much: an encoder then fills the link,
   * which corrects it. One that expects too little packs harder, and never finds out.
   */
  estimatedBytesPerSecond(peer: NodeId): number | undefined
  /** Measures the link to a node from now on. The others carry only gossip or requests, which are not worth probes and parallel streams. */
  use(peer: NodeId, purpose?: LinkPurpose): void
  /** Whether the link has carried workloads or a group's log, so that its session is worth keeping. */
  isUsedForWork(peer: NodeId): boolean
  isUsed(peer: NodeId): boolean
  /** Notes that copies may travel to or from a peer, although its link is not measured. */
  expectCopies(peer: NodeId): void
  expectsCopies(peer: NodeId): boolean
  /** Lists the link to a member that is gone as down, if it has no session whose end would do that. */
  lose(peer: NodeId): void
  /** Resolves when the link has been measured as well as its purpose needs, or after `withinMs`. */
  classified(peer: NodeId, withinMs: number): Promise<void>
  /** The status of all links, or only of the one to `peer`. */
  status(peer?: NodeId): readonly LinkStatus[]
  /** Applies the present classes and flags to all sessions. */
  applyModes(): void
  /** Starts to classify the links of connected peers: by their traffic, and by probes while there is none. */
  watchSessions(transport: AmstTransport): void
}

/** What the names of clients begin with, unless they have chosen others. */
export const CLIENT_NAME_PREFIX: string = 'client-'
/** The service of a node that takes batches of requests, and gives each client a session of its own. */
export const CLIENT_SERVICE: string = 'requests/2'
/** The service of a client's session that serves only to reach a hidden node through this one. */
export const RELAY_SERVICE: string = 'relay/1'
/** A node that offers this service gives its clients the statements of its trust store. */
export const TRUST_SERVICE: string = 'trust/1'

/** A link with this rate carries pages about as fast as two nodes can copy them into images, so no baseline is worth keeping. */
export const FASTER_THAN_PACKING_BYTES_PER_SECOND: number = 400e6
/** A near link with this rate gains nothing from the many paced streams of the class `internet`, which cost processor time. */
export const LAN_BYTES_PER_SECOND: number = 50e6
/** A burst may have passed a traffic shaper, so it counts for no more than the payload of a gigabit port. */
const BURST_BYTES_PER_SECOND = 0.94e9 / 8

/** The most that one connection has under way with Linux's default buffers. */
const STREAM_WINDOW_BYTES = 3 << 20

const PROBE_CHANNEL = 'probe'
/** How long a probe should take: long enough to get past slow start on a short path, and short enough to disturb nobody. */
const PROBE_MS = 30
const PROBE_FIRST_BYTES = 1 << 20
const PROBE_MAX_BYTES = 32 << 20
/** A probe of this length proves a fast link, since it is longer than the burst that a traffic shaper lets through. */
const PROBE_CONCLUSIVE_BYTES = 4 << 20

export function createLinks(parts: {
  readonly forced: NetworkMode | undefined
  /** The members of the fleet, of which it never forgets what their links are used for. */
  readonly listed?: ReadonlySet<NodeId>
  /** Whether sessions have to behave as in v1, whatever their links are. */
  readonly isV1: () => boolean
  readonly clock: Clock
  readonly logger: Logger
  readonly onChange: (peer: NodeId) => void
}): Links {
  const { isV1, clock, logger, onChange } = parts
  const chosen = new Map<NodeId, NetworkMode | undefined>()
  const forcedOf = (peer: NodeId): NetworkMode | undefined => (chosen.has(peer) ? chosen.get(peer) : parts.forced)
  const isForced = (peer: NodeId): boolean => forcedOf(peer) !== undefined
  const classifiers = new Map<NodeId, LinkClassifier>()
  const up = new Set<NodeId>()
  const used = new Map<NodeId, LinkPurpose>()
  const copying = new Map<NodeId, true>()
  const applied = new Map<NodeId, NetworkMode>()
  const probing = new Set<NodeId>()
  const estimates = new Map<NodeId, Estimate>()
  const closing = new SharedAbort()
  /** Notified when the class of a link has become certain. */
  const certainty = new Notifier()
  let watched: AmstTransport | undefined
  const classifierOf = (peer: NodeId): LinkClassifier => {
    const classifier = classifiers.get(peer) ?? new LinkClassifier()
    setBounded(classifiers, peer, classifier)
    return classifier
  }
  const isUncertain = (peer: NodeId): boolean => !classifierOf(peer).isDecided || classifierOf(peer).isDoubtful
  const isFar = (peer: NodeId): boolean => (watched?.sessionStats(peer)?.minRttMs ?? 0) >= DATACENTER_RTT_MS
  // A workload waits for these probes, and its encoder needs only a first rate. On a far link a probe would end within TCP's slow start,
  // and the encoder would plan with that rate.
  const needsProbe = (peer: NodeId): boolean =>
    isUncertain(peer) && (used.get(peer) !== 'state' || (estimates.get(peer)?.mayBeFast !== false && !isInMemory(peer) && !isFar(peer)))
  const isInMemory = (peer: NodeId): boolean => watched?.carrier(peer) === 'shared-memory'
  // A slow probe through shared memory shows a busy host, and no slow link.
  const mode = (peer: NodeId): NetworkMode =>
    forcedOf(peer) ?? (isInMemory(peer) ? 'datacenter' : (classifiers.get(peer)?.mode ?? 'hybrid'))
  const transportMode = (peer: NodeId): NetworkMode => {
    if (isV1()) return 'datacenter'
    if (isForced(peer) || mode(peer) !== 'internet') return mode(peer)
    return (estimates.get(peer)?.bytesPerSecond ?? 0) >= LAN_BYTES_PER_SECOND && !isFar(peer) ? 'hybrid' : 'internet'
  }
  const applyMode = (peer: NodeId): void => {
    setBounded(applied, peer, mode(peer))
    watched?.setMode(peer, transportMode(peer))
  }

  const observe = (sample: LinkSample, estimate: Estimate | undefined): void => {
    const { link } = sample
    const before = applied.get(link) ?? mode(link)
    const steered = transportMode(link)
    if (estimate !== undefined) setBounded(estimates, link, estimate)
    classifierOf(link).observe(sample)
    if (!needsProbe(link)) certainty.notify()
    else if (watched !== undefined) void measure(watched, link)
    if (mode(link) !== before || transportMode(link) !== steered) applyMode(link)
    if (mode(link) === before) return
    logger.info({ peer: link, mode: mode(link), before, ...classifierOf(link).averages }, 'the link changed its class')
    onChange(link)
  }

  const probe = async (transport: AmstTransport, peer: NodeId, lengthBytes: number): Promise<number> => {
    const bytes = randomFillSync(new Uint8Array(lengthBytes))
    const startedMs = clock.monotonicMs()
    await transport.sendObject(peer, PROBE_CHANNEL, bytes, { class: 'scavenger', signal: closing.signal })
    const tookMs = clock.monotonicMs() - startedMs
    const stats = transport.sessionStats(peer)
    const rttMs = stats?.rttMs ?? 0
    // The first byte and the receipt cost half a round trip each, which says nothing about the rate.
    const goodput = (lengthBytes * 1000) / Math.max(0.001, tookMs - rttMs)
    // Over loopback a slow probe shows a busy host, so the kernel's rate of the last burst counts. On other paths that rate may be the
    // burst that a traffic shaper lets through.
    const streams = stats?.streams ?? []
    const burst = Math.max(0, ...streams.map((stream) => stream.deliveryRateBytesPerSecond ?? 0))
    const isLocal = streams.some(({ remoteHost }) => isLoopback({ host: remoteHost }))
    const proven = isLocal ? Math.max(goodput, burst) : goodput
    const isFast = lengthBytes >= PROBE_CONCLUSIVE_BYTES && goodput >= DATACENTER_BYTES_PER_SECOND
    const isFull = tookMs - rttMs >= PROBE_MS || lengthBytes >= PROBE_MAX_BYTES
    const sample: LinkSample = {
      link: peer,
      timeMs: clock.monotonicMs(),
      deliveredBytesPerSecond: proven,
      // The shortest round trip is that of the path alone: a probe waits behind its own bytes, and a busy host answers late.
      rttMs: stats?.minRttMs ?? rttMs,
      minRttMs: stats?.minRttMs ?? rttMs,
      lossRatio: stats?.retransmittedRatio ?? 0,
      limitedBy: isFast || isFull ? 'network' : 'sender',
    }
    // Packing would only add to the work of a host whose loopback is slow because it is busy.
    const least = isLocal && proven >= DATACENTER_BYTES_PER_SECOND ? FASTER_THAN_PACKING_BYTES_PER_SECOND : 0
    const bytesPerSecond = Math.max(least, proven, Math.min(burst, BURST_BYTES_PER_SECOND))
    const mayBeFast = sample.limitedBy === 'sender' && Math.max(goodput, burst) >= FASTER_THAN_PACKING_BYTES_PER_SECOND
    observe(sample, isFar(peer) ? undefined : { bytesPerSecond, mayBeFast })
    return tookMs - rttMs
  }

  /** Sends probes until the class of the link is certain, or until there is other traffic, which will tell the class in time. */
  const measure = async (transport: AmstTransport, peer: NodeId, isAwaited = false): Promise<void> => {
    if (isForced(peer) || probing.has(peer)) return
    probing.add(peer)
    try {
      let lengthBytes = PROBE_FIRST_BYTES
      const isFree = (): boolean => (isAwaited && !estimates.has(peer)) || (transport.sessionStats(peer)?.objectsOpen ?? 0) === 0
      while (needsProbe(peer) && up.has(peer) && isFree()) {
        const tookMs = await probe(transport, peer, lengthBytes)
        if (tookMs < PROBE_MS) lengthBytes = Math.min(PROBE_MAX_BYTES, lengthBytes * 4)
      }
      probing.delete(peer)
    } catch (error) {
      // The peer may have left. It is not probed again before it reconnects.
      logger.debug({ peer, error }, 'a probe of a link failed')
    }
  }

  const startMeasuring = (transport: AmstTransport, peer: NodeId): void => {
    applyMode(peer)
    // The source of a workload asks for its probes, and the target would only compete with them.
    if (used.get(peer) !== 'state') void measure(transport, peer)
  }

  const watch = async (transport: AmstTransport): Promise<void> => {
    for await (const change of transport.peers({ signal: closing.signal })) {
      const peer = change.peer.nodeId
      if (change.kind === 'path') continue
      probing.delete(peer)
      // Nothing is wrong with a link whose session was only idle. One that is in use stays listed as up until its peer is gone.
      if (change.kind === 'down' && change.reason === 'idle') {
        if (!used.has(peer)) for (const notes of [up, classifiers, estimates]) notes.delete(peer)
      } else if (change.kind === 'down') {
        up.delete(peer)
        // A client without a certificate has a new name each time, which is never used again.
        if (peer.startsWith(CLIENT_NAME_PREFIX)) classifiers.delete(peer)
      } else {
        up.add(peer)
        if (used.has(peer)) startMeasuring(transport, peer)
      }
      onChange(peer)
    }
  }

  const classified = async (peer: NodeId, withinMs: number): Promise<void> => {
    if (isForced(peer) || isInMemory(peer) || !needsProbe(peer)) return
    // Other traffic may have stopped the last probes early.
    if (watched !== undefined) void measure(watched, peer, !isFar(peer))
    await certainty.until(() => !needsProbe(peer), clock, withinMs)
  }

  return {
    observe: (sample) =>
      observe(sample, sample.limitedBy === 'network' ? { bytesPerSecond: sample.deliveredBytesPerSecond, mayBeFast: false } : undefined),
    estimatedBytesPerSecond: (peer) => estimates.get(peer)?.bytesPerSecond,
    mode,
    isForced,
    setMode(peer, given) {
      chosen.set(peer, given === 'auto' ? undefined : given)
      if (watched !== undefined && used.has(peer) && up.has(peer)) startMeasuring(watched, peer)
      onChange(peer)
    },
    knownMode: (peer) =>
      up.has(peer) || watched?.carrier(peer) !== undefined || (classifiers.get(peer)?.averages.samples ?? 0) > 0 ? mode(peer) : undefined,
    isInMemory,
    isNear: (peer) => !isFar(peer),
    fewStreamsReach(peer, bytesPerSecond) {
      const { minRttMs = 0, streams = [] } = watched?.sessionStats(peer) ?? {}
      const hasBbr = streams.some(({ congestionControl }) => congestionControl === 'bbr')
      return !isFar(peer) || (hasBbr && (bytesPerSecond * minRttMs) / 1000 <= STREAM_WINDOW_BYTES)
    },
    use(peer, purpose = 'work') {
      const former = used.get(peer)
      if (former !== 'work' && (former === undefined || purpose !== 'joining')) setBounded(used, peer, purpose, parts.listed)
      if (former === undefined && watched !== undefined && up.has(peer)) startMeasuring(watched, peer)
    },
    lose(peer) {
      if (watched?.carrier(peer) === undefined && up.delete(peer)) onChange(peer)
    },
    isUsedForWork: (peer) => (used.get(peer) ?? 'joining') !== 'joining',
    isUsed: (peer) => used.has(peer),
    expectCopies(peer) {
      if (copying.has(peer)) return
      setBounded(copying, peer, true, parts.listed)
      // This makes an open session count its streams now.
      watched?.setMode(peer, transportMode(peer))
    },
    expectsCopies: (peer) => copying.has(peer),
    classified,
    applyModes: () => [...used.keys()].forEach(applyMode),
    watchSessions(transport) {
      watched = transport
      const receiver = transport.receiveObject(PROBE_CHANNEL, async (_from, object) => {
        for await (const _ of object.stream) closing.signal.throwIfAborted()
      })
      closing.signal.addEventListener('abort', () => receiver[Symbol.dispose](), { once: true })
      watch(transport).catch((error: unknown) => closing.signal.aborted || logger.error({ error }, 'links are no longer classified'))
    },
    status: (only) =>
      (only === undefined ? [...new Set([...up, ...classifiers.keys()])] : up.has(only) || classifiers.has(only) ? [only] : []).map(
        (peer) => {
          const stats = watched?.sessionStats(peer)
          const { samples, rttMs, bytesPerSecond } = classifierOf(peer).averages
          return {
            peer,
            up: up.has(peer),
            mode: mode(peer),
            forced: isForced(peer),
            samples,
            ...withoutUndefined({ rttMs, bytesPerSecond, security: stats?.security, streams: stats?.streams.length }),
            ...withoutUndefined({ carrier: stats?.carrier, carrierProblems: stats?.carrierProblems, keyExchange: stats?.keyExchange }),
          }
        },
      ),
    [Symbol.dispose]: () => closing.abort(new Error('the node is closing')),
  }
}
