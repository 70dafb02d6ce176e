import { createPublicKey, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type AmstTransport, createTransport } from '@dwcp/amst'
import { Replica } from '@dwcp/ass'
import { type Address, silentLogger } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import { type Admitted, type Authority, CLUSTER, certify, keyOf } from './population.js'
import { StandInLearner } from './stand-in-learner.js'
import * as wire from './wire.js'

/** What the stand-ins of one process share. */
export interface Rack {
  readonly authority: Authority
  /** The release that the real nodes announce. */
  readonly version: string
  /** The real nodes that run. */
  realNodes(): ReadonlyMap<string, Address>
  /** Takes the rumours that a real node has told a stand-in. */
  hear(rumours: readonly wire.Rumour[]): void
  /** Takes a message about the shared state. */
  synchronize(through: AmstTransport, from: string, bytes: Uint8Array): void
}

export const WORKLOADS_EACH = 2
const RUMOUR_DOMAIN = 'dwcp.swim.rumour.1'
const CAPACITY = { cpuMilli: 16_000, memoryBytes: 2 ** 36 }
const DEMAND = { cpuMilli: 100, memoryBytes: 2 ** 26 }
const ZONES = 10

/** Stand-ins wake one at a time. A hundred at once would keep the others from answering, and the leader would call ever more. */
let lastWaking: Promise<unknown> = Promise.resolve()

export const gossip = (through: AmstTransport, to: string, message: wire.SwimMessage): boolean =>
  through.send(to, wire.MEMBERSHIP_CHANNEL, wire.encodeGossip(CLUSTER, message), { class: 'consensus', datagram: wire.isDatagram(message) })

/**
 * A member that speaks the real protocol over TLS and signs with a key of its own. It answers probes, acknowledges the log, and keeps
 * nothing of what it is told. Until somebody dials it, it is only a listening socket.
 */
export class StandIn {
  readonly id: string
  readonly learner: StandInLearner
  incarnation: number = Date.now()
  /** Whether it speaks for others. It then keeps its sessions, as a neighbour does. */
  isRelay = false
  readonly #rack: Rack
  readonly #key: KeyObject
  readonly #address: Address
  readonly #door: Server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => void this.#letIn(socket))
  readonly #replica: Replica
  #transport: Promise<AmstTransport> | undefined
  #claim: Promise<wire.Rumour> | undefined

  constructor(rack: Rack, { id, key }: Admitted, address: Address) {
    this.id = id
    this.learner = new StandInLearner(id, () => [...rack.realNodes().keys()])
    this.#rack = rack
    this.#key = keyOf(key)
    this.#address = address
    this.#replica = new Replica({ node: id, fleet: CLUSTER, now: Date.now, needsEndorsement: true })
  }

  get freeCpuMilli(): number {
    return CAPACITY.cpuMilli - (this.incarnation % 1000)
  }

  async listen(): Promise<void> {
    await once(this.#door.listen(this.#address), 'listening')
  }

  wake(): Promise<AmstTransport> {
    if (!this.#transport) lastWaking = this.#transport = lastWaking.then(() => nextTurn()).then(() => this.#open())
    return this.#transport
  }

  /** What it says of itself to membership. */
  claim(): Promise<wire.Rumour> {
    return this.#claim ?? this.changeClaim()
  }

  /** Makes a newer claim, with other free room. */
  changeClaim(): Promise<wire.Rumour> {
    const { host, port } = this.#address
    const incarnation = ++this.incarnation
    const metadata = encode({
      capacity: CAPACITY,
      free: { ...CAPACITY, cpuMilli: this.freeCpuMilli },
      labels: { zone: `zone-${port % ZONES}` },
      kinds: ['wasm'],
      isDraining: false,
      isInGroup: true,
      hasJoined: true,
      relays: true,
      level: wire.FEATURE_LEVEL,
      version: this.#rack.version,
    })
    const profile = { address: `${host}:${port}`, region: '', metadata, signature: wire.NO_BYTES }
    return (this.#claim = this.#sign({ kind: 'claim', id: this.id, incarnation, instance: 1, hasLeft: false, ...profile }))
  }

  /** Says that its own probe of a member has failed. */
  accuse({ id, incarnation }: Pick<StandIn, 'id' | 'incarnation'>): Promise<wire.Rumour> {
    return this.#sign({ kind: 'accusation', id, incarnation, accuser: this.id, isWitness: true, signature: wire.NO_BYTES })
  }

  /** Signs a batch with the records of its first `count` workloads. */
  async publish(count: number, status: 'sleeping' | 'running'): Promise<readonly wire.Parcel[]> {
    const replica = this.#replica
    const unendorsed = replica.unendorsed()
    if (unendorsed !== undefined) replica.endorse(await wire.signFor(wire.ENDORSEMENT_DOMAIN, unendorsed, this.#key))
    const durable = { condition: 'running', keepers: [this.id], wanted: 1, program: `sha-256:${'a'.repeat(64)}` }
    for (let at = 0; at < count; at++) {
      const workload = { id: `${this.id}-${at}`, status, epoch: 1, demand: DEMAND, durable }
      replica.set({ ...wire.spaceOf('system', 'fleet'), owner: this.id }, `workloads/${workload.id}`, { workload })
    }
    return replica
      .seal()
      .map(({ author, bytes }) => ({ introduction: (unendorsed && replica.introduction(author)) ?? wire.NO_BYTES, bytes }))
  }

  async #sign(rumour: wire.Rumour): Promise<wire.Rumour> {
    return { ...rumour, signature: await wire.signFor(RUMOUR_DOMAIN, wire.signedBytes(CLUSTER, rumour), this.#key) }
  }

  /** The transport takes over the port, and gets the connections that have come before it through this process. */
  async #letIn(socket: Socket): Promise<void> {
    // A caller may give up at any time.
    socket.on('error', () => undefined)
    await this.wake()
    pipeline(socket, connect({ ...this.#address, noDelay: true }), socket, () => undefined)
  }

  async #open(): Promise<AmstTransport> {
    const rack = this.#rack
    const cert = await certify(rack.authority, this.id, createPublicKey(this.#key))
    this.#door.close()
    const transport = await createTransport({
      self: this.id,
      directory: { lookup: (peer) => [rack.realNodes().get(peer) ?? []].flat(), async *changes() {} },
      listen: this.#address,
      tls: { key: wire.keyPem(this.#key), cert, ca: rack.authority.certificate },
      domainOf: () => 'trusted',
      streams: () => 1,
      carriers: () => [],
      // What a receiver throws would otherwise go unseen.
      logger: { ...silentLogger, error: console.error },
      limits: { restMs: 50_000 },
      // A node could not close a session without the consent of this end.
      idle: { afterMs: 30_000, mayClose: () => !this.isRelay },
    })
    void this.#greet(transport)
    // Without this answer, the node would take itself for hidden.
    transport.receive('dial-back', ({ nodeId }, [kind]) => kind === 0 && transport.send(nodeId, 'dial-back', Uint8Array.of(1)))
    transport.receive(wire.SYNC_CHANNEL, ({ nodeId }, bytes) => rack.synchronize(transport, nodeId, bytes))
    transport.receive(wire.MEMBERSHIP_CHANNEL, ({ nodeId }, bytes) => {
      const { message } = wire.decodeGossip(bytes)
      if (message.kind === 'rumours') rack.hear(message.rumours)
      if (message.kind !== 'ping') return
      // The node's own digest tells it that both know the same members. In a real fleet it gets as many probes as it sends.
      gossip(transport, nodeId, { ...message, kind: 'ack' })
      if (!message.isReliable) gossip(transport, nodeId, message)
    })
    this.learner.follow(transport)
    return transport
  }

  async #greet(transport: AmstTransport): Promise<void> {
    for await (const { kind, peer } of transport.peers()) {
      if (kind !== 'up') continue
      transport.send(peer.nodeId, 'fleet', Buffer.from(CLUSTER))
      transport.send(peer.nodeId, 'address', Buffer.from(`${this.#address.host}:${this.#address.port}`))
    }
  }
}
