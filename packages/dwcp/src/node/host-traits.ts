import type { HostingDriver, HostTraits } from '@dwcp/interface'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { whyForbidden, whyUnable } from '../fleet/node-filter.js'
import { kindOrDefault } from '../kinds/kind-names.js'

/** How long a start waits for the traits of a node that has just joined. */
const TRAITS_WAIT_MS = 3_000

/** Asks the drivers what they say of this host. Undefined if none says anything. */
export async function describeHost(drivers: readonly HostingDriver[]): Promise<FleetMember['traits']> {
  const all = await Promise.all(drivers.map(async (driver) => [driver.kind, await driver.describeHost?.()] as const))
  const told = all.flatMap(([kind, traits]) => (traits === undefined ? [] : [[kind, traits] as const]))
  return told.length === 0 ? undefined : Object.fromEntries(told)
}

/** The traits of the other nodes that may get a machine one day, so also of those that are down or draining now. */
export async function possibleHosts(view: FleetView, needs: Needs): Promise<readonly HostTraits[]> {
  const mayGet = ({ domain, isSelf, kinds, labels }: FleetMember): boolean =>
    !isSelf &&
    whyUnable(kinds, needs) === undefined &&
    whyForbidden({ labels, isUntrusted: domain === 'untrusted' }, { ...needs, domain: 'trusted' }) === undefined
  const isAwaited = ({ state, traits }: FleetMember): boolean => traits === undefined && state === 'alive'
  await view.until(() => !view.nodes().filter(mayGet).some(isAwaited), TRAITS_WAIT_MS)
  const traitsOf = ({ traits }: FleetMember): HostTraits => traits?.[kindOrDefault(needs.kind)] ?? { heard: 'no' }
  return view.nodes().filter(mayGet).map(traitsOf)
}
