import { Host } from './host.js'
import type { Simulation } from './simulation.js'

/** What is wrong with the way from some hosts to others. The way back is another. */
export interface Impairment {
  readonly from: readonly Host[]
  readonly to: readonly Host[]
  /** The share of packets that are lost. With 1 the way is cut. */
  readonly lossRatio?: number
  readonly delayMs?: number
  readonly bytesPerSecond?: number
}

/** A healthy link has 1 Gbit/s, and a packet takes 0.1 to 0.4 ms, or now and then up to 5 ms more. */
const LINK = { bytesPerSecond: 125_000_000, leastMs: 0.1, jitterMs: 0.3, lateRatio: 0.01, lateMs: 5 }
const LOOPBACK_MS = 0.02

/** The hosts, and the links between them. */
export class Network {
  readonly simulation: Simulation
  readonly #hosts = new Map<string, Host>()
  readonly #impairments = new Set<Impairment & { readonly sources: ReadonlySet<Host>; readonly targets: ReadonlySet<Host> }>()
  /** When the last packet has left, for each host and each of its slow links. */
  readonly #sentAtMs = new Map<Host | string, number>()
  #addresses = 0

  constructor(simulation: Simulation) {
    this.simulation = simulation
  }

  get hosts(): readonly Host[] {
    return [...this.#hosts.values()]
  }

  addHost(name: string): Host {
    const host = new Host(this.simulation, name, this.#nextAddress())
    this.#hosts.set(host.address, host)
    return host
  }

  /** Gives a host a new address. Nothing answers at its former one. */
  readdress(host: Host): void {
    this.#hosts.delete(host.address)
    host.address = this.#nextAddress()
    this.#hosts.set(host.address, host)
  }

  /** Finds a host by its address or its name, as `from` sees them. */
  find(from: Host, where: string): Host | undefined {
    if (where === 'localhost' || where.startsWith('127.')) return from
    return this.#hosts.get(where) ?? this.hosts.find(({ name }) => name === where)
  }

  /** @returns the function that ends it. */
  impair(impairment: Impairment): () => void {
    const entry = { ...impairment, sources: new Set(impairment.from), targets: new Set(impairment.to) }
    this.#impairments.add(entry)
    return () => void this.#impairments.delete(entry)
  }

  /** Draws whether a packet arrives now. */
  passes(from: Host, to: Host): boolean {
    if (from === to) return true
    for (const { lossRatio = 0, sources, targets } of this.#impairments)
      if (sources.has(from) && targets.has(to) && from.random.chance(lossRatio)) return false
    return from.isOn && to.isOn
  }

  /** Draws how long a packet takes that leaves after `afterMs`, and behind those that were sent before it. */
  transitMs(from: Host, to: Host, lengthBytes: number, afterMs = 0): number {
    if (from === to) return afterMs + LOOPBACK_MS
    to.counts.packets += Math.sign(lengthBytes)
    to.counts.bytes += lengthBytes
    const { random } = from
    let delayMs = LINK.leastMs + random.unit() * LINK.jitterMs + (random.chance(LINK.lateRatio) ? random.unit() * LINK.lateMs : 0)
    let rate = LINK.bytesPerSecond
    for (const { bytesPerSecond = rate, delayMs: addedMs = 0, sources, targets } of this.#impairments) {
      if (!sources.has(from) || !targets.has(to)) continue
      delayMs += addedMs
      rate = Math.min(rate, bytesPerSecond)
    }
    const { nowMs } = this.simulation
    const queue = rate < LINK.bytesPerSecond ? `${from.name} ${to.name}` : from
    const sentAtMs = Math.max(nowMs, this.#sentAtMs.get(queue) ?? 0) + (1000 * lengthBytes) / rate
    this.#sentAtMs.set(queue, sentAtMs)
    return Math.max(afterMs, sentAtMs - nowMs) + delayMs
  }

  #nextAddress(): string {
    const number = this.#addresses++
    return `10.0.${Math.floor(number / 250)}.${(number % 250) + 1}`
  }
}
