import { resolve } from 'node:path'
import type { Invitation } from '@dwcp/core/security'
import { DwcpError } from '@dwcp/interface'
import { usageError } from '../errors.js'
import type { Output } from '../terminal/output.js'

/** A join token, and the function that admits nodes which join with this or a later token. */
export interface OpenInvitation extends Invitation {
  readonly enroll: (request: string, binding: Uint8Array) => Promise<string>
}

/** Creates an invitation to the cluster whose authority is in `identity`, and prints each node that joins. @throws `ERR_CLI_USAGE` */
export async function openInvitation(identity: string | undefined, output: Output): Promise<OpenInvitation> {
  const { hasAuthority, openTrustStore } = await import('@dwcp/core/security')
  const directory = identity === undefined ? undefined : resolve(identity)
  if (directory === undefined || !hasAuthority(directory))
    throw usageError('--invite: give the --identity that holds the cluster’s authority: "dwcp trust init" makes one')
  using trust = await openTrustStore(directory)
  return { ...(await trust.invite()), enroll: admitTo(directory, output) }
}

/** Makes the function that admits nodes by their tokens, and prints each. */
export function admitTo(directory: string, output: Output): OpenInvitation['enroll'] {
  return async (request, binding) => {
    const { enroll, hasAuthority } = await import('@dwcp/core/security')
    // The authority may be shared with a node that runs, so this is asked each time.
    if (!hasAuthority(directory)) throw new DwcpError('ERR_SECURITY_MISSING', 'this node does not hold the authority')
    const { bundle, member } = await enroll(directory, request, { binding })
    output.tell(`${member.nodeId} has joined`, { event: 'joined', peer: member.nodeId, keyId: member.keyId })
    return bundle
  }
}

export const invitationText = ({ token, expiresAtMs }: Invitation): string =>
  `one node may join until ${new Date(expiresAtMs).toISOString()}: ${token}`

export const invitationRecord = (invitation: Invitation | undefined): Partial<Invitation> =>
  invitation === undefined ? {} : { token: invitation.token, expiresAtMs: invitation.expiresAtMs }
