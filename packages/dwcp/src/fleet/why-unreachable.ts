import type { Membership } from '@dwcp/acp/swim'
import { DwcpError, type NodeId } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import { formatAddress } from '../links/peer-directory.js'
import { type NodeMetadata, parseMetadata } from './fleet-messages.js'
import type { FleetView } from './fleet-view.js'

interface Parts {
  readonly transport: Pick<Network['transport'], 'sessionStats'>
  readonly membership: Pick<Membership, 'member' | 'members'>
  readonly peers: Pick<Network['peers'], 'lookup'>
  readonly hasTls: boolean
}

/** With these a node has answered, so the way to it is open, and the error says what to do. */
const REFUSALS: readonly string[] = ['ERR_AMST_TLS', 'ERR_AMST_UNTRUSTED', 'ERR_AMST_SECURITY_MISMATCH']
const NAMED_MAX = 3

/** Says why a member cannot be reached, and what would mend it. `error` is that of a dial, if one has failed yet. */
export function whyUnreachable(peer: NodeId, error: DwcpError | undefined, parts: Parts): string {
  const member = parts.membership.member(peer)
  const metadata = member && parseMetadata(member.metadata)
  // Private addresses repeat, so at that of a hidden node a stranger may answer.
  if (error !== undefined && REFUSALS.includes(error.code) && !metadata?.isHidden) return error.message
  const [cause, remedy] = whyNoRelay(peer, metadata, parts)
  const advertise = `give ${peer} an address that others can dial, with --advertise`
  const [dialled = member?.address] = parts.peers.lookup(peer).map(formatAddress)
  const hint = dialled === member?.address ? '' : ` (it announces ${member?.address}, so check --peer)`
  return `${peer} does not answer at ${dialled}${hint}, and ${cause}. ${remedy}, or ${advertise}`
}

/** The cause and the remedy, if the fleet knows that two nodes get no session. */
export function whyNoLink(view: FleetView, one: NodeId, other: NodeId): string | undefined {
  const pair = view.unreachable().find(({ from, to }) => (from === one && to === other) || (from === other && to === one))
  return pair && `${pair.from} cannot reach ${pair.to}: ${pair.reason}`
}

/** The same failure with a better message, if there is one. */
export function reworded(error: DwcpError, message: string | undefined): DwcpError {
  const { code, details, retryable } = error
  return message === undefined ? error : new DwcpError(code, message, { details, retryable, cause: error })
}

function whyNoRelay(peer: NodeId, metadata: NodeMetadata | undefined, parts: Parts): readonly [cause: string, remedy: string] {
  if (!parts.hasTls) return ['a relay needs TLS', 'Give the nodes identities with "dwcp trust"']
  const homes = named(metadata?.homes ?? [])
  if (homes !== '')
    return [`no call gets through its relay ${homes}`, 'Check that both nodes can dial that relay and have the right to use it']
  const dialled = dialledDirectly(parts)
  const offering = named(dialled.flatMap(({ id, offersRelay }) => (offersRelay ? [id] : [])))
  if (offering !== '') return ['it has no relay', `Let it dial ${offering}`]
  const off = named(dialled.map(({ id }) => id))
  if (off !== '') return [`relaying is switched off on ${off}`, 'Switch it on there']
  return ['there is no relay', 'Add a node that both can dial']
}

/** The members that could be relays. */
function dialledDirectly({ membership, transport }: Parts): readonly { id: NodeId; offersRelay: boolean }[] {
  return membership.members().flatMap(({ id, metadata: bytes }) => {
    const session = transport.sessionStats(id)
    if (session === undefined || session.relay !== undefined) return []
    return parseMetadata(bytes)?.isHidden ? [] : [{ id, offersRelay: session.offersRelay === true }]
  })
}

const named = (nodes: readonly NodeId[]): string => nodes.toSorted().slice(0, NAMED_MAX).join(', ')
