import type { NodeId, WorkloadId } from '@dwcp/interface'
import type { NodeResources, PlacementChoice } from '../fleet/fleet-types.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import type { WorkloadStatus } from '../workloads/workload-status.js'

/** The name of a new workload, where it runs, and what it needs there. */
export interface RunOptions {
  /** @defaultValue a random name */
  readonly id?: WorkloadId
  readonly seed?: number
  /**
   * Lets the workload outlive its node (docs/classes/make-a-class-durable.md). If a durable workload with this `id` and this program
   * exists, on any node, `run` returns its status and changes nothing. For a machine see docs/machines/make-a-machine-durable.md.
   * @defaultValue false, except for a machine that was durable when it last ran
   */
  readonly durable?: boolean | DurableOptions
  /**
   * Spreads the named objects of a class over this many workloads, at most 256: `id`, `id~1`, `id~2` and so on. Each has the other
   * options. `upgrade` and `end` of `id` reach all of them. The number cannot change later. @defaultValue 1
   */
  readonly shards?: number
  /** The first settings of a class, which it reads as `env`. They are merged into those of a durable workload that exists. */
  readonly env?: Readonly<Record<string, string>>
  /** The name of a node of the fleet, or `auto` for the best one. A node that is named "auto" takes precedence. @defaultValue this node */
  readonly on?: NodeId
  /**
   * What the workload reserves of a node's capacity, wherever it moves. It does not limit what the workload uses.
   * @defaultValue nothing; with `auto`, a tenth of a core and 64 MiB
   */
  readonly demand?: Partial<NodeResources>
  /** The labels that its node must have, wherever it moves. */
  readonly nodeLabels?: Readonly<Record<string, string>>
  /**
   * With `trusted`, the workload and its copies never go to a node outside the trusted domain. With `any`, `auto` and drains may
   * choose such a node, and it may keep a replica.
   * @defaultValue it leaves the trusted domain only for a node that is named
   */
  readonly domain?: 'trusted' | 'any'
  /** Ends the wait. If another node has the module by then, the workload may start all the same. */
  readonly signal?: AbortSignal
}

/** A workload that has begun to run on `owner`. It has a `placement` if `auto` chose the node. */
export interface StartedWorkload extends WorkloadStatus {
  readonly placement?: PlacementChoice
  /** Present for a durable workload: false if it existed before the call. */
  readonly isNew?: boolean
  /** For a machine: a sentence that names the options which have had no effect, as when it was on already. */
  readonly ignored?: string
}
