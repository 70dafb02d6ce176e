import { once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { disposable, isAddressInUse, messageOf } from '@dwcp/base'
import type { GuestNetwork, GuestNetworkSite, GuestPorts, WorkloadId } from '@dwcp/interface'
import { machineError, portError } from '../errors.js'
import { CABLE_SOCKET, parsePort } from '../network/addresses.js'
import { BridgeCable } from '../network/bridge-cable.js'
import { attachFilters } from '../network/bridge-filters.js'
import { Cable } from '../network/cable.js'
import { refusedCalls } from '../network/call-limits.js'
import { FleetSwitch } from '../network/fleet-switch.js'
import type { InnerSocket } from '../network/inner-socket.js'
import { LocalGuest } from '../network/local-guest.js'
import type { MachineDefinition } from './definition.js'
import { imageName, isImageName } from './image-definition.js'
import { isInlineName } from './inline-definition.js'
import type { MachineRecord } from './machine-files.js'
import type { QemuProcess } from './qemu-process.js'

/** How long a start waits for a port. A door keeps its ports for a moment after its machine has ended. */
const PORT_WAIT_MS = 3_000
const POLL_MS = 10

/** The network of the machines with "ports" on one node. Machines are plugged in before the node has joined its fleet, as at a restart. */
export class MachineSwitch {
  readonly #guests = new Map<WorkloadId, LocalGuest>()
  /** The durable machines on bridges, whose frames pass their node too. */
  readonly #bridged = new Map<WorkloadId, { readonly pid: number; readonly cable: BridgeCable }>()
  readonly #readPorts: (definition: string) => Promise<readonly string[]>
  readonly #limit: readonly string[]
  #fleet: FleetSwitch | undefined

  /**
   * @param readPorts - Reads the ports of this node's definition of a name.
   * @param limit - The most that a definition may allow which travels with its machine.
   */
  constructor(readPorts: (definition: string) => Promise<readonly string[]>, limit: readonly string[]) {
    this.#limit = limit
    this.#readPorts = readPorts
  }

  open(site: GuestNetworkSite, problemsOfHost: () => readonly string[]): GuestNetwork {
    this.#fleet = new FleetSwitch(site, this.#guests, this.#readPorts, this.#bridged, problemsOfHost)
    return this.#fleet
  }

  /** @throws `ERR_MACHINE_HOST` if this node would refuse a call that the definition allows */
  requireCalls(id: WorkloadId, definition: MachineDefinition): void {
    const refused = refusedCalls(definition, this.#limit)
    if (refused.length > 0) throw machineError('ERR_MACHINE_HOST', refusalOf(id, refused))
  }

  /** Tries the ports that a running machine would get at its next boot, and keeps none. @throws `ERR_MACHINE_HOST` */
  async requirePorts(id: WorkloadId, { ports = [] }: Pick<MachineDefinition, 'ports'>): Promise<void> {
    const own = this.#guests.get(id)?.ports.ports.map((text) => parsePort(text)?.port) ?? []
    for (const { host, port } of ports.flatMap((text) => parsePort(text) ?? [])) {
      if (own.includes(port)) continue
      const server = createServer((socket) => socket.destroy())
      await once(server.listen({ host, port }), 'listening').catch((error: unknown) => {
        const holder = this.#fleet?.doors().find((door) => door.ports.some((one) => one.port === port))?.workload
        const why = holder === undefined ? `cannot be used: ${messageOf(error)}` : `is in use by ${holder}`
        throw portError(`the port ${port} ${why}`, isAddressInUse(error), error)
      })
      await once(server.close(), 'close')
    }
  }

  /** Says whether a guest accepts connections on a port. */
  async probe(id: WorkloadId, guestPort: number, signal: AbortSignal): Promise<boolean> {
    return (await this.#fleet?.probe(id, guestPort, signal)) ?? false
  }

  /** Opens a connection from this node itself to a guest. @throws `ERR_MACHINE_STATE` */
  connect(id: WorkloadId, guestPort: number): InnerSocket {
    const socket = this.#fleet?.connect(id, guestPort)
    if (socket === undefined) throw machineError('ERR_MACHINE_STATE', `${id} has no network at the moment: try again when it runs`)
    return socket
  }

  /** The cable of a QEMU, which is connected at the first call. It is undefined if the guest's frames do not pass its node. */
  cableOf(record: MachineRecord, qemu: QemuProcess): Cable | BridgeCable | undefined {
    const { definition, id } = record
    if (definition.bridge !== undefined) return definition.durable && this.#bridgeCableOf(id, qemu, definition.durable.takeOverMs)
    if (definition.ports === undefined) return undefined
    const former = this.#guests.get(id)
    if (former?.pid === qemu.pid) return former.cable
    former?.cable.unplug('detached')
    const cable: Cable = new Cable({
      async connect(signal) {
        // QEMU may answer on its monitor a moment before it listens here. This ends with the connection, the signal or QEMU.
        for (;;) {
          const socket = await qemu.connect(CABLE_SOCKET, signal, false).catch(() => undefined)
          if (socket !== undefined) return socket
          qemu.qmp.closed.throwIfAborted()
          await sleep(POLL_MS, undefined, { signal })
        }
      },
      onFrames: (frames) => this.#fleet?.fromGuest(guest, frames),
      onPass: (run) => this.#fleet?.pass(guest, run),
      onState: () => {
        if (!cable.isPlugged && this.#guests.get(id) === guest) this.#guests.delete(id)
        this.#fleet?.follow(guest)
      },
    })
    // After a failover, or a restart of the node with a lower limit, the machine runs without those calls rather than not at all.
    const refused = refusedCalls(definition, this.#limit)
    const allow = (definition.allow ?? []).filter((entry) => !refused.includes(entry))
    const problem = refused.length > 0 ? refusalOf(id, refused) : undefined
    const guest: LocalGuest = new LocalGuest({ id, cable, pid: qemu.pid, ports: portsOf(record), allow, problem })
    this.#guests.set(id, guest)
    return cable
  }

  /**
   * Listens on the ports of a machine that is about to start, and keeps them at least until the result is disposed.
   * @throws `ERR_MACHINE_HOST` if one cannot be had, since its clients would reach another program
   */
  async reserve({ definition, id, run }: MachineRecord): Promise<Disposable> {
    const { ports } = definition
    if (ports === undefined || this.#fleet === undefined) return disposable(() => undefined)
    const { door, isKnown, release } = this.#fleet.reserve(id, run)
    const lateAtMs = performance.now() + PORT_WAIT_MS
    // Repeats until all ports are open, or it is late.
    for (;;) {
      await door.listen(ports)
      const problem = door.status.ports.find((port) => port.problem)?.problem
      // Another node of this host may have the port for this very machine, which must not keep it from starting again.
      if (problem === undefined || isKnown) return disposable(release)
      if (performance.now() > lateAtMs) {
        release()
        const where = hasFile(definition.name) ? `in "ports" of ${definition.file}` : 'with --port'
        const advice =
          hasFile(definition.name) && this.#fleet.isShared(definition.name, id)
            ? `another machine runs with ${definition.file}, so copy that file to NAME.json, name other "ports" there, and run dwcp start --machine NAME --id ${id}`
            : `free that port, or name another ${where}, as in "16379:6379"`
        throw portError(`${id} cannot start, since ${problem}: ${advice}`, door.hasPortInUse)
      }
      await sleep(10 * POLL_MS)
    }
  }

  #bridgeCableOf(id: WorkloadId, qemu: QemuProcess, takeOverMs: number): BridgeCable {
    const former = this.#bridged.get(id)
    if (former?.pid === qemu.pid) return former.cable
    former?.cable.unplug('detached')
    const cable = new BridgeCable({
      takeOverMs,
      ended: qemu.qmp.closed,
      attach: (listeners, signals) => attachFilters(qemu, listeners, signals),
      passing: () => this.#fleet?.passing(id) ?? (() => undefined),
      onUnplug: () => this.#bridged.delete(id),
    })
    this.#bridged.set(id, { pid: qemu.pid, cable })
    return cable
  }
}

/** What the fleet is told of a machine with "ports". */
export function portsOf({ definition, run }: MachineRecord): GuestPorts {
  const { name, ports = [] } = definition
  // An older node publishes no port for a name with an option that it does not know.
  return { run, definition: hasFile(name) ? name : imageName({ ports }), ports }
}

const hasFile = (name: string): boolean => !isImageName(name) && !isInlineName(name)

function refusalOf(id: WorkloadId, refused: readonly string[]): string {
  const more = refused.length > 1 ? ` and ${refused.length - 1} more` : ''
  return `${id} calls ${refused[0]}${more}, which the node's --allow-fetch lacks: add that there, or choose another node. It takes single hosts and *.DOMAIN, and no ranges`
}
