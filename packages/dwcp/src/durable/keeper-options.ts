import { DwcpError, SPOT_LABEL } from '@dwcp/interface'
import type { KeepersOptions } from '@dwcp/migration/durable'
import { membersOf } from '../membership/group-members.js'
import type { DurableParts } from './durable-parts.js'
import type { LoadedWorkloads } from './loaded-workloads.js'

/** The options of the keepers that follow from the node and its group. Why a workload waits goes into `loaded.failures`. */
export function keeperOptions(
  { candidates, clock, logger, onChange, peers, room, rules, transport }: DurableParts,
  { group, ownership }: NonNullable<DurableParts['group']>,
  loaded: LoadedWorkloads,
): Omit<KeepersOptions, 'isHere' | 'resume' | 'store'> {
  const { failures } = loaded
  return {
    transport,
    ownership,
    // An older node cannot read the checkpoint of a stopped program.
    candidates: (workload) =>
      candidates(workload).filter((node) => !loaded.get(workload)?.stoppedBy || peers.supports(node, 'stopped-programs')),
    replicasOf: (workload) => rules.declaredOf(workload)?.replicas,
    isMisplaced(workload, node) {
      const [wanted = {}, labels] = [rules.declaredOf(workload)?.nodeLabels, peers.labelsOf(node)]
      return labels !== undefined && Object.entries(wanted).some(([name, value]) => labels[name] !== value)
    },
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
