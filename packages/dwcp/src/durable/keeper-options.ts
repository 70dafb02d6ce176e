import { DwcpError, SPOT_LABEL, type WorkloadId } from '@dwcp/interface'
import type { KeepersOptions } from '@dwcp/migration/durable'
import { membersOf } from '../membership/group-members.js'
import type { DurableParts } from './durable-parts.js'

/** The options of the keepers that follow from the node and its group. @param failures - Gets the reason why a workload waits. */
export function keeperOptions(
  { candidates, clock, logger, onChange, room, rules, transport }: DurableParts,
  { group, ownership }: NonNullable<DurableParts['group']>,
  failures: Map<WorkloadId, unknown>,
): Omit<KeepersOptions, 'isHere' | 'resume' | 'store'> {
  return {
    transport,
    ownership,
    candidates,
    keepsNoCopies: SPOT_LABEL in room.labels,
    isForbidden: (workload, node) => rules.whyNotOn(workload, node) !== undefined,
    members: () => membersOf(group),
    onWaiting(workload, reason) {
      const message = `${workload} does not go on after a restart, because ${reason}`
      if (reason === undefined) failures.delete(workload)
      else failures.set(workload, new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { workload } }))
      onChange(workload)
    },
    onChange,
    clock,
    logger,
  }
}
