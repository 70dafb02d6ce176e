import type { FleetMember, HostTraits } from '@dwcp/core'
import { imageReach, type MachineHost, readOffer } from '@dwcp/core/internal/machines'
import { reachFleet } from '../../connection/reach-fleet.js'
import { type Finding, missing, ok, warning } from './check.js'

type Member = Pick<FleetMember, 'domain' | 'id' | 'kinds' | 'traits'>

/** Asks the fleet of the nodes in `directories`, or of this user. Without one that runs machines, it speaks of this host alone. */
export async function checkProcessor(host: MachineHost, directories: readonly string[]): Promise<Finding> {
  using reached = await reachFleet(directories).catch(() => undefined)
  const finding = findReach(reached?.view.nodes ?? [])
  if (finding !== undefined) return finding
  if (host.problem !== undefined) return missing('there is no QEMU to ask', 'only virtual machines need it: see QEMU above')
  const own = await readOffer(host)
  return ok(
    `${imageReach(own, []).cpu} on this host alone (${acceleratorOf(own)}); with --dir of a node that runs, this compares its fleet`,
  )
}

/** Says which processor a new image gets on each node, and where it can move from there. Undefined if no node says what it has. */
export function findReach(nodes: readonly Member[]): Finding | undefined {
  const hosts = nodes.filter(({ domain, kinds }) => kinds?.includes('qemu') && domain !== 'untrusted')
  const told = hosts.flatMap(({ id, traits }) => (traits?.['qemu'] ? [{ id, offer: traits['qemu'] }] : []))
  const silent = hosts.filter(({ traits }) => !traits?.['qemu']).map(({ id }) => id)
  const offers = hosts.map(({ traits }) => traits?.['qemu'] ?? {})
  const starts = new Map<string, readonly string[]>()
  let isLimited = false
  for (const { id, offer } of told.filter((one) => one.offer['problem'] === undefined)) {
    const { cpu, whyNotTo } = imageReach(offer, offers)
    const reasons = told.map((target) => ({ to: target.id, why: whyNotTo(target.offer) }))
    const open = reasons.flatMap(({ to, why }) => (why === undefined ? to : []))
    const closed = reasons.flatMap(({ to, why }) => (why === undefined ? [] : `, not to ${to} (${why})`))
    const text = `(${acceleratorOf(offer)}) gets ${cpu}, and ${open.length > 1 ? `moves between ${open.join(', ')}` : 'runs there'}${closed.join('')}`
    starts.set(text, [...(starts.get(text) ?? []), id])
    isLimited ||= closed.length > 0
  }
  if (starts.size === 0) return undefined
  const detail = [...starts].map(([text, ids]) => `one that starts on ${ids.join(' or ')} ${text}`).join('; ')
  if (silent.length > 0)
    return warning(
      `${detail}; nothing is known of the processor of ${silent.join(', ')}`,
      'a new image gets the base processor, so that it can move there: wait until those nodes have answered, or start it with --cpu',
    )
  return isLimited ? warning(detail, 'a machine that is off, or that fails over, can boot on any host with QEMU') : ok(detail)
}

const acceleratorOf = ({ kvm }: HostTraits): string => (kvm === undefined ? 'emulated' : 'KVM')
