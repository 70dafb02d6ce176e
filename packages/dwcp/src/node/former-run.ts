import type { WorkloadId } from '@dwcp/interface'
import type { Journal } from '@dwcp/migration'
import { membersOf } from '../membership/group-members.js'
import { endAbandonedHandovers } from '../workloads/group-recovery.js'
import { openPausedCopies } from '../workloads/paused-copies.js'
import type { NodeContext, Runtime } from './runtime.js'

/** Adopts the workloads that have outlived an earlier process, and settles what else that process has left open. */
export function settleFormerRun(
  context: NodeContext,
  { crashRecovery, migrator, ownership, table }: Pick<Runtime, 'crashRecovery' | 'migrator' | 'ownership' | 'table'>,
  journal: Journal,
): Promise<unknown> {
  const { changes, clock, closing, group, logger, network, options, own, room, survivors } = context
  const report = (workload: WorkloadId | undefined, error: unknown): void => {
    if (!closing.aborted) logger.error({ workload, error }, 'a workload of an earlier process could not be settled; it is left as it is')
  }
  const adopting = new Map<WorkloadId, Promise<void>>()
  for (const { workload, needs } of survivors.take()) {
    room.restore(workload.id, needs)
    table.add(workload)
    adopting.set(
      workload.id,
      migrator.recover(workload).catch((error: unknown) => report(workload.id, error)),
    )
  }
  const hasCopy = (workload: WorkloadId): boolean => migrator.phase(workload) !== undefined
  const copies = own(openPausedCopies(network.transport, hasCopy))
  crashRecovery?.settle(copies, async (workload) => {
    if (!adopting.has(workload)) return false
    await adopting.get(workload)
    return closing.aborted || (table.has(workload) && ownership.known(workload)?.active === true)
  })
  if (group === undefined) {
    const needsPeer = (workload: WorkloadId): boolean => ['offered', 'moved'].includes(journal.get(workload)?.state ?? '')
    return Promise.all([...adopting].flatMap(([workload, adopted]) => (needsPeer(workload) ? [] : [adopted])))
  }
  const isKept = async (workload: WorkloadId): Promise<boolean> => {
    const others = membersOf(group.group).filter((member) => member !== options.id)
    if (hasCopy(workload) || migrator.arrival(workload) !== undefined) return true
    return (await Promise.all(others.map((member) => copies.isKept(member, workload, closing)))).includes(true)
  }
  const onChange = (workload: WorkloadId): void => changes.send({ kind: 'workload', workload })
  if (adopting.size > 0)
    group.recovered
      .then(() => endAbandonedHandovers({ self: options.id, ownership, isKept, onChange, closing, clock }))
      .catch((error: unknown) => report(undefined, error))
  return Promise.resolve()
}
