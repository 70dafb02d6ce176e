import type { NodeId } from '@dwcp/interface'

/** How a durable workload is kept. The options stay with it, wherever it moves. */
export interface DurableOptions {
  /** How many other members keep a copy, from 0 to 8. @defaultValue 1 as soon as the group has three voters, and until then 0 */
  readonly replicas?: number
  /** How long its node may be silent before it fails over to a replica. @defaultValue 3000 */
  readonly failoverAfterMs?: number
  /** The name that `failoverAfterMs` has in operations, in backups and between nodes. Give only one of the two. */
  readonly takeOverMs?: number
  /** How long the program works between two checkpoints. A recovery repeats that work. @defaultValue 1000 */
  readonly replayMs?: number
  /** Whether answers go out while there are fewer copies than `replicas` asks for. @defaultValue 'go on' */
  readonly whenFewer?: 'go on' | 'wait'
  /** How much its log may grow between two checkpoints. @defaultValue 64 MiB */
  readonly logBytes?: number
}

/** How safe a durable workload is, as its owner sees it. */
export interface DurableStatus {
  /**
   * - `recovering`: it is being read from the disk, or waits until it is certain that this node owns it.
   * - `short of copies`: it has fewer keepers than it wants.
   * - `held up`: its answers wait, because the disk is full or has failed, or for a missing keeper that it may not do without.
   * - `failed`: its program has trapped, its state could not be read, an older version has used its name, or it waits for a keeper. The
   *   state stays until it is revived or ended.
   */
  readonly condition: 'recovering' | 'running' | 'short of copies' | 'held up' | 'failed'
  /** Present while it has `failed` only because another keeper may have a newer copy. It goes on by itself, and cannot be revived. */
  readonly waitsForKeeper?: true
  /** Present while it has `failed` because its only copy is missing or damaged on its owner, a member of a group. It is then `lost`. */
  readonly isCopyLost?: true
  /** Present while it sleeps, and so takes no thread and no memory. A call, a timer or the result of an effect wakes it. */
  readonly isAsleep?: true
  /** Present while its program is stopped, by an order or by its spec. `condition` then still tells of its state and its copies. */
  readonly stoppedBy?: 'order' | 'spec'
  /** The last trap of its present program on this node, also if it was revived since. */
  readonly lastTrap?: string
  /** The nodes whose disks have all that it has answered. The owner is one of them, unless its copy is lost. */
  readonly keepers: readonly NodeId[]
  /** How many keepers it should have. */
  readonly wanted: number
  /** The inputs that not all keepers have synced yet. Their answers wait. */
  readonly unsafeBytes: number
  readonly checkpointAgeMs: number
}
