// These load nothing of the durable workloads, so that any node can ask them.
import { DwcpError, type HostedWorkload, type HostingDriver, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { DurableSettings, Keeping, KeptHostedWorkload } from '@dwcp/migration/durable'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Launch } from '../fleet/launches.js'
import { noRoom } from '../fleet/room.js'

/** Present if the workloads of a driver can be durable by their disks. */
export function keepingOf(driver: (HostingDriver & { readonly keeping?: Keeping }) | undefined): Keeping | undefined {
  return driver?.keeping
}

/** @throws `ERR_CORE_NO_ROOM` if a node is known to have a version that cannot run a durable machine */
export function requireKeeping(view: FleetView, node: NodeId, workload: WorkloadId): void {
  if (view.isMember(node) && !view.supports(node, 'durable-machines'))
    throw noRoom(workload, { [node]: 'its version has no durable machines' })
}

export function isKept(workload: HostedWorkload): workload is KeptHostedWorkload {
  return 'replica' in workload && workload.replica !== undefined
}

/**
 * How the disks of a workload that is about to start are kept. One that was durable stays so, unless its start says otherwise.
 * @throws `ERR_CORE_NO_GROUP`
 */
export async function keptSettings(launch: Launch, driver: HostingDriver, hasGroup: boolean): Promise<DurableSettings | undefined> {
  const keeping = keepingOf(driver)
  if (keeping === undefined || launch.isOff || launch.fields['isDurable'] === false) return undefined
  const options = launch.durable ?? (await keeping.settingsOf(launch.workload))
  if (options === undefined) return undefined
  if (hasGroup) return (await import('./settings.js')).settingsFor(options, launch.needs)
  const advice = launch.durable ? 'start the node with "group"' : 'start it with --no-durable'
  throw new DwcpError('ERR_CORE_NO_GROUP', `a durable machine needs a group, and this node is a member of none: ${advice}`)
}
