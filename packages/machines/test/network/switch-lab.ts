// The switches of several nodes on a clock that the test turns. In the place of each QEMU, the test holds the other end of the cable.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { GuestNetworkSite, Logger, MessageTransport, PlacedGuest, Principal } from '@dwcp/interface'
import { ManualClock, settled } from '@dwcp/sim'
import { onTestFinished } from 'vitest'
import { Cable } from '../../src/network/cable.ts'
import { FleetSwitch } from '../../src/network/fleet-switch.ts'
import { LocalGuest } from '../../src/network/local-guest.ts'
import { splitFrames } from '../../src/network/packets.ts'

type Receiver = Parameters<MessageTransport['receive']>[1]

export interface PluggedGuest {
  readonly cable: Cable
  readonly calls: LocalGuest['calls']
  /** Sends frames, and resolves to all that the guest has got since the last call, after 100 ms. */
  exchange(...frames: Buffer[]): Promise<Buffer[]>
  send(frames: readonly Buffer[]): void
}

export class SwitchLab {
  readonly clock: ManualClock = new ManualClock()
  readonly switches: Map<string, FleetSwitch> = new Map()
  /** The nodes whose frames no other accepts. */
  readonly untrusted: Set<string> = new Set()
  destination: string | undefined
  carriedBytes = 0
  readonly #guests = new Map<string, Map<string, LocalGuest>>()
  readonly #placed = new Map<string, PlacedGuest>()
  readonly #receivers = new Map<string, Receiver>()
  readonly #busyUntilMs = new Map<string, number>()

  /** Each direction between two nodes is one ordered stream. */
  constructor(nodes: readonly string[], { bytesPerMs = 1e6, oneWayMs = 1 }: { bytesPerMs?: number; oneWayMs?: number } = {}) {
    const { clock } = this
    for (const self of nodes) {
      const send = (to: string, _: string, payload: Uint8Array): boolean => {
        const sentInMs = this.queueMs(self, to) + payload.length / bytesPerMs
        this.#busyUntilMs.set(`${self} ${to}`, clock.nowMs() + sentInMs)
        clock.after(sentInMs + oneWayMs, () => {
          this.carriedBytes += payload.length
          this.#receivers.get(to)?.({ nodeId: self } as Principal, payload, 0)
        })
        return true
      }
      const receive = (_: string, on: Receiver) => (this.#receivers.set(self, on), { [Symbol.dispose]: () => this.#receivers.delete(self) })
      const site: GuestNetworkSite = {
        clock,
        transport: { self, send, receive } as unknown as MessageTransport,
        logger: { warn: () => undefined } as unknown as Logger,
        guests: () => [...this.#placed.values()].filter(({ node }) => node !== self),
        nodes: () => nodes.filter((node) => node !== self),
        epochOf: (id) => this.#placed.get(id)?.epoch ?? 1,
        destinationOf: () => this.destination,
        admits: ({ nodeId }) => !this.untrusted.has(nodeId),
      }
      const guests = new Map<string, LocalGuest>()
      this.#guests.set(self, guests)
      this.switches.set(self, new FleetSwitch(site, guests, async () => ['0:80']))
    }
    onTestFinished(() => {
      for (const each of this.switches.values()) each[Symbol.dispose]()
    })
  }

  /** How long a message that is sent now waits behind others. */
  queueMs(from: string, to: string): number {
    return Math.max(0, (this.#busyUntilMs.get(`${from} ${to}`) ?? 0) - this.clock.nowMs())
  }

  portOn(node: string): number {
    return this.switches.get(node)?.doors()[0]?.ports[0]?.port ?? 0
  }

  /** Connects a guest that does not run yet. */
  plug(node: string, id: string, allow: readonly string[] = []): PluggedGuest {
    const fleet = this.switches.get(node)
    const guests = this.#guests.get(node)
    const got: Buffer[] = []
    const socket = new Duplex({ read: () => undefined, write: (bytes, _, done) => done(void got.push(...splitFrames(bytes).frames)) })
    const cable: Cable = new Cable({
      connect: async () => socket as Socket,
      onFrames: (frames) => fleet?.fromGuest(guest, frames),
      onPass: (run) => fleet?.pass(guest, run),
      onState() {
        if (!cable.isPlugged) guests?.delete(id)
        fleet?.follow(guest)
      },
    })
    const guest: LocalGuest = new LocalGuest({ id, cable, pid: 1, allow, ports: { run: 'run', definition: id, ports: ['0:80'] } })
    guests?.set(id, guest)
    const send = (frames: readonly Buffer[]): void => void socket.push(Buffer.concat(frames))
    const exchange = async (...frames: Buffer[]): Promise<Buffer[]> => {
      send(frames)
      await settled()
      await this.clock.advance(100)
      return got.splice(0)
    }
    return { cable, calls: guest.calls, send, exchange }
  }

  /** Tells the fleet that a machine is off. */
  forget(id: string): void {
    this.#placed.delete(id)
    for (const each of this.switches.values()) each.refresh()
  }

  /** Lets a guest run, and tells the fleet. */
  async run(node: string, id: string, guest: PluggedGuest = this.plug(node, id)): Promise<PluggedGuest> {
    const epoch = (this.#placed.get(id)?.epoch ?? 0) + 1
    this.#placed.set(id, { id, node, epoch, isGone: false, run: 'run', definition: id, ports: [] })
    await guest.cable.open()
    for (const each of this.switches.values()) each.refresh()
    return guest
  }
}
