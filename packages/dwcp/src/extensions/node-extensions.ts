import type { WorkloadId } from '@dwcp/interface'
import type { NodeResources } from '../fleet/fleet-types.js'
import type { NodeRules } from '../rulebook.js'
import type { MigrationTarget } from '../scheduling/migration-targets.js'
import type { FindProblems } from '../workloads/health-types.js'
import type { BackupAccess } from './backup-types.js'
import type { HandOverAccess } from './hand-over-types.js'
import type { ImageAccess } from './image-types.js'

/** The part of a node that serves packages which extend it, such as `@dwcp/control`. An application needs none of it. */
export interface NodeExtensions {
  /** Takes and restores the checkpoints, disks and keys of which a backup is made. */
  readonly backups: BackupAccess
  /** Sends a durable workload out of the group, and receives one, without letting two copies run. */
  readonly handOvers: HandOverAccess
  /** Keeps the container images that specs name, and fetches them from other members. */
  readonly images: ImageAccess
  /** Lets `fleet.migrate` move this node's workloads to `SCHEME:NAME`, until the result is disposed. */
  addMigrationTarget(target: MigrationTarget): Disposable
  /** What a program of this node has used in the last few seconds. Undefined if no such program is here. */
  usageOf(workload: WorkloadId): NodeResources | undefined
  /** Gives it rules, as `startControl` does. Call this before the first `await` after `startNode`, so that no workload runs without them. */
  obey(rules: NodeRules): void
  /** Adds what `find` gives to the node's problems, and so to `--check`, the metrics and the dashboard, until the result is disposed. */
  reportProblems(find: FindProblems): Disposable
}
