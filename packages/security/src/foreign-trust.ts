import { checkObject } from '@dwcp/base'
import type { ClusterId, KeyId, NodeId } from '@dwcp/interface'
import { applyStatements, statementsOf } from './apply-statements.js'
import { readAuthority, splitPem, verifyChain } from './chain.js'
import { securityError } from './errors.js'
import { checkStatements } from './statements.js'
import type { TrustState } from './trust-state.js'

/** What is known of the authority of another cluster. */
export interface ForeignTrust {
  /** Its certificates in PEM, with those that rotations have added. */
  readonly authorities: readonly string[]
  /** The statements that were verified. */
  readonly statements: readonly string[]
  /** Verifies a chain in DER against this cluster's authority alone. @throws `ERR_SECURITY_*` */
  verify(chain: readonly Uint8Array[], nowMs: number): { readonly nodeId: NodeId; readonly keyId: KeyId }
}

/**
 * Applies the signed rotations and revocations of another cluster to its authority (PEM). A statement that this authority has not signed
 * is left out.
 *
 * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_CLUSTER` if the authority is not that of the cluster.
 */
export function foreignTrust(
  card: { readonly cluster: ClusterId; readonly authority: string; readonly statements: readonly string[] },
  nowMs: number,
): ForeignTrust {
  checkObject('card', card)
  checkStatements(card.statements)
  const { cluster, authority, statements } = card
  let state: TrustState = { cluster, authorities: splitPem(authority), members: [], revoked: [], invitations: [] }
  let authorities = state.authorities.map((pem) => readAuthority(pem, cluster))
  // Each round may add the authority that has signed further statements.
  for (let known = 0; known < authorities.length;) {
    known = authorities.length
    for (const statement of statements) {
      try {
        state = applyStatements(state, authorities, [statement], nowMs).next
      } catch {
        // It is forged, or its signer is not known yet.
      }
    }
    authorities = state.authorities.map((pem) => readAuthority(pem, cluster))
  }
  return {
    authorities: state.authorities,
    statements: statementsOf(state),
    verify(chain, atMs) {
      const { keyId, nodeId, serial } = verifyChain(chain, { cluster, authorities, nowMs: atMs })
      if (state.revoked.some((one) => one.keyId === keyId && (one.serial ?? serial) === serial))
        throw securityError('ERR_SECURITY_REVOKED', `"${nodeId}" of cluster "${cluster}" was revoked`)
      return { nodeId, keyId }
    },
  }
}
