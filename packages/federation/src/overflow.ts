import { messageOf } from '@dwcp/base'
import { namesOf, rankPeers } from '@dwcp/control'
import type { FleetMigrateOptions, FleetMigrationReport } from '@dwcp/core'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { Parts } from './parts.js'

/**
 * Carries `auto` on where no node has room: it tries the peers that the workload's spec names, the best first.
 * @throws the error `noRoom`, with the reason of each peer added.
 */
export async function overflow(
  { control, node }: Parts,
  workload: WorkloadId,
  options: FleetMigrateOptions,
  noRoom: DwcpError,
): Promise<FleetMigrationReport> {
  const spec = control.specs().find((one) => one.kind === 'workload' && one.peers && namesOf(one).includes(workload))
  const load = node.fleet.workloads().find(({ id }) => id === workload)?.demand
  if (spec?.kind !== 'workload' || load === undefined) throw noRoom
  const refused: Record<string, string> = {}
  for (const { isFit, node: to, why } of rankPeers({ workload: { name: workload, spec }, load, refused }, control.peers(), control.rules)) {
    refused[to] = why
    if (!isFit) continue
    const reason = `no other node has room; ${why}`
    await control.record({ who: 'auto', what: 'move', subject: workload, why: reason, details: { node: to } })
    try {
      const report = await node.fleet.migrate(workload, to, options)
      return { ...report, placement: { node: to, reason, refused: Object.fromEntries(Object.entries(refused).slice(0, -1)) } }
    } catch (error) {
      // After any other error, the workload may be at that peer.
      if (!isDwcpError(error, 'ERR_CONTROL_HAND_OVER')) throw error
      refused[to] = messageOf(error)
    }
  }
  const reasons = Object.entries(refused).map(([to, why]) => `${to}: ${why}`)
  throw new DwcpError(noRoom.code, `${noRoom.message}, nor at a peer (${reasons.join('; ')})`, { retryable: true, details: noRoom.details })
}
