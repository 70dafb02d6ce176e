import { DwcpError, type Grant, type NodeId, type WorkloadId } from '@dwcp/interface'
import { membersOf } from '../membership/group-members.js'
import type { OperationContext } from './entry/operation.js'
import { isLinked, linkLive } from './links-on-demand.js'

const NAMED_MAX = 10

/**
 * Refuses to bury or remove nodes if that would lose a workload's state, or let a workload run twice.
 *
 * @throws `ERR_CORE_DATA_AT_RISK`
 */
export async function checkDeparture(
  step: 'bury' | 'remove',
  names: readonly NodeId[],
  grants: readonly Grant[],
  context: OperationContext,
): Promise<void> {
  const { fleet, node } = context
  const holders = [...grants.map(({ keepers = [] }) => keepers), ...fleet.disks.off().map(({ copies }) => copies?.keepers ?? [])]
  await linkLive([...names, ...holders.filter((keepers) => keepers.some((id) => names.includes(id))).flat()], context)
  // Gossip would take a dead node for alive for some seconds.
  const isUp = (id: NodeId): boolean => id === node.id || isLinked(id, context)
  const find = (test: (grant: Grant) => boolean): readonly WorkloadId[] =>
    grants.filter((grant) => grant.ended === undefined && test(grant)).map(({ workload }) => workload)
  // A node that was removed may still run, and its copy gets no further answers.
  const canTakeOver = (id: NodeId): boolean => !names.includes(id) && isUp(id) && membersOf(node.group).includes(id)
  const who = names.join(', ')
  const stranded = find(({ owner }) => step === 'remove' && names.includes(owner) && isUp(owner))
  const onlyCopies = find(
    ({ keepers = [], workload }) => keepers.some((id) => names.includes(id)) && !keepers.some(canTakeOver) && !stranded.includes(workload),
  )
  const machines = find(
    ({ owner, workload }) => step === 'bury' && names.includes(owner) && fleet.view.outlivingHolder(workload)?.node === owner,
  )
  const off = fleet.disks.off().flatMap(({ copies: { keepers = [] } = {}, id, node: there, sizeBytes }) => {
    const hasAnother = keepers.some((one) => !names.includes(one) && isUp(one))
    return [there, ...keepers].some((one) => names.includes(one)) && !hasAnother && sizeBytes > 0 ? [id] : []
  })
  const risks = [
    [stranded, `would be stranded outside of the group, so drain ${who} first`],
    [onlyCopies, `could be lost for good, since no other running node has a copy, so start ${who} again`],
    [machines, `may still run, since a virtual machine outlives its node, and its disks are only on that host, so start ${who} again`],
    [off, `could not start again, since the newest disks are only on ${who}, so start and drain that first`],
  ] as const
  const workloads = [...stranded, ...onlyCopies, ...machines, ...off]
  if (workloads.length === 0) return
  const text = risks.flatMap(([atRisk, why]) => (atRisk.length === 0 ? [] : `${listOf(atRisk)} ${why}`)).join('; ')
  throw new DwcpError('ERR_CORE_DATA_AT_RISK', `${text}; or give --force to ${step} ${who} all the same`, { details: { workloads } })
}

function listOf(workloads: readonly WorkloadId[]): string {
  const more = workloads.length - NAMED_MAX
  return workloads.slice(0, NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}
