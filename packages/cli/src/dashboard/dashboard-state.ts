import type { FleetView } from '../connection/fleet-view.js'

/** All that the page is sent. While the node is lost, `fleet` is what it said last. */
export interface DashboardState {
  readonly fleet: FleetView
  /** Whether the user has roles only in tenants, and so sees no nodes. */
  readonly isTenant?: boolean
  readonly isNodeLost: boolean
  /** Present if the node is lost because it no longer accepts the token: the reason that it gives. */
  readonly refusal?: string
}
