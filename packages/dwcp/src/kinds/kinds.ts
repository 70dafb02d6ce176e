import { whyNotHere } from '@dwcp/base'
import { DwcpError, type HostingDriver, type NodeId } from '@dwcp/interface'
import type { WasmDriverOptions } from '@dwcp/wasm'
import { MACHINE_KIND, PROGRAM_KIND } from './kind-names.js'

/** The options that say which kinds of workloads a node runs. */
export interface KindOptions {
  /** The options of the driver of WebAssembly programs, which every node has. */
  readonly wasm?: WasmDriverOptions
  /**
   * The folder with the definitions of virtual machines, such as `db.json` (docs/machines/README.md). Their disks are kept in `machines`
   * of the data directory. @defaultValue the node runs no machines, and accepts none
   */
  readonly machines?: string
  /**
   * The bridges of this host that machines may be on, such as `br0` (docs/machines/put-a-machine-on-your-lan.md). Whoever may deploy can
   * put a guest on their networks. @defaultValue none
   */
  readonly allowBridge?: readonly string[]
  /**
   * The one directory in which the node makes and opens sockets for the migrations of libvirt's domains. It must have the same path on
   * both hosts. @defaultValue the node carries no domains
   */
  readonly libvirtSockets?: string
  /** The drivers of further kinds of workloads (docs/reference/drivers.md). The node does not close them. @defaultValue none */
  readonly drivers?: readonly HostingDriver[]
}

/** The names of all kinds must fit into a node's membership record, beside its labels. */
const MAX_KINDS = 8

/** The drivers of a node. */
export class Kinds {
  readonly drivers: readonly HostingDriver[]
  readonly names: readonly string[]
  readonly #self: NodeId

  constructor(self: NodeId, drivers: readonly HostingDriver[]) {
    this.#self = self
    this.drivers = drivers
    this.names = drivers.map(({ kind }) => kind)
    if (drivers.length > MAX_KINDS) throw new RangeError(`a node runs at most ${MAX_KINDS} kinds of workloads, not ${drivers.length}`)
    const twice = this.names.find((kind, index) => this.names.indexOf(kind) !== index)
    if (twice !== undefined) throw new RangeError(`this node would have two drivers of the kind ${twice}`)
  }

  find(kind: string = PROGRAM_KIND): HostingDriver | undefined {
    return this.drivers.find((driver) => driver.kind === kind)
  }

  /** @throws `ERR_CORE_UNSUPPORTED` */
  require(kind: string = PROGRAM_KIND): HostingDriver {
    const driver = this.find(kind)
    if (driver !== undefined) return driver
    const remedy = whyNotHere('virtual machines') ?? 'start it with a folder of machines (--machines)'
    const what = kind === MACHINE_KIND ? `: ${remedy}` : `, only ${this.names.join(', ')}`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', `node ${this.#self} runs no workloads of the kind ${kind}${what}`, { details: { kind } })
  }

  /** Whether workloads of a kind exist while they are off. Another node may have the driver that this one lacks. */
  hasDisks(kind: string): boolean {
    return kind === MACHINE_KIND || this.find(kind)?.disks !== undefined
  }

  /** Whether the next start of a workload of this kind is as durable as the last, unless it says otherwise. */
  remembersSettings(kind: string): boolean {
    return kind === MACHINE_KIND || this.find(kind)?.durability?.settingsOf !== undefined
  }

  /** @throws `ERR_CORE_UNSUPPORTED` if this node's driver of that kind lacks the capability. */
  requireCapability(kind: string | undefined, capability: 'durable' | 'upgrade'): void {
    if (this.find(kind)?.capabilities[capability] ?? true) return
    const what = capability === 'durable' ? 'be durable' : 'be upgraded'
    throw new DwcpError('ERR_CORE_UNSUPPORTED', `workloads of the kind ${kind} cannot ${what}`, { details: { kind } })
  }
}
