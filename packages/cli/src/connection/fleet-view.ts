import type {
  FleetCounts,
  FleetLinkStatus,
  FleetMember,
  FleetWorkload,
  Health,
  OffWorkloadStatus,
  RelayedLink,
  UnreachablePair,
} from '@dwcp/core/internal'

/** The fleet as the node `self` sees it. Nodes of former versions say nothing of its health. */
export interface FleetView extends Partial<Health> {
  readonly name: string
  readonly self: string
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly FleetWorkload[]
  readonly off?: readonly OffWorkloadStatus[]
  /** The disks under a machine's name that are no copy of its newest. */
  /** The workloads that have an owner, and are in no other list. */
  readonly unloaded?: readonly Pick<FleetWorkload, 'id' | 'node' | 'status' | 'uid'>[]
  readonly unrelatedDisks?: readonly Pick<OffWorkloadStatus, 'id' | 'node' | 'sizeBytes'>[]
  readonly links: readonly FleetLinkStatus[]
  readonly relayed?: readonly RelayedLink[]
  readonly unreachable?: readonly UnreachablePair[]
  readonly counts?: FleetCounts
  /** Set if the lists of nodes, workloads and links are only a part of the fleet. Only `counts` then tells of all. */
  readonly isPage?: boolean
}
