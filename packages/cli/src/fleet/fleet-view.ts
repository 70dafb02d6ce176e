import type { FleetLinkStatus, FleetMember, FleetWorkload, Health } from '@dwcp/core'

/** The fleet as the node `self` sees it. Nodes of former versions say nothing of its health. */
export interface FleetView extends Partial<Health> {
  readonly name: string
  readonly self: string
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly FleetWorkload[]
  readonly links: readonly FleetLinkStatus[]
}
