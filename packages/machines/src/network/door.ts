import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import { codeOf, messageOf, SerialQueue, unlessAborted, writeAddress } from '@dwcp/base'
import type { Clock, DoorStatus, WorkloadId } from '@dwcp/interface'
import { GATEWAY, type PublishedPort, parsePort } from './addresses.js'
import { InnerSocket } from './inner-socket.js'
import { ACK, type Flow, keyOf, NO_DATA, RST, resetFrames, type Segment, SYN, tcpFrame } from './packets.js'
import { type ConnectionParts, TcpConnection } from './tcp-connection.js'

export interface DoorParts {
  readonly workload: WorkloadId
  /** The address from which the guest sees this node's clients come. */
  readonly address: number
  readonly clock: Clock
  /** Sends frames to the guest, wherever it runs. */
  readonly send: (frames: readonly Buffer[]) => void
  readonly onProblem: (problem: string) => void
  /** The doors of the other machines on this node, each with the words that name its machine. */
  readonly others: () => readonly (readonly [name: string, door: Door])[]
}

interface Listener extends PublishedPort {
  server?: Server | undefined
  problem?: string | undefined
  isContested?: boolean
  isInUse?: boolean
  /** The port that it has, or had last. One that the system has chosen is tried first when it listens again. */
  boundPort: number
}

/** The most connections of one guest through one node, of clients and of its own. Each may hold 3 MiB. */
const MAX_CONNECTIONS = { in: 4096, out: 512 }
const FIRST_PORT = 1024
const PORTS = 65536 - FIRST_PORT
/** How fast first sequence numbers grow. Half of their circle takes nine minutes, which is longer than any guest's TIME-WAIT. */
const SYN_STEPS_PER_MS = 4096

/** The ports and the connections that this node has for one guest. */
export class Door {
  readonly #parts: DoorParts
  readonly #connections = new Map<string, TcpConnection>()
  readonly #probes = new Map<string, (segment: Segment) => void>()
  readonly #counts = { in: 0, out: 0 }
  readonly #turns = new SerialQueue()
  readonly #firstSyn = randomInt(2 ** 32)
  #listeners = new Map<string, Listener>()
  #isListening = false
  #nextPort = randomInt(PORTS)

  constructor(parts: DoorParts) {
    this.#parts = parts
  }

  /** Whether one of its ports is closed because another process or machine has it. */
  get hasPortInUse(): boolean {
    return this.#wanted.some(({ isInUse, problem }) => problem !== undefined && isInUse)
  }

  get status(): DoorStatus {
    const ports = this.#wanted.flatMap(({ boundPort, guestPort, host, isContested, problem, server }) =>
      server || problem ? [{ host, port: boundPort, guestPort, ...(problem && { problem, ...(isContested && { isContested }) }) }] : [],
    )
    return { workload: this.#parts.workload, ports, connections: this.#connections.size }
  }

  /** The flows whose address does not lead to this node: those that the guest has opened through it, and the node's own. */
  get exits(): readonly string[] {
    return [...this.#connections.keys()].filter((key) => !key.startsWith(`${this.#parts.address} `))
  }

  get #wanted(): readonly Listener[] {
    return this.#isListening ? [...this.#listeners.values()] : []
  }

  /** Listens on these entries of "ports", by default on the same as before. It never rejects; the status has the problems. */
  listen(ports?: readonly string[]): Promise<void> {
    this.#isListening = true
    return this.#turns.run(async () => {
      const former = this.#listeners
      const entries = (ports ?? [...former.keys()]).flatMap((text): [string, Listener][] => {
        const port = parsePort(text)
        return port === undefined ? [] : [[text, former.get(text) ?? { ...port, boundPort: port.port }]]
      })
      this.#listeners = new Map(entries)
      for (const [text, { server }] of former) if (!this.#listeners.has(text)) server?.close()
      for (const listener of this.#listeners.values()) if (this.#isListening && listener.server === undefined) await this.#bind(listener)
    })
  }

  /** Accepts no more clients. The connections stay. */
  stopListening(): void {
    this.#isListening = false
    for (const listener of this.#listeners.values()) {
      listener.server?.close()
      listener.server = undefined
    }
  }

  /** @returns false if the segment belongs to no connection here */
  receive(flow: Flow, segment: Segment): boolean {
    const connection = this.#connections.get(keyOf(flow))
    connection?.receive(segment)
    const probe = this.#probes.size === 0 ? undefined : this.#probes.get(keyOf(flow))
    probe?.(segment)
    return (connection ?? probe) !== undefined
  }

  /** Says whether the guest accepts connections on a port. It resets the handshake, so the guest's server sees no client. */
  async probe(guestPort: number, signal: AbortSignal): Promise<boolean> {
    const { send } = this.#parts
    const flow = this.#freeFlow(guestPort)
    const seq = this.#nextSyn()
    const answer = Promise.withResolvers<Segment>()
    this.#probes.set(
      keyOf(flow),
      (segment) => segment.flags & (SYN | RST) && segment.flags & ACK && segment.ack === (seq + 1) >>> 0 && answer.resolve(segment),
    )
    try {
      send([tcpFrame(flow, { seq, ack: 0, flags: SYN, window: 1024, data: NO_DATA })])
      const segment = await unlessAborted(signal, answer.promise)
      if (segment.flags & RST) return false
      send(resetFrames(flow, segment))
      return true
    } finally {
      this.#probes.delete(keyOf(flow))
    }
  }

  /** Opens a connection of the node itself. It comes from the gateway's address, which no client and no other machine has. */
  connect(guestPort: number): InnerSocket {
    const [own, guests] = InnerSocket.pair()
    this.#join(guests, this.#freeFlow(guestPort, GATEWAY))
    return own
  }

  /** Opens the connection that a guest asks for. @returns false if it is refused */
  call(flow: Flow, syn: Segment, dial: () => Socket | undefined): boolean {
    const socket = this.#counts.out < MAX_CONNECTIONS.out ? dial() : undefined
    if (socket !== undefined) this.#join(socket, flow, syn)
    return socket !== undefined
  }

  tick(nowMs: number): void {
    for (const connection of this.#connections.values()) connection.tick(nowMs)
  }

  poke(): void {
    for (const connection of this.#connections.values()) connection.poke()
  }

  close(): void {
    this.stopListening()
    for (const connection of this.#connections.values()) connection.reset()
  }

  async #bind(listener: Listener): Promise<void> {
    const { boundPort, guestPort, host, port } = listener
    const server = createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 })
    server.on('connection', (socket) => this.#accept(socket, guestPort))
    try {
      await once(server.listen({ host, port: boundPort }), 'listening')
    } catch (error) {
      listener.boundPort = port
      if (boundPort !== port) return this.#bind(listener)
      const rival = codeOf(error) === 'EADDRINUSE' ? this.#rivalFor(listener) : undefined
      const problem = `${writeAddress({ host, port })} ${rival ?? WHY_NOT[codeOf(error) ?? ''] ?? `cannot be used: ${messageOf(error)}`}`
      listener.isContested = rival !== undefined
      listener.isInUse = codeOf(error) === 'EADDRINUSE'
      if (problem !== listener.problem) this.#parts.onProblem(problem)
      listener.problem = problem
      return
    }
    // A client that cannot be accepted, as for lack of descriptors, sees that itself.
    server.on('error', () => undefined)
    const bound = server.address()
    if (typeof bound === 'object' && bound !== null) listener.boundPort = bound.port
    listener.problem = undefined
    if (this.#isListening) listener.server = server
    else server.close()
  }

  /** Says which other machine has a port, or waits for it too, as when another node of this host has it for one of the two. */
  #rivalFor({ host, port }: PublishedPort): string | undefined {
    const overlaps = (other: Listener): boolean => other.boundPort === port && (covers(host, other.host) || covers(other.host, host))
    const rivals = this.#parts.others().flatMap(([name, door]) => door.#wanted.filter(overlaps).map(({ server }) => ({ name, server })))
    const holder = rivals.find(({ server }) => server !== undefined)
    return holder ? `is in use by ${holder.name}` : rivals[0] && `is in use, and ${rivals[0].name} has it among its ports too`
  }

  #accept(socket: Socket, guestPort: number): void {
    if (this.#counts.in >= MAX_CONNECTIONS.in) return void socket.resetAndDestroy()
    this.#join(socket, this.#freeFlow(guestPort))
  }

  #freeFlow(guestPort: number, address = this.#parts.address): Flow {
    const nextFlow = (): Flow => ({ address, port: FIRST_PORT + (this.#nextPort++ % PORTS), guestPort })
    let flow = nextFlow()
    while (this.#connections.has(keyOf(flow)) || this.#probes.has(keyOf(flow))) flow = nextFlow()
    return flow
  }

  /** A guest in TIME-WAIT lets a port be used again only by a SYN that lies beyond the former connection (RFC 1122, 4.2.2.13). */
  #nextSyn(): number {
    return (this.#firstSyn + this.#parts.clock.monotonicMs() * SYN_STEPS_PER_MS) >>> 0
  }

  #join(socket: ConnectionParts['socket'], flow: Flow, syn?: Segment): void {
    const { clock, send } = this.#parts
    const direction = syn === undefined ? 'in' : 'out'
    const onEnd = (): void => {
      this.#connections.delete(keyOf(flow))
      this.#counts[direction]--
    }
    this.#counts[direction]++
    this.#connections.set(keyOf(flow), new TcpConnection({ socket, flow, ownSyn: this.#nextSyn(), clock, send, onEnd }, syn))
  }
}

/** Whether a server on the first address takes the port on the second. */
function covers(one: string, other: string): boolean {
  return one === other || one === '::' || (one === '0.0.0.0' && !other.includes(':'))
}

const WHY_NOT: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use',
  EACCES: 'needs root, as all ports below 1024 do',
  EADDRNOTAVAIL: 'is no address of this host',
}
