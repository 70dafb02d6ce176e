import type { FleetMigrationReport, FleetWorkload } from '@dwcp/core'
import type { FleetView } from '../control/fleet-view.js'

/** A migration that has ended while the dashboard ran. */
export interface PastMigration {
  readonly workload: string
  readonly from: string
  readonly to: string
  /** The epoch of the workload on its target. */
  readonly epoch: number
  readonly endedAtMs: number
  readonly hasMoved: boolean
  /** Only migrations that were started on the page have a report. */
  readonly report?: FleetMigrationReport
}

/** All that the page is sent. While the node is lost, `fleet` is what it said last. */
export interface DashboardState {
  readonly fleet: FleetView
  /** Whether the user has roles only in tenants, and so sees no nodes. */
  readonly isTenant?: boolean
  readonly isNodeLost: boolean
  /** The newest comes first. */
  readonly migrations: readonly PastMigration[]
}

const MAX_MIGRATIONS = 100

/** Takes over a new view of the fleet, and notes the migrations that have ended since the one before. */
export function withFleet(state: DashboardState, fleet: FleetView, endedAtMs: number): DashboardState {
  const placeOf = ({ id, node, epoch }: FleetWorkload): string => JSON.stringify([id, node, epoch])
  const before = new Map(state.fleet.workloads.map((workload) => [placeOf(workload), workload]))
  const ended = fleet.workloads.flatMap((now): PastMigration[] => {
    const { id: workload, node, epoch, from } = now
    const old = before.get(placeOf(now))
    // The workloads of a node that joins or comes back have not moved just now.
    const isArrival = old === undefined && state.fleet.nodes.some((each) => each.id === node && each.state !== 'gone')
    if (isArrival && from !== undefined) return [{ workload, from, to: node, epoch, endedAtMs, hasMoved: true }]
    if (old?.migration === undefined || now.migration !== undefined) return []
    return [{ workload, from: node, to: old.migration.to, epoch: epoch + 1, endedAtMs, hasMoved: false }]
  })
  return ended.reduce(withMigration, { ...state, fleet, isNodeLost: false })
}

/** Gossip and the report tell of the same migration in either order, and make one entry. */
export function withMigration(state: DashboardState, migration: PastMigration): DashboardState {
  const { workload, epoch, to } = migration
  const known = state.migrations.find((each) => each.workload === workload && each.epoch === epoch && each.to === to)
  if (known?.hasMoved && migration.report === undefined) return state
  return { ...state, migrations: [migration, ...state.migrations.filter((each) => each !== known)].slice(0, MAX_MIGRATIONS) }
}
