import type { FleetLinkStatus, FleetMember, FleetWorkload, Health, OffWorkload } from '@dwcp/core'

/** The fleet as the node `self` sees it. Nodes of former versions say nothing of its health. */
export interface FleetView extends Partial<Health> {
  readonly name: string
  readonly self: string
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly FleetWorkload[]
  readonly off?: readonly OffWorkload[]
  readonly links: readonly FleetLinkStatus[]
}
