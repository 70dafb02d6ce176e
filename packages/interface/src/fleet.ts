import type { NodeId, TrustDomain } from './identity.js'

/** The resources that a node has or a task needs. */
export interface Resources {
  /** CPU time in thousandths of a core. */
  readonly cpuMilli: number
  readonly memoryBytes: number
  readonly diskBytes?: number
  readonly networkBytesPerSecond?: number
}

/** One GPU of a node, and how much of it is free. */
export interface GpuDevice {
  readonly model: string
  readonly memoryBytes: number
  /** The free part of the device, in thousandths. */
  readonly freeMilli: number
}

/** The GPUs that a task needs. */
export interface GpuDemand {
  /** The part that is needed of a device, in thousandths. With a `count` above 1 it is 1000: whole devices. */
  readonly milli: number
  readonly count: number
  /** The models that are accepted. If absent, every model is. */
  readonly models?: readonly string[]
}

/** The location of a node: its coordinates in degrees, its region and its jurisdiction. */
export interface GeoLocation {
  readonly latitude: number
  readonly longitude: number
  readonly region: string
  readonly zone?: string
  /** The country code by ISO 3166-1 alpha-2. */
  readonly jurisdiction: string
}

/** The scope of a failure: two tasks on the same node, in the same zone or in the same region fail together. */
export type Topology = 'node' | 'zone' | 'region'

/** A period in which a node may be unavailable, in ms of the clock that placement reads. */
export interface MaintenanceWindow {
  readonly fromMs: number
  readonly toMs: number
}

/** A node as placement sees it. */
export interface FleetNode {
  readonly id: NodeId
  readonly capacity: Resources
  readonly free: Resources
  readonly gpus: readonly GpuDevice[]
  readonly architecture: string
  readonly labels: Readonly<Record<string, string>>
  /** Only tasks that tolerate all of these are placed on the node. */
  readonly taints: readonly string[]
  readonly location?: GeoLocation
  /** The price of the whole node per hour while anything runs on it. */
  readonly usdPerHour?: number
  /** The carbon dioxide that the whole node causes per hour while anything runs on it, in grams. */
  readonly gramsCo2PerHour?: number
  /** The certifications of the node, such as `iso-27001`. */
  readonly certifications?: readonly string[]
  /** The trust domain of the node. If absent, the node is trusted. */
  readonly domain?: TrustDomain
  /** The reputation of the node, from 0 to 1. If absent, it is 1. */
  readonly reputation?: number
  readonly maintenance?: readonly MaintenanceWindow[]
}

/** The traffic between a task and one location. */
export interface FleetTraffic {
  readonly with: GeoLocation
  /** How many bytes the task sends there per hour. */
  readonly bytesPerHour: number
  /** The longest acceptable round trip. If absent, any is acceptable. */
  readonly mostRttMs?: number
}

/** A task that has to be placed on a node. Tasks with a higher `priority` are placed first. */
export interface FleetTask {
  readonly id: string
  readonly demand: Resources
  readonly gpu?: GpuDemand
  readonly architecture?: string
  readonly tolerations: readonly string[]
  /** The jurisdictions in which the task may run. If absent, it may run in any. */
  readonly jurisdictions?: readonly string[]
  readonly priority: number
  /** Labels that the node must have. */
  readonly nodeLabels?: Readonly<Record<string, string>>
  /** The certifications that the node must have, all of them. */
  readonly certifications?: readonly string[]
  /** With `trusted`, the task runs only on trusted nodes. */
  readonly domain?: TrustDomain
  readonly leastReputation?: number
  readonly traffic?: readonly FleetTraffic[]
  /** How long the task is expected to run. If absent, it may run for ever, and is moved when its node needs maintenance. */
  readonly expectedMs?: number
  /** The service that the task belongs to. */
  readonly service?: string
  /** The task is placed only where a task of each of these services runs. The first task of its own service may be placed anywhere. */
  readonly near?: readonly ServicePlace[]
  /** The task is never placed where a task of one of these services runs, and later ones of theirs are not placed where it runs. */
  readonly apart?: readonly ServicePlace[]
  /** Limits how unevenly the tasks of its service are spread: one place has at most `mostSkew` tasks more than any other. */
  readonly spread?: { readonly topology: Topology; readonly mostSkew: number }
  /** The name of the task's gang. Either all tasks of a gang are placed, or none is. */
  readonly gang?: string
}

/** A service, and the scope (node, zone or region) in which its tasks count as being in the same place. */
export interface ServicePlace {
  readonly service: string
  readonly topology: Topology
}

/** The label of a rented machine. Its value is the name of the pool. */
export const POOL_LABEL = 'dwcp.pool'
/** A node with this label may be taken away at any moment. It keeps no copies for others, and `auto` never chooses it. */
export const SPOT_LABEL = 'dwcp.spot'
