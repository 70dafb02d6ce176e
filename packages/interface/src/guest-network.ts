import type { Clock } from './clock.js'
import type { NodeId, Principal } from './identity.js'
import type { Logger } from './logger.js'
import type { WorkloadId } from './ownership.js'
import type { MessageTransport } from './transport.js'

/** What the fleet is told of a workload whose network ends in its node. */
export interface GuestPorts {
  /** Names one run of the workload. It stays the same through moves. */
  readonly run: string
  /** The ports that its owner publishes, such as `16379:6379`. */
  readonly ports: readonly string[]
  /** The definition in which each other node finds the ports that it publishes. */
  readonly definition: string
}

/** A workload with {@link GuestPorts}, and the node that says that it runs it. */
export interface PlacedGuest extends GuestPorts {
  readonly id: WorkloadId
  readonly node: NodeId
  readonly epoch: number
  /** Whether that node has left the fleet or is silent. */
  readonly isGone: boolean
}

/** An entry of `doors` in the result of the operation `status`. */
export interface DoorStatus extends PublishedPortStatus {}

/** The ports that one node publishes for one workload, wherever that runs. */
export interface PublishedPortStatus {
  readonly workload: WorkloadId
  /** The ports that lead to the workload. With a `problem`, the node could not listen there, and tries again. */
  readonly ports: readonly {
    readonly host: string
    readonly port: number
    readonly guestPort: number
    readonly problem?: string
    /** Set if the problem is that this node publishes the same port for another workload, which its clients may then reach. */
    readonly isContested?: boolean
  }[]
  /** The TCP connections of the workload that pass through this node, and end with it. */
  readonly connections: number
}

/** What a node gives to the driver that carries the frames of its guests. */
export interface GuestNetworkSite {
  readonly transport: MessageTransport
  readonly clock: Clock
  readonly logger: Logger
  /** What the other nodes that may send such workloads have published. */
  guests(): readonly PlacedGuest[]
  /** The other members of the fleet. */
  nodes(): readonly NodeId[]
  /** The epoch under which this node owns a workload. */
  epochOf(workload: WorkloadId): number
  /** The node to which a workload is being moved. */
  destinationOf(workload: WorkloadId): NodeId | undefined
  /** Whether frames of that peer are accepted. */
  admits(peer: Principal): boolean
}

/** The network of a driver's guests on one node. Closing it ends the connections that pass through the node. */
export interface GuestNetwork extends Disposable {
  /** Called when `guests` or `nodes` of the site may have changed. */
  refresh(): void
  doors(): readonly PublishedPortStatus[]
  /** What the guests on this node, or their host, lack of their network, and what to do. */
  problems?(): readonly { readonly workload?: WorkloadId; readonly message: string }[]
}
