import type { NodeId } from '@dwcp/interface'
import type { SwimContext } from './context.js'
import type { MemberTable } from './member-table.js'
import type { Claim } from './messages.js'
import { BUSY_INTERVALS, SMALL_FLEET } from './tuning.js'

interface Probe {
  readonly target: Claim
  readonly sequence: number
  readonly startedMs: number
  /** How long the direct ping may take. The indirect ones travel twice as far, and get twice as long. */
  readonly timeoutMs: number
  /** The members that were asked to ping the target. Absent until the direct ping is overdue. */
  relays?: readonly NodeId[]
  hasHeardRelay?: boolean
}

const RELAYS = 3
/** How many pings are remembered, so that late answers still tell the round trip. */
const PINGS_MAX = 256
const SLOWNESS_MAX = 4
/** How many peers besides the neighbours get rumours, and for how many intervals after their last ping or ack. */
const GUESTS = { most: 32, intervals: 5 }
/** A relay may answer for a dead member. After this many relayed answers the member has to show a new claim of its own. */
const RELAYED_ACKS_MAX = 4

/** Probes the neighbours, directly and through others. */
export class Probes {
  readonly #context: SwimContext
  readonly #table: MemberTable
  readonly #digest: () => number
  readonly #open = new Map<NodeId, Probe>()
  readonly #pings = new Map<number, { readonly to: NodeId; readonly atMs: number; readonly onAck: (() => void) | undefined }>()
  readonly #roundTripsMs = new Map<NodeId, number>()
  readonly #heardAtMs = new Map<NodeId, number>()
  /** How many probes of a neighbour in a row only relays have answered. */
  readonly #relayedAcks = new Map<NodeId, number>()
  /** The members that have not answered directly since a ping was overdue. */
  readonly #silent = new Set<NodeId>()
  #busyUntilMs = 0
  /** Lifeguard's local health multiplier. It stretches timeouts while there are signs that the fault is with this member. */
  #slowness = 1
  #sequence = 0
  #turn = 0

  constructor(context: SwimContext, table: MemberTable, digest: () => number) {
    this.#context = context
    this.#table = table
    this.#digest = digest
  }

  /** The median round trip to the neighbours. A single one cannot raise it by answering late. */
  get roundTripMs(): number {
    const measured = this.#table.neighbours().flatMap((id) => this.#roundTripsMs.get(id) ?? [])
    return measured.toSorted((left, right) => left - right)[measured.length >> 1] ?? 0
  }

  /**
   * The members with which there is a session: neighbours that have been heard, and others that were heard lately. Only they get rumours.
   * Neighbours change quickly while a fleet forms, and a session with each passing one would cost more than all gossip.
   */
  audience(): NodeId[] {
    return [...this.#heardAtMs.keys()].filter((id) => this.#table.isLive(id))
  }

  get isWaiting(): boolean {
    return this.#open.size > 0
  }

  /** Whether a probe has lately been answered after its time. Busy hosts do that, while a broken network loses the probe. */
  get areAnswersLate(): boolean {
    return this.#context.nowMs < this.#busyUntilMs
  }

  hasHeard(id: NodeId): boolean {
    return this.#heardAtMs.has(id)
  }

  heard(id: NodeId): void {
    if (this.#heardAtMs.size < GUESTS.most || this.#table.neighbours().includes(id)) this.#heardAtMs.set(id, this.#context.nowMs)
  }

  doubtSelf(): void {
    this.#slowness = Math.min(SLOWNESS_MAX, this.#slowness + 1)
  }

  /** Probes the next neighbour. The successor has every second turn, so that no member goes unprobed for more than two intervals. */
  probeNext(): void {
    const neighbours = this.#table.neighbours()
    for (const notes of [this.#roundTripsMs, this.#relayedAcks])
      for (const id of notes.keys()) if (!neighbours.includes(id)) notes.delete(id)
    for (const id of this.#silent) if (!this.#table.isLive(id)) this.#silent.delete(id)
    const oldestMs = this.#context.nowMs - GUESTS.intervals * this.#context.tuning.probeIntervalMs
    for (const [id, atMs] of this.#heardAtMs) if (atMs < oldestMs && !neighbours.includes(id)) this.#heardAtMs.delete(id)
    const [successor, ...others] = neighbours
    this.#turn += 1
    const target = (this.#turn % 2 === 0 ? others[(this.#turn / 2) % others.length] : undefined) ?? successor
    if (target !== undefined) this.probe(target)
  }

  /** Probes a member now, if it is a neighbour. */
  probe(id: NodeId): void {
    const target = this.#table.get(id)?.claim
    if (!target || this.#open.has(id) || !this.#table.neighbours().includes(id)) return
    const { nowMs, tuning } = this.#context
    const roundTripMs = this.#roundTripsMs.get(id)
    // The first ping may have to wait for a session, which takes about five round trips.
    const timeoutMs = roundTripMs === undefined ? tuning.probeIntervalMs : tuning.probeIntervalMs / 5 + 1.5 * roundTripMs
    const sequence = this.ping(id, false, () => {
      if (probe.relays) this.#busyUntilMs = this.#context.nowMs + BUSY_INTERVALS * tuning.probeIntervalMs
    })
    const probe: Probe = { target, sequence, startedMs: nowMs, timeoutMs: timeoutMs * this.#slowness }
    this.#open.set(id, probe)
  }

  ping(to: NodeId, isReliable: boolean, onAck?: () => void): number {
    const sequence = (this.#sequence + 1) & 0xffff
    this.#sequence = sequence
    this.#pings.delete((sequence - PINGS_MAX) & 0xffff)
    this.#pings.set(sequence, { to, atMs: this.#context.nowMs, onAck })
    this.#context.send(to, { kind: 'ping', sequence, digest: this.#digest(), isReliable })
    return sequence
  }

  acknowledged(from: NodeId, sequence: number): void {
    // Any answer shows that the member lives, even if requests of others have pushed its ping out of memory.
    if (this.#open.delete(from)) this.#slowness = Math.max(1, this.#slowness - 1)
    this.#relayedAcks.delete(from)
    this.#silent.delete(from)
    const ping = this.#pings.get(sequence)
    if (ping?.to !== from) return
    this.#pings.delete(sequence)
    const sampleMs = Math.min(this.#context.nowMs - ping.atMs, 2 * this.#context.tuning.probeIntervalMs)
    this.#roundTripsMs.set(from, sampleMs)
    ping.onAck?.()
  }

  /** Pings a member for a peer. The receipt does the work of Lifeguard's nack: it shows the peer that its own link works. */
  relay(from: NodeId, sequence: number, target: NodeId): void {
    const { send } = this.#context
    send(from, { kind: 'relaying', sequence })
    if (this.#table.isLive(from) && this.#table.isLive(target))
      this.ping(target, false, () => send(from, { kind: 'relayed-ack', sequence }))
  }

  /** @returns the claim of the probed member if only relays have answered for it for too long. */
  relayAnswered(from: NodeId, sequence: number, isAck: boolean): Claim | undefined {
    const probe = [...this.#open.values()].find((open) => open.sequence === sequence)
    if (!probe?.relays?.includes(from)) return undefined
    probe.hasHeardRelay = true
    if (!isAck) return undefined
    const { id } = probe.target
    const count = (this.#relayedAcks.get(id) ?? 0) + 1
    this.#open.delete(id)
    this.#relayedAcks.set(id, count)
    return count % RELAYED_ACKS_MAX === 0 ? probe.target : undefined
  }

  /** @returns the claims of the members whose probes have failed. */
  tick(): Claim[] {
    const failed: Claim[] = []
    for (const [id, probe] of this.#open) {
      const waitedMs = this.#context.nowMs - probe.startedMs
      if (!this.#table.isLive(id)) this.#open.delete(id)
      else if (!probe.relays && waitedMs >= probe.timeoutMs) this.#askRelays(probe)
      else if (probe.relays && waitedMs >= 3 * probe.timeoutMs) {
        this.#open.delete(id)
        if (probe.relays.length > 0 && !probe.hasHeardRelay) this.doubtSelf()
        failed.push(probe.target)
      }
    }
    return failed
  }

  #askRelays(probe: Probe): void {
    const { random, send } = this.#context
    const target = probe.target.id
    const relays = this.audience().filter((id) => id !== target)
    const count = this.#relaysFor(target)
    this.#silent.add(target)
    while (relays.length > count) relays.splice(Math.floor(random() * relays.length), 1)
    probe.relays = relays
    for (const relay of relays) send(relay, { kind: 'ping-request', sequence: probe.sequence, target })
    // The path may have stopped carrying datagrams only.
    this.ping(target, true)
    // A second datagram makes up for the relays where the first one was lost.
    if (count < RELAYS) this.ping(target, false)
  }

  /**
   * In a large fleet each relay has to open a session with the target. That helps only if a link is broken. If the hosts are busy, it makes
   * more answers late.
   */
  #relaysFor(target: NodeId): number {
    if (this.#table.liveCount <= SMALL_FLEET || this.#silent.has(target)) return RELAYS
    return this.areAnswersLate ? 0 : 1
  }
}
