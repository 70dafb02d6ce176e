import type { MemberId } from '../raft/quorum.js'
import { keyOf, reachedBy } from './data/configuration.js'
import type { Status } from './data/message.js'
import type { Replica } from './replica.js'

interface Peer {
  readonly status: Status
  readonly heardMs: number
  readonly roundTripMs: number
}

/** A measured round trip counts at once, and is forgotten by this factor with each status. */
const ROUND_TRIP_DECAY = 0.9
const ROUND_TRIP_MAX_MS = 10_000
/** The log's clock is set only if it is further than this from the others', so that delays do not make it drift. */
const CLOCK_SLACK_MS = 500

/** What the other members last said of themselves. Each figure that is drawn from it is one that liars cannot choose. */
export class Peers {
  readonly #replica: Replica
  readonly #peers = new Map<MemberId, Peer>()
  readonly #down = new Set<MemberId>()
  /** The log's clock. It runs with this member's monotonic clock, and follows the median of all members. */
  timeMs: number
  /** A round trip that an honest member needs at least. */
  roundTripMs = 0

  constructor(replica: Replica, timeMs: number) {
    this.#replica = replica
    this.timeMs = timeMs
  }

  /** How long an answer may take before a message is sent again. */
  get resendMs(): number {
    return this.#replica.options.heartbeatMs + 2 * this.roundTripMs
  }

  /** @returns the status that this member sent before. */
  hear(from: MemberId, status: Status): Status | undefined {
    const { faults, nowMs } = this.#replica
    const former = this.#peers.get(from)
    const measuredMs = status.echoMs > 0 && nowMs - status.echoMs < ROUND_TRIP_MAX_MS ? nowMs - status.echoMs : 0
    this.#peers.set(from, { status, heardMs: nowMs, roundTripMs: Math.max(measuredMs, (former?.roundTripMs ?? 0) * ROUND_TRIP_DECAY) })
    this.#down.delete(from)
    this.roundTripMs =
      reachedBy(
        faults + 1,
        [...this.#peers.values()].map((peer) => peer.roundTripMs),
      ) ?? 0
    return former?.status
  }

  linkDown(member: MemberId): void {
    this.#down.add(member)
  }

  isSilent(member: MemberId): boolean {
    const { nowMs, options } = this.#replica
    return this.#down.has(member) || nowMs - (this.#peers.get(member)?.heardMs ?? 0) > options.electionTimeoutMs + this.roundTripMs
  }

  /** Whether the member has said that it lacks the key of the configuration. */
  lacksKey(member: MemberId): boolean {
    const status = this.#peers.get(member)?.status
    return status !== undefined && status.key !== keyOf(this.#replica.configuration, member)
  }

  /** The latest status of each member that is not silent. */
  current(): ReadonlyMap<MemberId, Status> {
    return new Map([...this.#peers].flatMap(([member, { status }]) => (this.isSilent(member) ? [] : [[member, status]])))
  }

  /** The highest value that an honest member has reported. */
  honest(valueOf: (status: Status) => number): number {
    return reachedBy(this.#replica.faults + 1, [...this.current().values()].map(valueOf)) ?? 0
  }

  echoFor(member: MemberId): number {
    const peer = this.#peers.get(member)
    return peer ? Math.min(Number.MAX_SAFE_INTEGER, Math.round(peer.status.sentMs + this.#replica.nowMs - peer.heardMs)) : 0
  }

  /** The delay of a status is not added. One stalled member and a liar could make it seem long, and so drive all clocks ahead. */
  adjustClock(): void {
    const { faults, nowMs } = this.#replica
    const heard = [...this.#peers].filter(([member, { status }]) => status.isBegun && !this.isSilent(member))
    const times = [this.timeMs, ...heard.map(([, { heardMs, status }]) => status.timeMs + nowMs - heardMs)]
    const median = times.length > 2 * faults ? reachedBy(Math.ceil(times.length / 2), times) : undefined
    if (median !== undefined && Math.abs(median - this.timeMs) > CLOCK_SLACK_MS) this.timeMs = median
  }
}
