// What `migrate` and `fleet-migrate` do on the node that has the workload, and how the end of a move is found if that node dies.
import { withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import { checkMigrateOptions } from '@dwcp/migration/internal/host'
import type { FleetMigrationReport } from '../../fleet/fleet-types.js'
import { incidentId, type JobOutcome, type JobRecord } from '../../jobs/job-types.js'
import { parseAddress } from '../../links/peer-directory.js'
import { requireMove, unknownScheme } from '../../scheduling/migration-targets.js'
import type { JobRules, OperationContext, OperationParts } from '../entry/operation.js'
import { throttle } from '../entry/throttle.js'
import { failure } from './job-search.js'

interface MoveOrder {
  readonly workload: WorkloadId
  readonly to: string
  readonly downtimeMs?: number | undefined
  readonly maxRounds?: number | undefined
  readonly exceedDowntime?: boolean | undefined
  readonly prepare?: boolean | undefined
}

export const MOVE_JOB: JobRules = { kind: 'move', settle: settleMove }

/**
 * Moves a workload of this node.
 * @param beyond - What else than a node of the fleet `to` may name. No other node may make this one dial an address of its choice.
 */
export async function move(
  { downtimeMs, exceedDowntime, maxRounds, prepare, to, workload }: MoveOrder,
  context: OperationContext<object>,
  beyond: 'addresses' | 'clusters',
): Promise<FleetMigrationReport> {
  const { emit, fleet, node, note, runtime, signal } = context
  const { mover, scheduler, targets, view } = fleet
  const order = { ...withoutUndefined({ downtimeMs, exceedDowntime, maxRounds }), signal }
  const options = { ...order, onProgress: throttle(emit, ({ phase }: { phase: string }) => phase) }
  checkMigrateOptions(options)
  if (beyond === 'clusters') {
    requireMove(workload, node.id, to)
    if (prepare && to.includes(':'))
      throw new DwcpError('ERR_CORE_UNSUPPORTED', `a move can be prepared only to a node of the fleet, and "${to}" names none`)
    if (to.includes(':')) await note({ to })
    const leaving = targets.migrate(workload, to, order)
    if (leaving !== undefined) return leaving
    if (to !== 'auto' && view.named(to).length === 0) throw unknownScheme(node.id, to) ?? scheduler.unknownNode(to)
  }
  const target = beyond === 'addresses' && to.includes(':') ? parseAddress(to) : to
  if (prepare) return node.migrate(workload, target, { ...options, prepare })
  const onTarget = (chosen: NodeId): Promise<void> => {
    const isTrusted = ![node.id, chosen].some((one) => context.context.domains.isUntrusted(one))
    const witness = isTrusted && view.isAlive(chosen) && view.supports(chosen, 'jobs') ? chosen : undefined
    return note({ to: chosen, ...withoutUndefined({ witness, epoch: runtime.ownership.known(workload)?.epoch }) })
  }
  try {
    const report = await mover.migrate(workload, target, { ...options, onTarget })
    // The next command looks for the workload in this node's view of the fleet.
    if (!report.isOff && beyond === 'addresses') await scheduler.awaitUpdate(workload, report.to)
    return report
  } catch (error) {
    if (beyond !== 'clusters' || to !== 'auto' || !isDwcpError(error, 'ERR_CORE_NO_ROOM')) throw error
    await note({ to })
    return targets.overflow(workload, order, error)
  }
}

/** The target is the witness. It first gives up what has not arrived, so its verdict holds even if the source is only frozen. */
async function settleMove(record: JobRecord, { context, node, runtime }: OperationParts): Promise<JobOutcome | undefined> {
  const { facts: { epoch, to, witness } = {}, id, node: from, workload = '' } = record
  const failed = failure(record, `it has not moved ${workload}`)
  if (to === undefined) return failed
  if (epoch === undefined) return undefined
  const { migrator, ownership } = runtime
  const result = { workload, from, to, epoch: epoch + 1, totalMs: 0, pausedMs: 0, rawBytes: 0, wireBytes: 0, isUnmeasured: true }
  const hasArrived = (): boolean => context.jobs.get(id)?.facts?.hasArrived === true
  if (witness === node.id && !hasArrived()) {
    // This brings a grant that the group has given already, after which the arrival is not cancelled.
    await ownership.current(workload)
    migrator.cancelArrivals(new DwcpError('ERR_MIGRATION_CANCELLED', `${from} has died or stopped answering`), { workload, from })
    await migrator.arrival(workload)
  }
  if (hasArrived()) return { state: 'succeeded', result }
  const grant = await ownership.current(workload)
  const isThere = grant?.owner === to && grant.epoch === epoch + 1 && (grant.active || grant.keepers !== undefined)
  if (isThere && context.jobs.get(incidentId('failover', workload, to, grant.epoch)) === undefined)
    return grant.ended === undefined && (witness ?? node.id) === node.id ? { state: 'succeeded', result } : undefined
  return witness === node.id || (from === node.id && (grant?.epoch ?? 0) <= epoch) ? failed : undefined
}
