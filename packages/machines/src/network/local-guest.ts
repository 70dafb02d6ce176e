import type { GuestPorts, NodeId, WorkloadId } from '@dwcp/interface'
import { addressIn, DOORS, GUEST, isIn, MACHINES, withoutDomain } from './addresses.js'
import { AllowedCalls } from './allowed-calls.js'
import type { Cable } from './cable.js'
import type { Door } from './door.js'
import { answerArp, answerUdp } from './guest-services.js'
import { ACK, type Flow, flowOf, keyOf, type Packet, readPacket, readSegment, resetFrames, SYN, translate } from './packets.js'
import { PROBE_MS } from './tcp-connection.js'

/** What a guest's frames can reach from this node. */
export interface Surroundings {
  readonly self: NodeId
  readonly nowMs: number
  /** This node's door for the guest. */
  readonly door: Door | undefined
  /** The node whose clients have this address. */
  doorAt(address: number): NodeId | undefined
  /** The machine of the guest's tenant that has this address. */
  machineAt(address: number): WorkloadId | undefined
  /** The machine of the guest's tenant that has this name, in small letters. */
  machineNamed(name: string): WorkloadId | undefined
}

/** Where the frames of a guest go: back to it, to the doors on nodes, and to other machines. */
export interface SortedFrames {
  readonly answers: Buffer[]
  readonly toNodes: Map<NodeId, Buffer[]>
  readonly toMachines: Map<WorkloadId, Buffer[]>
}

/** The most connections of a guest through other nodes that are remembered. A door reminds of those that are still open. */
const MAX_EXITS = 4096

/** A guest whose QEMU is on this node. It decides where each of the guest's frames goes, and drops those that may go nowhere. */
export class LocalGuest {
  readonly id: WorkloadId
  readonly ports: GuestPorts
  readonly cable: Cable
  readonly pid: number
  /** The connections that it has opened while it ran on other nodes, by the keys of their flows. They still pass through those. */
  readonly exits: Map<string, NodeId> = new Map()
  /** The epoch under which it runs, and since when. Undefined until it does. */
  since: { readonly epoch: number; readonly atMs: number } | undefined
  /** The node to which it is moving. */
  target: NodeId | undefined
  readonly calls: AllowedCalls
  /** Says which calls of its definition this node refuses. */
  readonly problem: string | undefined

  constructor({
    allow,
    cable,
    id,
    pid,
    ports,
    problem,
  }: Pick<LocalGuest, 'cable' | 'id' | 'pid' | 'ports'> & { readonly allow: readonly string[]; readonly problem?: string | undefined }) {
    this.id = id
    this.ports = ports
    this.cable = cable
    this.pid = pid
    this.problem = problem
    this.calls = new AllowedCalls(allow)
  }

  noteExit(key: string, node: NodeId): void {
    this.exits.delete(key)
    this.exits.set(key, node)
    for (const oldest of this.exits.keys()) if (this.exits.size <= MAX_EXITS || !this.exits.delete(oldest)) break
  }

  /** Learns from the frames that another node has made for the guest which of its own connections pass through that node. */
  learn(origin: NodeId, frames: readonly Buffer[]): void {
    for (const frame of frames) {
      const packet = readPacket(frame)
      const flow = packet && !isIn(DOORS, packet.source) && !isIn(MACHINES, packet.source) ? flowOf(packet) : undefined
      if (flow !== undefined) this.noteExit(keyOf(flow), origin)
    }
  }

  sort(frames: readonly Buffer[], around: Surroundings): SortedFrames {
    const sorted: SortedFrames = { answers: [], toNodes: new Map(), toMachines: new Map() }
    const resolve = (name: string): number | undefined => {
      const machine = around.machineNamed(withoutDomain(name))
      return machine === undefined ? this.calls.resolve(name) : addressIn(MACHINES, machine)
    }
    for (const frame of frames) {
      const packet = readPacket(frame)
      const answer = packet === undefined ? answerArp(frame, (address) => this.calls.mayCall(address)) : answerUdp(packet, resolve)
      if (answer !== undefined) sorted.answers.push(answer)
      else if (packet?.source === GUEST) this.#route(frame, packet, around, sorted)
    }
    return sorted
  }

  #route(frame: Buffer, packet: Packet, around: Surroundings, sorted: SortedFrames): void {
    const machine = around.machineAt(packet.destination)
    if (machine !== undefined) return add(sorted.toMachines, machine, translate(frame, packet, addressIn(MACHINES, this.id)))
    const flow = flowOf(packet)
    if (flow === undefined) return
    const isOpening = (packet.body.readUInt8(13) & (SYN | ACK)) === SYN
    if (isOpening) this.exits.delete(keyOf(flow))
    const node = isOpening ? undefined : (around.doorAt(flow.address) ?? this.exits.get(keyOf(flow)))
    if (node === undefined || node === around.self) this.#endHere(flow, packet, isOpening, around, sorted)
    else add(sorted.toNodes, node, frame)
  }

  #endHere(flow: Flow, packet: Packet, isOpening: boolean, around: Surroundings, { answers }: SortedFrames): void {
    const { door, nowMs, self } = around
    const segment = readSegment(packet)
    if (segment === undefined || door?.receive(flow, segment)) return
    if (isOpening && !isIn(DOORS, flow.address) && door?.call(flow, segment, () => this.calls.dial(flow))) return
    // Until each door has had the time to speak, a connection that is unknown here may pass through another node.
    const isSure = isOpening || around.doorAt(flow.address) === self || nowMs - (this.since?.atMs ?? nowMs) > 2 * PROBE_MS
    if (isSure) answers.push(...resetFrames(flow, segment))
  }
}

function add<Key>(lists: Map<Key, Buffer[]>, key: Key, frame: Buffer): void {
  if (lists.get(key)?.push(frame) === undefined) lists.set(key, [frame])
}
