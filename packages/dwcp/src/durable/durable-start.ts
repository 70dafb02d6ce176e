// This loads nothing of the durable workloads, so that any node can ask it.
import { type DurableSettings, DwcpError, type HostingDriver } from '@dwcp/interface'
import type { Launch } from '../fleet/launches.js'
import { kindInWords } from '../kinds/kind-names.js'

/** Whether only a group can decide what becomes of the durable workloads of a driver, since they run on while their node is down. */
export const needsGroup = (driver: HostingDriver): boolean => driver.recover !== undefined

/**
 * The settings of a workload that is about to start, if it is durable. One that was durable stays so, unless its start says otherwise.
 * @throws `ERR_CORE_NO_GROUP`
 */
export async function settingsOfStart(launch: Launch, driver: HostingDriver, hasGroup: boolean): Promise<DurableSettings | undefined> {
  if (launch.isOff || (launch.durable === undefined && launch.fields['isDurable'] === false)) return undefined
  const former = launch.durable ? undefined : await driver.durability?.settingsOf?.(launch.workload)
  const options = launch.durable ?? former
  if (options === undefined) return undefined
  if (hasGroup || !needsGroup(driver)) {
    const { needsIn, settingsFor } = await import('./settings.js')
    return settingsFor(options, { ...launch.needs, ...(needsIn(former).hasDefaultReplicas && { hasDefaultReplicas: true }) })
  }
  const advice = launch.durable ? 'start the node with "group"' : 'start it with --no-durable'
  const message = `a durable ${kindInWords(driver.kind)} needs a group, and this node is a member of none: ${advice}`
  throw new DwcpError('ERR_CORE_NO_GROUP', message)
}
