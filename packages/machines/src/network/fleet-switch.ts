import type { DoorStatus, GuestNetwork, GuestNetworkSite, NodeId, PlacedGuest, WorkloadId } from '@dwcp/interface'
import { addressIn, DOORS, MACHINES } from './addresses.js'
import type { BridgeCable } from './bridge-cable.js'
import type { Run } from './cable.js'
import { Door } from './door.js'
import { FrameExchange } from './frame-exchange.js'
import type { Label } from './frame-link.js'
import type { InnerSocket } from './inner-socket.js'
import type { LocalGuest } from './local-guest.js'
import { flowOf, readPacket, readSegment, resetFrames } from './packets.js'

type Place = Pick<PlacedGuest, 'node' | 'epoch'>

interface Entry {
  readonly door: Door
  /** The run of the machine for which the ports were read. */
  run: string
  /** Where frames went last. */
  owner?: NodeId | undefined
  seenAtMs: number
  listenedAtMs: number
  reservations: number
}

const TICK_MS = 50
const LISTEN_AGAIN_MS = 500
/** How long frames and a finished move say where a guest is. They are quicker than what the fleet publishes. */
const HINT_MS = 5_000
/** How long a door outlasts its machine, since the source of a move may be heard before the target. */
const GRACE_MS = { ports: 1_500, connections: 10_000 }

/** Carries the frames of guests between the nodes of a fleet, and keeps a door for each machine that runs anywhere in it. */
export class FleetSwitch implements GuestNetwork {
  readonly #site: GuestNetworkSite
  readonly #self: NodeId
  readonly #guests: ReadonlyMap<WorkloadId, LocalGuest>
  readonly #bridged: ReadonlyMap<WorkloadId, { readonly cable: BridgeCable }>
  readonly #portsOf: (definition: string) => Promise<readonly string[]>
  readonly #problemsOfHost: () => readonly string[]
  readonly #exchange: FrameExchange
  readonly #entries = new Map<WorkloadId, Entry>()
  readonly #hints = new Map<WorkloadId, Place & { readonly atMs: number }>()
  #placed = new Map<WorkloadId, PlacedGuest>()
  #doorNodes = new Map<number, NodeId>()
  /** The machines by their tenant and address, and by their tenant and name. It is null where two would share one. */
  #machines = new Map<string, WorkloadId | null>()
  #timer: Disposable | undefined
  #isClosed = false

  constructor(
    site: GuestNetworkSite,
    guests: ReadonlyMap<WorkloadId, LocalGuest>,
    portsOf: (definition: string) => Promise<readonly string[]>,
    bridged: ReadonlyMap<WorkloadId, { readonly cable: BridgeCable }> = new Map(),
    problemsOfHost: () => readonly string[] = () => [],
  ) {
    this.#problemsOfHost = problemsOfHost
    this.#bridged = bridged
    this.#site = site
    this.#self = site.transport.self
    this.#guests = guests
    this.#portsOf = portsOf
    this.#exchange = new FrameExchange(site, {
      onFrames: (label, frames) => this.#fromNode(label, frames),
      onExits: (workload, exits, names) => {
        guests.get(workload)?.calls.adopt(names)
        for (const [key, node] of exits) guests.get(workload)?.noteExit(key, node)
      },
    })
    for (const guest of guests.values()) this.follow(guest)
    this.refresh()
  }

  refresh(): void {
    if (this.#isClosed) return
    const byClaim = (one: PlacedGuest, other: PlacedGuest): number => Number(other.isGone) - Number(one.isGone) || one.epoch - other.epoch
    this.#placed = new Map([...this.#site.guests()].sort(byClaim).map((guest) => [guest.id, guest]))
    const running = [...this.#guests.values()].filter(({ since }) => since !== undefined)
    for (const { id, ports } of running) this.#publish(id, ports.run, async () => ports.ports)
    for (const { definition, id, isGone, run } of this.#placed.values())
      if (!isGone && !this.#guests.get(id)?.since && !this.#entries.get(id)?.reservations)
        this.#publish(id, run, () => this.#portsOf(definition))
    if (this.#entries.size === 0) return
    const nodes = new Set([...this.#site.nodes(), this.#self])
    this.#doorNodes = new Map([...nodes].map((node) => [addressIn(DOORS, node), node]))
    this.#exchange.keepOnly((node) => nodes.has(node))
    this.#machines = new Map()
    for (const id of this.#entries.keys())
      for (const key of [`${tenantOf(id)}@${addressIn(MACHINES, id)}`, `${tenantOf(id)}/${id.slice(tenantOf(id).length).toLowerCase()}`])
        this.#machines.set(key, this.#machines.has(key) ? null : id)
    for (const id of this.#entries.keys()) this.#followOwner(id)
  }

  doors(): readonly DoorStatus[] {
    return [...this.#entries.values()].map(({ door }) => door.status).filter(({ connections, ports }) => connections + ports.length > 0)
  }

  problems(): readonly { readonly workload?: WorkloadId; readonly message: string }[] {
    const mute =
      'can send nothing, since its node cannot write to its tap device: move it, or do what "dwcp doctor" says and restart the node'
    return [
      ...[...this.#guests.values()].flatMap(({ id, problem, since }) => (problem && since ? [{ workload: id, message: problem }] : [])),
      ...[...this.#bridged].flatMap(([id, { cable }]) => (cable.isMute ? [{ workload: id, message: `${id} ${mute}` }] : [])),
      ...this.#problemsOfHost().map((message) => ({ message })),
    ]
  }

  /** Says whether a guest accepts connections on a port, published or not. */
  async probe(id: WorkloadId, guestPort: number, signal: AbortSignal): Promise<boolean> {
    return (await this.#entries.get(id)?.door.probe(guestPort, signal)) ?? false
  }

  /** Opens a connection from this node itself to a guest. It is undefined unless the node has a door for that. */
  connect(id: WorkloadId, guestPort: number): InnerSocket | undefined {
    return this.#entries.get(id)?.door.connect(guestPort)
  }

  /** Keeps the door of a machine that is starting here. `isKnown` says whether the fleet lists another run of it. */
  reserve(id: WorkloadId, run: string): { readonly door: Door; readonly isKnown: boolean; readonly release: () => void } {
    const entry = this.#entryOf(id)
    entry.run = run
    entry.reservations++
    return { door: entry.door, isKnown: this.#placed.has(id), release: () => void entry.reservations-- }
  }

  /** Whether another machine of the fleet runs with this definition. */
  isShared(definition: string, id: WorkloadId): boolean {
    const here = [...this.#guests.values()].map((guest) => ({ ...guest.ports, id: guest.id }))
    return [...here, ...this.#placed.values()].some((other) => other.id !== id && other.definition === definition)
  }

  /** Called when the state of a guest's cable has changed. */
  follow(guest: LocalGuest): void {
    const { cable, id, since, target } = guest
    const door = this.#entries.get(id)?.door
    const nowMs = this.#site.clock.monotonicMs()
    if (cable.state === 'open') {
      guest.since = { epoch: this.#site.epochOf(id), atMs: nowMs }
      guest.target = undefined
      this.#hints.delete(id)
    } else if (cable.state === 'leaving') {
      guest.target = this.#site.destinationOf(id)
      const own = (door?.exits ?? []).map((key) => [key, this.#self] as const)
      if (guest.target !== undefined) this.#exchange.sendExits(guest.target, id, [...guest.exits, ...own], guest.calls.asked)
    } else if (cable.state === 'moved' && since && target) this.#hint(id, { node: target, epoch: since.epoch + 1 })
    else if (cable.state === 'ended' && since && !this.#placed.has(id)) this.#close(id)
    this.refresh()
  }

  fromGuest(guest: LocalGuest, frames: readonly Buffer[]): void {
    const { id, since } = guest
    const origin = this.#self
    const tenant = tenantOf(id)
    const { answers, toMachines, toNodes } = guest.sort(frames, {
      self: origin,
      nowMs: this.#site.clock.monotonicMs(),
      door: this.#entries.get(id)?.door,
      doorAt: (address) => this.#doorNodes.get(address),
      machineAt: (address) => this.#machines.get(`${tenant}@${address}`) ?? undefined,
      machineNamed: (name) => this.#machines.get(`${tenant}/${name}`) ?? undefined,
    })
    if (answers.length > 0) guest.cable.deliver({ origin, frames: answers })
    for (const [node, some] of toNodes) this.#exchange.send(node, { kind: 'out', workload: id, origin, epoch: since?.epoch }, some)
    for (const [workload, some] of toMachines) this.#toGuest({ kind: 'in', workload, origin }, some)
  }

  pass({ id, target }: LocalGuest, { frames, origin }: Run): void {
    if (target !== undefined) this.#exchange.send(target, { kind: 'pass', workload: id, origin }, frames)
  }

  /** The way to the target of the present move of a guest on a bridge. */
  passing(workload: WorkloadId): (frames: readonly Buffer[]) => void {
    const target = this.#site.destinationOf(workload)
    return (frames) => {
      if (target === undefined || this.#isClosed) return
      this.#exchange.send(target, { kind: 'pass', workload, origin: this.#self }, frames)
      this.#timer ??= this.#site.clock.after(TICK_MS, () => this.#tick())
    }
  }

  [Symbol.dispose](): void {
    for (const id of this.#entries.keys()) this.#close(id)
    this.#isClosed = true
    this.#timer?.[Symbol.dispose]()
    this.#exchange[Symbol.dispose]()
  }

  #fromNode({ epoch = 0, kind, origin, workload }: Label, frames: readonly Buffer[]): void {
    if (kind === 'out') return this.#toDoor(workload, { node: origin, epoch }, frames)
    if (kind === 'pass') this.#bridged.get(workload)?.cable.deliver(frames)
    const guest = this.#guests.get(workload)
    if (origin !== this.#self) guest?.learn(origin, frames)
    if (guest !== undefined) guest.cable.deliver({ origin, frames })
    // Frames are forwarded once, so they cannot go round in a circle.
    else if (kind === 'in') this.#toGuest({ kind: 'on', workload, origin }, frames)
  }

  #toDoor(workload: WorkloadId, from: Place, frames: readonly Buffer[]): void {
    const door = this.#entries.get(workload)?.door
    if (door !== undefined) this.#hint(workload, from)
    const resets = frames.flatMap((frame) => {
      const packet = readPacket(frame)
      const flow = packet && flowOf(packet)
      const segment = packet && flow && readSegment(packet)
      return flow === undefined || segment === undefined || door?.receive(flow, segment) ? [] : resetFrames(flow, segment)
    })
    this.#exchange.send(from.node, { kind: 'in', workload, origin: this.#self }, resets)
    this.#followOwner(workload)
  }

  #toGuest(label: Label, frames: readonly Buffer[]): void {
    const owner = this.#ownerOf(label.workload) ?? this.#self
    if (owner === this.#self) this.#guests.get(label.workload)?.cable.deliver({ origin: label.origin, frames })
    else this.#exchange.send(owner, label, frames)
  }

  /** The node with the highest epoch. One that is gone counts only if there is no other. */
  #ownerOf(id: WorkloadId): NodeId | undefined {
    const since = this.#guests.get(id)?.since
    const placed = this.#placed.get(id)
    let best: Place | undefined = since && { node: this.#self, epoch: since.epoch }
    for (const place of [this.#hints.get(id), placed?.isGone ? undefined : placed])
      if (place && place.epoch > (best?.epoch ?? -1)) best = place
    return (best ?? placed)?.node
  }

  #hint(id: WorkloadId, place: Place): void {
    if (place.epoch >= (this.#hints.get(id)?.epoch ?? 0)) this.#hints.set(id, { ...place, atMs: this.#site.clock.monotonicMs() })
  }

  /** A guest in a new place is asked at once, so that nobody waits for a timer, and a guest that has booted again resets its connections. */
  #followOwner(id: WorkloadId): void {
    const entry = this.#entries.get(id)
    const owner = this.#ownerOf(id)
    if (entry === undefined || owner === undefined || entry.owner === owner) return
    entry.owner = owner
    entry.door.poke()
  }

  /** Opens the ports for a run of a machine, unless they are open. A node without its definition publishes none. */
  #publish(id: WorkloadId, run: string, read: () => Promise<readonly string[]>): void {
    const entry = this.#entryOf(id)
    if (entry.run === run) return
    entry.run = run
    entry.owner = undefined
    void read()
      .catch(() => [])
      .then((ports) => (this.#entries.get(id) === entry && entry.run === run ? entry.door.listen(ports) : undefined))
  }

  #entryOf(workload: WorkloadId): Entry {
    const known = this.#entries.get(workload)
    if (known !== undefined) return known
    const { clock, logger } = this.#site
    const door = new Door({
      workload,
      clock,
      address: addressIn(DOORS, this.#self),
      send: (frames) => this.#toGuest({ kind: 'in', workload, origin: this.#self }, frames),
      onProblem: (problem) => logger.warn({ workload, problem }, 'a port of a machine cannot be published on this node; trying again'),
      others: () => [...this.#entries].flatMap(([id, other]) => (id === workload ? [] : [[nameFor(workload, id), other.door] as const])),
    })
    const entry: Entry = { door, run: '', seenAtMs: clock.monotonicMs(), listenedAtMs: clock.monotonicMs(), reservations: 0 }
    this.#entries.set(workload, entry)
    this.#timer ??= clock.after(TICK_MS, () => this.#tick())
    return entry
  }

  #tick(): void {
    const nowMs = this.#site.clock.monotonicMs()
    this.#exchange.tick(nowMs)
    for (const [id, { atMs }] of this.#hints) if (nowMs - atMs > HINT_MS) this.#hints.delete(id)
    for (const [id, entry] of this.#entries) {
      const placed = this.#placed.get(id)
      // What a dead node has published last keeps a door open for the take-over, but not after a later run has ended.
      const isPlaced = placed !== undefined && (!placed.isGone || placed.run === entry.run)
      if (isPlaced || entry.reservations > 0 || this.#guests.has(id)) entry.seenAtMs = nowMs
      else entry.seenAtMs = Math.max(entry.seenAtMs, this.#hints.get(id)?.atMs ?? 0)
      if (nowMs - entry.seenAtMs > GRACE_MS.connections) this.#close(id)
      else if (nowMs - entry.seenAtMs > GRACE_MS.ports) entry.door.stopListening()
      else if (nowMs - entry.listenedAtMs > LISTEN_AGAIN_MS) {
        entry.listenedAtMs = nowMs
        void entry.door.listen()
      }
      entry.door.tick(nowMs)
    }
    if (this.#entries.size === 0) this.#exchange.keepOnly((node) => this.#site.nodes().includes(node))
    this.#timer = this.#entries.size > 0 || !this.#exchange.isIdle ? this.#site.clock.after(TICK_MS, () => this.#tick()) : undefined
  }

  #close(id: WorkloadId): void {
    this.#entries.get(id)?.door.close()
    this.#entries.delete(id)
    this.#hints.delete(id)
  }
}

/** Names a machine in a message about `subject`. A tenant is not told the names of others. */
function nameFor(subject: WorkloadId, id: WorkloadId): string {
  return ['', tenantOf(id)].includes(tenantOf(subject)) ? `the machine ${id}` : 'a machine outside its tenant'
}

/** The part of a name up to its first slash, with it. Machines without one form a group of their own. */
function tenantOf(id: WorkloadId): string {
  return id.slice(0, id.indexOf('/') + 1)
}
