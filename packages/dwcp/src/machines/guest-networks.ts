import { disposable } from '@dwcp/base'
import type { Clock, DoorStatus, GuestNetwork, GuestNetworkSite, HostingDriver, Logger, PlacedGuest } from '@dwcp/interface'
import type { PublishedWorkload } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Rights } from '../fleet/rights.js'
import { PROGRAM_KIND } from '../kinds/kind-names.js'
import type { Network } from '../links/network.js'
import type { PeerDomains } from '../links/peer-domains.js'
import type { ReportedProblem } from '../workloads/health-types.js'

interface NetworkParts extends Pick<GuestNetworkSite, 'destinationOf' | 'epochOf'> {
  readonly drivers: readonly HostingDriver[]
  readonly view: FleetView
  readonly network: Network
  readonly domains: PeerDomains
  readonly rights: Rights
  readonly clock: Clock
  readonly logger: Logger
}

/** A port that is merely in use is no problem, since several nodes on one host share each fixed port. */
export function doorProblems(doors: readonly DoorStatus[]): readonly ReportedProblem[] {
  return doors.flatMap(({ ports, workload }) =>
    ports
      .filter(({ isContested }) => isContested)
      .map(({ problem }) => ({
        kind: 'door',
        workload,
        message: `clients of ${workload} may reach another machine, since ${problem}: give one of them another port, and start it again`,
      })),
  )
}

/** Joins the networks of the drivers that have one to the fleet. Only trusted nodes take part in them. */
export function openGuestNetworks(parts: NetworkParts): Omit<Required<GuestNetwork>, 'refresh'> {
  const { clock, destinationOf, domains, drivers, epochOf, logger, network, rights, view } = parts
  const { transport } = network
  const asked = new Set<string>()
  const isTrusted = (node: string): boolean => {
    if (domains.isTrusted(node)) return true
    // The domain of a node is known only after a session with it.
    if (domains.of(node) === undefined && view.isAlive(node) && !asked.has(node)) {
      asked.add(node)
      void domains
        .whyNotTrusted(node)
        .then(refresh, () => undefined)
        .finally(() => asked.delete(node))
    }
    return false
  }
  const guestsOf = (wanted: string, workloads: readonly PublishedWorkload[], isGone: boolean): readonly PlacedGuest[] =>
    workloads.flatMap(({ epoch, id, kind = PROGRAM_KIND, network: ports, node }) =>
      ports && kind === wanted && node !== transport.self && isTrusted(node) ? [{ ...ports, id, node, epoch, isGone }] : [],
    )
  const networks = drivers.flatMap(
    (driver) =>
      driver.openNetwork?.({
        transport,
        clock,
        logger,
        destinationOf,
        epochOf,
        guests: () => [...guestsOf(driver.kind, view.workloadsOfOthers(), false), ...guestsOf(driver.kind, view.workloadsOfGone(), true)],
        nodes: () => view.members(),
        admits: (peer) => rights.mayExchangeFrames(peer),
      }) ?? [],
  )
  function refresh(): void {
    for (const each of networks) each.refresh()
  }
  let isDue = false
  view.changes.follow(({ kind }) => {
    if (kind === 'links' || isDue || networks.length === 0) return
    isDue = true
    // A node that joins a fleet hears of many changes at once.
    setImmediate(() => {
      isDue = false
      refresh()
    })
  })
  return {
    doors: () => networks.flatMap((each) => each.doors()),
    problems: () => networks.flatMap((each) => each.problems?.() ?? []),
    ...disposable(() => {
      for (const each of networks) each[Symbol.dispose]()
    }),
  }
}
