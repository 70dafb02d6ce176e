import { requestEnrollment } from '@dwcp/amst/sessions'
import { refuseUnknown, withoutUndefined, writeAddress } from '@dwcp/base'
import { type Address, type Clock, DwcpError, isDwcpError, type NodeId, systemClock } from '@dwcp/interface'
import {
  discardIdentity,
  hasIdentity,
  type Installation,
  installBundle,
  openIdentity,
  updateGroupSettings,
  verifyInviter,
} from '@dwcp/security'
import { askForGroup } from './group-admission.js'

/** The options for joining a cluster. */
export interface JoinOptions {
  /** The name of a new identity. @defaultValue made from its key */
  readonly nodeId?: NodeId
  /** `'require'` allows only the post-quantum key exchange, as it does for a node. */
  readonly postQuantum?: 'require'
  readonly signal?: AbortSignal
  readonly clock?: Clock
}

/** The result of {@link joinCluster}. */
export interface Joined extends Installation {
  /** The name of the group that adds this node once it runs. It is present if the token was made for that. */
  readonly group?: string
  /** Says why the node will not be added to the group, although its token was made for that. */
  readonly warning?: string
}

/** What a listener's refusal means to the one who joins. Only its code travels, since the caller is not authenticated. */
const CAUSES: Readonly<Record<string, string>> = {
  ERR_AMST_TLS:
    'it admits nobody: join at a node that holds the authority; one of startNode needs listen.enroll, and a server, or a node of an older version, needs --invite',
  ERR_SECURITY_MISSING: 'it does not hold the authority: make the token on a host that does, and join there',
  ERR_SECURITY_TOKEN: 'the token has expired, is for another name, or was made on another host: join where it was made, or get a new one',
  ERR_SECURITY_TOKEN_USED: 'another node has used the token: make a new one with dwcp trust invite. If that node is not yours, revoke it',
  ERR_SECURITY_LIMIT:
    'the cluster is full. It has at most 16,384 members, and 10,000 while a node may run 3.4.0: the file older-nodes in the identity there names those',
  ERR_SECURITY_NAME_TAKEN: 'another key has this name: choose another name, or revoke that member',
}

/**
 * Makes the identity in `directory` a member of a cluster. It is created if there is none. A listener of the cluster admits it for a
 * one-time token, which is not sent: it signs the request, and the request is tied to this connection (RFC 9266). If this is
 * interrupted, the same node can repeat it. If it is refused, no new identity is left. What the listener says about its group is
 * kept for `readGroupSettings`.
 *
 * @throws `ERR_SECURITY_TOKEN`; `ERR_SECURITY_UNTRUSTED` if another listener answers than the one that the token names; what
 * `requestEnrollment` and {@link installBundle} throw: `ERR_AMST_REJECTED` if the token is not accepted.
 * @public
 */
export async function joinCluster(directory: string, token: string, address: Address | string, options: JoinOptions = {}): Promise<Joined> {
  const { nodeId, postQuantum, signal, clock = systemClock } = options
  refuseUnknown('joinCluster', options, ['nodeId postQuantum signal clock'])
  const isNew = !hasIdentity(directory)
  using identity = await openIdentity(directory, { clock, ...(nodeId === undefined ? {} : { nodeId }) })
  const where = typeof address === 'string' ? address : writeAddress(address)
  const connection = { postQuantum, ...withoutUndefined({ signal }) }
  let isSent = false
  const bundle = await requestEnrollment(address, {
    ...connection,
    request: (chain, binding) => {
      verifyInviter(token, chain, clock.nowMs())
      isSent = true
      return identity.joinRequest(token, binding)
    },
  }).catch(async (error: unknown) => {
    // If only the answer was lost, the key has been admitted and must stay.
    const peerCode = isDwcpError(error) ? String(error.details['peerCode']) : ''
    const isRefused = !isSent || peerCode.startsWith('ERR_SECURITY_') || peerCode === 'ERR_AMST_TLS'
    if (isNew && isRefused) await discardIdentity(directory)
    const revoked = `the identity in ${directory} was revoked for good: join with a new directory`
    const cause = peerCode === 'ERR_SECURITY_REVOKED' ? revoked : CAUSES[peerCode]
    if (!isDwcpError(error) || cause === undefined) throw error
    throw new DwcpError(error.code, `${where} has refused with ${peerCode}: ${cause}`, { details: error.details, cause: error })
  })
  // The certificate comes last, so an identity that has one lacks nothing.
  const { cluster, isInvited, refusal } = await askForGroup(address, { identity, token, clock }, connection)
  if (cluster !== undefined) await updateGroupSettings(directory, { cluster, ...(isInvited && { members: [], join: where }) })
  const installed = await installBundle(directory, bundle, { token, clock })
  const warning = refusal && `this node will not be added to the group: ${refusal}`
  return { ...installed, ...withoutUndefined({ group: isInvited ? cluster : undefined, warning }) }
}
