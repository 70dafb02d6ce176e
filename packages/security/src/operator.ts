import { checkObject, checkString } from '@dwcp/base'
import { type ClusterId, type KeyId, type NodeId, systemClock, type TrustDomain } from '@dwcp/interface'
import { createAuthority, hasAuthority, openAuthority } from './authority.js'
import { lacksAuthorityKey } from './authority-share.js'
import { readBundle } from './bundle.js'
import { readRequest } from './certificates.js'
import { readAuthority, splitPem } from './chain.js'
import { type SecurityError, securityError } from './errors.js'
import { updateGroupSettings } from './group-records.js'
import { type InstalledCertificate, openIdentity } from './identity.js'
import { isJoinRequest, readJoinRequest, readToken } from './invitation.js'
import { keyIdOf, rawPublicKey } from './keys.js'
import { checkRights } from './names.js'
import type { Member } from './node-trust.js'
import { requireReadableByAll } from './older-nodes.js'
import { hasRecord, inOneStep, type RecordOptions } from './record-file.js'
import { orderOf } from './signed-text.js'
import { admissionIn } from './statements.js'
import { TRUST_RECORD } from './trust-state.js'
import { createTrustStore, hasTrustStore, openTrustStore } from './trust-store.js'

// What operators and joining nodes do. An operator's directory has the cluster's authority, its trust store and the identity of a node.
// Each task changes all of these or, if it is refused, none.

/** Options of {@link enroll}. For a node with a token, `roles` and `domain` of the invitation apply instead. */
export interface EnrollOptions extends RecordOptions {
  /** @defaultValue none */
  readonly roles?: readonly string[]
  /** @defaultValue 'trusted' */
  readonly domain?: TrustDomain
  /** The lifetime of the certificate. @defaultValue 7 days */
  readonly lifetimeMs?: number
  /**
   * The connection that a join request must be bound to. With this option only join requests are accepted. @defaultValue none: a person has
   * carried the request
   */
  readonly binding?: Uint8Array
}

/** The admitted node and the bundle that it must install. */
export interface Enrolled {
  readonly member: Member
  readonly notAfterMs: number
  readonly bundle: string
}

/**
 * Creates a cluster's authority and trust store in `directory`, with the identity there as first member. The call can be repeated.
 * With `group`, `dwcp node` on that identity begins a group with itself as the only member.
 *
 * @throws `ERR_SECURITY_EXISTS` if that node already has a certificate; `ERR_SECURITY_CLUSTER`, `ERR_SECURITY_NAME`.
 * @public
 */
export async function foundCluster(
  directory: string,
  { cluster, nodeId, group, ...given }: RecordOptions & { readonly cluster: ClusterId; readonly nodeId?: NodeId; readonly group?: boolean },
): Promise<InstalledCertificate> {
  return inOneStep(directory, given, async (options) => {
    using identity = await openIdentity(directory, { ...options, ...(nodeId === undefined ? {} : { nodeId }) })
    const existing = identity.certificate()
    if (existing !== undefined)
      throw securityError('ERR_SECURITY_EXISTS', `${directory} is a member of cluster "${existing.cluster}" already`)
    const authority = hasAuthority(directory)
      ? await openAuthority(directory, options)
      : await createAuthority(directory, { ...options, cluster })
    if (authority.cluster !== cluster)
      throw securityError('ERR_SECURITY_CLUSTER', `${directory} has the authority of cluster "${authority.cluster}"`)
    if (!hasTrustStore(directory)) {
      using _made = await createTrustStore(directory, { ...options, cluster, authority: authority.certificates()[0] ?? '' })
    }
    if (group) await updateGroupSettings(directory, { members: [identity.nodeId] }, options)
    return certifyOwn(directory, options)
  })
}

/**
 * Admits a node and issues its certificate. A certificate request (PEM) is admitted on the operator's authority, a join request on that of
 * its token. The same node may call again, to renew its certificate or because the answer was lost.
 *
 * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_NAME_TAKEN`, `ERR_SECURITY_REVOKED`, `ERR_SECURITY_EXPIRED`; `ERR_SECURITY_TOKEN`,
 * `ERR_SECURITY_TOKEN_USED`, `ERR_SECURITY_SIGNATURE`; `ERR_SECURITY_MISSING` if there is no authority; `ERR_SECURITY_LIMIT`.
 * @public
 */
export async function enroll(directory: string, text: string, options: EnrollOptions = {}): Promise<Enrolled> {
  checkObject('options', options)
  checkRights(options)
  const { roles = [], domain = 'trusted', lifetimeMs, binding, ...given } = options
  // Only a token can authorise a request that came over a connection.
  if (binding !== undefined && !isJoinRequest(text)) throw securityError('ERR_SECURITY_TOKEN', 'that was not signed with a join token')
  // A caller whose request is not signed does not get the lock.
  const request = isJoinRequest(text) ? (await readJoinRequest(text, binding)).request : text
  const { nodeId, publicKey } = await readRequest(request)
  return inOneStep(directory, given, async (place) => {
    const authority = await openAuthority(directory, place)
    using trust = await openTrustStore(directory, place)
    const rawKey = rawPublicKey(publicKey).toString('base64url')
    const former = admissionIn(trust.statements(), rawKey)
    const before = trust.list().members.find(({ keyId }) => keyId === keyIdOf(publicKey))
    const joined = isJoinRequest(text) ? await trust.admit(text, binding) : undefined
    const { members, revoked } = trust.list()
    // Another holder of the authority may have revoked a former key of this name.
    for (const { keyId } of revoked.filter((one) => one.nodeId === nodeId && one.serial === undefined))
      await authority.revoke({ nodeId, keyId })
    const existing = members.find(({ keyId }) => keyId === keyIdOf(publicKey))
    // A renewal keeps the member's roles and domain, unless the operator gives others.
    const rights = joined ?? { roles: options.roles ?? existing?.roles ?? roles, domain: options.domain ?? existing?.domain ?? domain }
    // A renewal keeps the order too, so that a holder of the authority that has missed a change does not undo it.
    const isOrdered = joined === undefined && existing !== undefined && (options.roles ?? options.domain) !== undefined
    const isChange = isOrdered || (before !== undefined && (before.domain !== rights.domain || before.roles.join() !== rights.roles.join()))
    const order = isChange ? Math.max(orderOf(former ?? '') + 1, Math.ceil((given.clock ?? systemClock).nowMs())) : orderOf(former ?? '')
    const admission = await authority.admission({ nodeId, publicKey: rawKey, roles: rights.roles, domain: rights.domain, order })
    for (const refused of await trust.accept([admission])) throw refused
    const { certificate, notAfterMs } = await authority.issue(request, lifetimeMs === undefined ? {} : { lifetimeMs })
    const admitted = trust.list().members
    if (before === undefined) requireReadableByAll(directory, admitted.length, place)
    const member = admitted.find((one) => one.nodeId === nodeId)
    if (member === undefined) throw securityError('ERR_SECURITY_REVOKED', `"${nodeId}" was revoked meanwhile`)
    return { member, notAfterMs, bundle: authority.bundle(certificate, trust.statements()) }
  })
}

/**
 * Reads which node has made a certificate request (PEM), and verifies that its own key has signed it.
 *
 * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_NAME`.
 * @public
 */
export async function requestedBy(request: string): Promise<{ readonly nodeId: NodeId; readonly keyId: KeyId }> {
  const { nodeId, publicKey } = await readRequest(request)
  return { nodeId, keyId: keyIdOf(publicKey) }
}

/**
 * Revokes a member, given by its name or key id, in this trust store. An authority that is here signs statements for all others, too.
 *
 * @returns the statements, which the other trust stores take by {@link NodeTrust.accept}.
 * @throws `ERR_SECURITY_NOT_ADMITTED`
 * @public
 */
export async function revokeMember(directory: string, who: string, given: RecordOptions = {}): Promise<readonly string[]> {
  checkString('who', who)
  return inOneStep(directory, given, async (options) => {
    using trust = await openTrustStore(directory, options)
    const matches = ({ nodeId, keyId }: { readonly nodeId: NodeId; readonly keyId: KeyId }): boolean => nodeId === who || keyId === who
    const { members, revoked } = trust.list()
    const member = members.find(matches)
    // If the member is already revoked, an earlier call may have been interrupted here. The remaining steps are then repeated.
    const found = member ?? revoked.findLast(matches)
    if (member !== undefined || found === undefined) await trust.revoke(who)
    if (found === undefined || !hasAuthority(directory)) return []
    const authority = await openAuthority(directory, options)
    const statements = await authority.revoke({ nodeId: found.nodeId, keyId: found.keyId })
    await trust.accept(statements)
    return statements
  })
}

/**
 * Gives the cluster's authority a new key, adds it to this trust store, and issues a new certificate for the node here.
 *
 * @returns the statements that make the new key known to other trust stores before their nodes get their next bundle.
 * @throws `ERR_SECURITY_MISSING`, also if another holder has a newer key; `ERR_SECURITY_LIMIT` if eight keys are still valid.
 * @public
 */
export async function rotateAuthority(directory: string, given: RecordOptions = {}): Promise<readonly string[]> {
  return inOneStep(directory, given, async (options) => {
    const authority = await openAuthority(directory, options)
    using trust = await openTrustStore(directory, options)
    if (lacksAuthorityKey(authority, trust))
      throw securityError(
        'ERR_SECURITY_MISSING',
        'another machine has a newer key of the authority: rotate there, or run "dwcp trust share" there first. If it is lost, restore the authority from a backup that was taken after its rotation, or else create a new one (docs/operating/replace-a-host.md)',
      )
    const statements = await authority.rotate()
    await trust.accept(statements)
    await certifyOwn(directory, options)
    return statements
  })
}

/** The result of {@link installBundle}. */
export interface Installation {
  readonly nodeId: string
  readonly cluster: string
  readonly notAfterMs: number
  /** Errors of the statements that contradict this trust store and were therefore not applied. */
  readonly refused: readonly SecurityError[]
}

/**
 * Installs a bundle of an authority for the identity in `directory`, and updates the trust store there. The first bundle is trusted as it
 * is; with a `token` it must come from the authority that the token names. Later bundles are verified against the authorities that are
 * already trusted. After an interruption the call can be repeated.
 *
 * @throws `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_CLUSTER` and the errors of {@link NodeIdentity.install} and {@link NodeTrust.accept}.
 * @public
 */
export async function installBundle(
  directory: string,
  text: string,
  options: RecordOptions & { readonly token?: string } = {},
): Promise<Installation> {
  const { cluster, certificate, authorities, statements } = readBundle(text)
  checkObject('options', options)
  const { token, ...given } = options
  const bundleAuthorities = splitPem(authorities)
  const expectedAuthority = token === undefined ? undefined : readToken(token).authority
  const authority =
    expectedAuthority === undefined
      ? bundleAuthorities[0]
      : bundleAuthorities.find((pem) => keyIdOf(readAuthority(pem, cluster).publicKey) === expectedAuthority)
  if (authority === undefined) throw securityError('ERR_SECURITY_UNTRUSTED', 'the bundle is not from the authority that the token names')
  return inOneStep(directory, given, async (common) => {
    using identity = await openIdentity(directory, common)
    using trust = hasRecord(directory, TRUST_RECORD, common)
      ? await openTrustStore(directory, common)
      : await createTrustStore(directory, { ...common, cluster, authority })
    if (trust.cluster !== cluster)
      throw securityError('ERR_SECURITY_CLUSTER', `the bundle is for cluster "${cluster}", and ${directory} is of "${trust.cluster}"`)
    const refused = await trust.accept(statements)
    await identity.install({ cluster, certificate, authorities: trust.authorities().join('') })
    return { nodeId: identity.nodeId, cluster, notAfterMs: identity.certificate()?.notAfterMs ?? 0, refused }
  })
}

async function certifyOwn(directory: string, options: RecordOptions): Promise<InstalledCertificate> {
  using identity = await openIdentity(directory, options)
  const { bundle } = await enroll(directory, await identity.request(), options)
  await installBundle(directory, bundle, options)
  const installed = identity.certificate()
  if (installed === undefined) throw securityError('ERR_SECURITY_MISSING', `${directory} lost its certificate as it was installed`)
  return installed
}
