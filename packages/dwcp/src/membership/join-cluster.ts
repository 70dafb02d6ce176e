import { requestEnrollment } from '@dwcp/amst'
import { type Address, type Clock, DwcpError, isDwcpError, type NodeId, systemClock } from '@dwcp/interface'
import { discardIdentity, hasIdentity, type Installation, installBundle, openIdentity, verifyInviter } from '@dwcp/security'

/** The options for joining a cluster. */
export interface JoinOptions {
  /** The name of a new identity. @defaultValue made from its key */
  readonly nodeId?: NodeId
  /** `'require'` allows only the post-quantum key exchange, as it does for a node. */
  readonly postQuantum?: 'require'
  readonly signal?: AbortSignal
  readonly clock?: Clock
}

/**
 * Makes the identity in `directory` a member of a cluster. It is created if there is none. A listener of the cluster admits it for a
 * one-time token, which is not sent: it signs the request, and the request is tied to this connection (RFC 9266). If this is
 * interrupted, the same node can repeat it. If it is refused, no new identity is left.
 *
 * @throws `ERR_SECURITY_TOKEN`; `ERR_SECURITY_UNTRUSTED` if another listener answers than the one that the token names; what
 * `requestEnrollment` and {@link installBundle} throw: `ERR_AMST_REJECTED` if the token is not accepted.
 * @public
 */
export async function joinCluster(
  directory: string,
  token: string,
  address: Address | string,
  { nodeId, postQuantum, signal, clock = systemClock }: JoinOptions = {},
): Promise<Installation> {
  const isNew = !hasIdentity(directory)
  using identity = await openIdentity(directory, { clock, ...(nodeId === undefined ? {} : { nodeId }) })
  let isSent = false
  const bundle = await requestEnrollment(address, {
    postQuantum,
    request: (chain, binding) => {
      verifyInviter(token, chain, clock.nowMs())
      isSent = true
      return identity.joinRequest(token, binding)
    },
    ...(signal === undefined ? {} : { signal }),
  }).catch(async (error: unknown) => {
    // If only the answer was lost, the key has been admitted and must stay.
    const isRefused = !isSent || (isDwcpError(error) && String(error.details['peerCode']).startsWith('ERR_SECURITY_'))
    if (isNew && isRefused) await discardIdentity(directory)
    if (!isDwcpError(error) || error.details['peerCode'] !== 'ERR_SECURITY_REVOKED') throw error
    const text = `the identity in ${directory} was revoked for good: join with a new directory`
    throw new DwcpError(error.code, text, { details: error.details, cause: error })
  })
  return installBundle(directory, bundle, { token, clock })
}
