import type { Clock, HostedWorkload, Logger, NodeId, OwnershipLedger, PeerTrust } from '@dwcp/interface'
import type { Migrator } from '@dwcp/migration'
import type { FleetView } from '../../fleet/fleet-view.js'
import type { Room } from '../../fleet/room.js'
import type { WorkloadNames } from '../../fleet/workload-names.js'
import type { Runnable } from '../../kinds/run-spec.js'
import type { Rulebook } from '../../rulebook.js'
import type { RunOptions } from '../../scheduling/run-options.js'
import type { WorkloadTable } from '../../workloads/workload-table.js'
import type { FleetDisks } from '../fleet-disks.js'

/** What the wanted state of machines uses of its node. */
export interface WantedParts {
  readonly self: NodeId
  readonly options: { readonly dataDirectory: string; readonly trust?: PeerTrust }
  readonly table: WorkloadTable
  readonly ownership: OwnershipLedger
  readonly migrator: Pick<Migrator, 'arrival' | 'phase'>
  readonly room: Room
  readonly rules: Rulebook
  readonly disks: FleetDisks
  readonly view: FleetView
  readonly names: Pick<WorkloadNames, 'find' | 'isStarting'>
  readonly starter: { run(what: Runnable, options: RunOptions): Promise<unknown> }
  /** Present on a member of a group. */
  readonly group: { readonly recovered: Promise<unknown> } | undefined
  readonly closing: AbortSignal
  readonly clock: Clock
  readonly logger: Logger
}

/** What a node has only when it has started. */
export interface StartedParts {
  /** Whether the node has heard what has happened while it was down, to a machine that it has found at its start or to any other. */
  readonly isInformed: (isInherited: boolean) => boolean
  /** Gives the machine of an image the stored secrets that it lacks. */
  readonly giveSecrets: (workload: HostedWorkload) => Promise<void>
}
