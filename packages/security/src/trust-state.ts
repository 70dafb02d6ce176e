import type { X509Certificate } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { CLOCK_TOLERANCE_MS, codeOf } from '@dwcp/base'
import type { ClusterId, KeyId, NodeId, TrustChange, TrustDomain } from '@dwcp/interface'
import * as v from 'valibot'
import { readAuthority } from './chain.js'
import { type SecurityError, securityError } from './errors.js'
import { keyIdOf, keyIdOfText } from './keys.js'
import type { Member } from './node-trust.js'
import type { RecordKind } from './record-file.js'
import { orderOf } from './signed-text.js'
import { Domain, KeyIdText, Name, PublicKeyText, peekStatement, Roles, Serial, type Statement, Text } from './statements.js'

const MEMBERS_MAX = 16_384
const REVOKED_MAX = 20_000
const INVITATIONS_MAX = 1000
export const INVITATION_MAX_MS = 86_400_000
const AUTHORITIES_MAX = 8
/** Each authority signs a statement for its predecessor and one for its successor. */
const VOUCHERS_MAX = 2 * AUTHORITIES_MAX

export const TimeMs: v.GenericSchema<unknown, number> = v.pipe(v.number(), v.integer(), v.minValue(0))

export interface MemberEntry extends Member {
  /** The node's raw public key in base64url. */
  readonly publicKey: string
  /** The authority's signed statement that admitted the node. It is absent if a token admitted it. */
  readonly statement?: string
}

interface RevokedEntry {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  /** The serial number of a single revoked certificate. If it is absent, the whole key is revoked. */
  readonly serial?: string
  readonly revokedAtMs: number
  readonly statement?: string
}

interface InvitationEntry {
  /** The token's raw public key in base64url. */
  readonly publicKey: string
  readonly nodeId?: NodeId
  readonly roles: readonly string[]
  readonly domain: TrustDomain
  readonly expiresAtMs: number
  readonly usedBy?: KeyId
}

/** The content of a trust store's file. The functions of this module compute its next state and have no side effects. */
export interface TrustState {
  readonly cluster: ClusterId
  /** The trusted authorities in PEM, newest first. */
  readonly authorities: readonly string[]
  /** The signed statements in which authorities confirm each other, in the order in which they were applied. */
  readonly vouchers?: readonly string[]
  readonly members: readonly MemberEntry[]
  readonly revoked: readonly RevokedEntry[]
  readonly invitations: readonly InvitationEntry[]
}

const MemberSchema: v.GenericSchema<unknown, MemberEntry> = v.strictObject({
  nodeId: Name,
  keyId: KeyIdText,
  publicKey: PublicKeyText,
  roles: Roles,
  domain: Domain,
  admittedAtMs: TimeMs,
  statement: v.exactOptional(Text),
})
const RevokedSchema: v.GenericSchema<unknown, RevokedEntry> = v.strictObject({
  nodeId: Name,
  keyId: KeyIdText,
  serial: v.exactOptional(Serial),
  revokedAtMs: TimeMs,
  statement: v.exactOptional(Text),
})
const InvitationSchema: v.GenericSchema<unknown, InvitationEntry> = v.strictObject({
  publicKey: PublicKeyText,
  nodeId: v.exactOptional(Name),
  roles: Roles,
  domain: Domain,
  expiresAtMs: TimeMs,
  usedBy: v.exactOptional(KeyIdText),
})
const TrustSchema: v.GenericSchema<unknown, TrustState> = v.strictObject({
  cluster: Name,
  authorities: v.pipe(v.array(v.pipe(v.string(), v.maxLength(8192))), v.minLength(1), v.maxLength(AUTHORITIES_MAX)),
  vouchers: v.exactOptional(v.pipe(v.array(Text), v.maxLength(VOUCHERS_MAX))),
  members: v.pipe(v.array(MemberSchema), v.maxLength(MEMBERS_MAX)),
  revoked: v.pipe(v.array(RevokedSchema), v.maxLength(REVOKED_MAX)),
  invitations: v.pipe(v.array(InvitationSchema), v.maxLength(INVITATIONS_MAX)),
})

export const TRUST_RECORD: RecordKind<TrustState> = { name: 'trust', schema: TrustSchema }

/** @throws `ERR_SECURITY_REVOKED`, `ERR_SECURITY_NAME_TAKEN`, `ERR_SECURITY_LIMIT`. */
function admit(state: TrustState, entry: MemberEntry): TrustState {
  if (isRevoked(state, entry.keyId))
    throw securityError('ERR_SECURITY_REVOKED', `the key of "${entry.nodeId}" was revoked here, for good: admit it with a new key`)
  const holder = state.members.find(({ nodeId, keyId }) => nodeId === entry.nodeId || keyId === entry.keyId)
  if (holder === undefined) {
    checkLimit(state.members, MEMBERS_MAX, 'members')
    return { ...state, members: [...state.members, entry] }
  }
  if (holder.nodeId !== entry.nodeId || holder.keyId !== entry.keyId) {
    const text = `"${entry.nodeId}" cannot be admitted: "${holder.nodeId}" is a member with ${holder.keyId}: revoke that one first`
    throw securityError('ERR_SECURITY_NAME_TAKEN', text)
  }
  if (isSuperseded(state, entry.statement, holder.statement)) return state
  const merged = { ...entry, admittedAtMs: holder.admittedAtMs }
  if (isDeepStrictEqual(merged, holder)) return state
  return { ...state, members: state.members.map((member) => (member === holder ? merged : member)) }
}

/** Revokes a member, given by its name or key id. @throws `ERR_SECURITY_NOT_ADMITTED`, `ERR_SECURITY_LIMIT`. */
export function revoke(state: TrustState, who: string, nowMs: number): TrustState {
  const found = state.members.find(({ nodeId, keyId }) => nodeId === who || keyId === who)
  if (found === undefined) throw securityError('ERR_SECURITY_NOT_ADMITTED', `"${who}" is no member: "dwcp trust list" shows who is`)
  return revokeKey(state, { nodeId: found.nodeId, keyId: found.keyId, revokedAtMs: nowMs })
}

/** @throws `ERR_SECURITY_TOKEN`, `ERR_SECURITY_TOKEN_USED` and those of {@link admit}. */
export function useInvitation(
  state: TrustState,
  order: Pick<MemberEntry, 'nodeId' | 'publicKey' | 'keyId'> & { readonly invitation: string; readonly nowMs: number },
): TrustState {
  const { invitation, nodeId, publicKey, keyId, nowMs } = order
  const found = state.invitations.find((one) => one.publicKey === invitation)
  if (found === undefined)
    throw securityError('ERR_SECURITY_TOKEN', 'the join token is not known here, or was withdrawn: ask for a new one')
  if (found.usedBy !== undefined && found.usedBy !== keyId)
    throw securityError('ERR_SECURITY_TOKEN_USED', 'the join token has been used by another node: if that was none of yours, revoke it')
  // The node may repeat its request because the answer was lost. It is still a member, unless it was revoked since.
  if (found.usedBy === keyId && state.members.some((member) => member.keyId === keyId && member.nodeId === nodeId)) return state
  // One that ends later than any may last was made by a clock which was ahead.
  if (nowMs >= found.expiresAtMs || found.expiresAtMs > nowMs + INVITATION_MAX_MS + CLOCK_TOLERANCE_MS)
    throw securityError('ERR_SECURITY_TOKEN', 'the join token has expired: ask for a new one')
  if (found.nodeId !== undefined && found.nodeId !== nodeId)
    throw securityError('ERR_SECURITY_TOKEN', `the join token is for "${found.nodeId}", not for "${nodeId}"`)
  const { roles, domain } = found
  const admitted = admit(state, { nodeId, keyId, publicKey, roles, domain, admittedAtMs: nowMs })
  return { ...admitted, invitations: admitted.invitations.map((one) => (one === found ? { ...one, usedBy: keyId } : one)) }
}

/** Adds an invitation and drops the expired ones. @throws `ERR_SECURITY_LIMIT` */
export function invite(state: TrustState, invitation: InvitationEntry, nowMs: number): TrustState {
  const invitations = state.invitations.filter(({ expiresAtMs }) => expiresAtMs > nowMs)
  checkLimit(invitations, INVITATIONS_MAX, 'invitations')
  return { ...state, invitations: [...invitations, invitation] }
}

/** Applies a verified statement. @throws as {@link admit}; `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_CLUSTER`. */
export function applyStatement(state: TrustState, statement: Statement, text: string, nowMs: number): TrustState {
  const { nodeId, keyId } = { nodeId: '', keyId: '', ...statement }
  switch (statement.kind) {
    case 'admit': {
      const { publicKey, roles, domain } = statement
      return admit(state, { nodeId, keyId: keyIdOfText(publicKey), publicKey, roles, domain, admittedAtMs: nowMs, statement: text })
    }
    case 'revoke':
      return revokeKey(state, { nodeId, keyId, revokedAtMs: nowMs, statement: text })
    case 'revoke-certificate':
      return revokeKey(state, { nodeId, keyId, serial: statement.serial, revokedAtMs: nowMs, statement: text })
    case 'authority':
      return addAuthority(state, statement.certificate, text, nowMs)
  }
}

/** Adds an authority and drops expired ones. The newest comes first; of two that began in the same second, the last added. */
function addAuthority(state: TrustState, certificate: string, text: string, nowMs: number): TrustState {
  if (state.vouchers?.includes(text)) return state
  const added = readAuthority(certificate, state.cluster)
  const previous = state.authorities.map((pem) => readAuthority(pem, state.cluster))
  const known = previous.some(({ fingerprint256 }) => fingerprint256 === added.fingerprint256) ? previous : [added, ...previous]
  const current = known.filter(({ validTo }) => Date.parse(validTo) > nowMs)
  checkLimit(current, AUTHORITIES_MAX + 1, 'authorities')
  const newestFirst = current.toSorted((a, b) => notBeforeOf(b) - notBeforeOf(a))
  const vouchers = [...(state.vouchers ?? []), text].slice(-VOUCHERS_MAX)
  return { ...state, authorities: newestFirst.map((one) => one.toString()), vouchers }
}

const notBeforeOf = (certificate: X509Certificate): number => Date.parse(certificate.validFrom)

function revokeKey(state: TrustState, entry: RevokedEntry): TrustState {
  const previous = state.revoked.find(({ keyId, serial }) => keyId === entry.keyId && serial === entry.serial)
  if (isSuperseded(state, entry.statement, previous?.statement)) return state
  const merged = previous === undefined ? entry : { ...entry, revokedAtMs: previous.revokedAtMs }
  if (previous !== undefined && isDeepStrictEqual(merged, previous)) return state
  const others = state.revoked.filter((one) => one !== previous)
  checkLimit(others, REVOKED_MAX, 'revocations')
  const members = entry.serial === undefined ? state.members.filter(({ keyId }) => keyId !== entry.keyId) : state.members
  return { ...state, members, revoked: [...others, merged] }
}

/**
 * Whether a statement yields to the one that is held on the same subject. Any member can repeat an older admission, which must not give
 * back what a later one has taken away. After a rotation the same is signed again, and peers would swap the two texts for ever.
 */
function isSuperseded({ authorities, cluster }: TrustState, text: string | undefined, held: string | undefined): boolean {
  if (text === undefined || held === undefined) return false
  if (orderOf(text) !== orderOf(held)) return orderOf(text) < orderOf(held)
  const signers = authorities
    .map((pem) => readAuthority(pem, cluster))
    .map((one) => ({ keyId: keyIdOf(one.publicKey), notBeforeMs: notBeforeOf(one) }))
    // All stores must rank two authorities of the same second alike.
    .sort((a, b) => a.notBeforeMs - b.notBeforeMs || (a.keyId < b.keyId ? -1 : 1))
  const rankOf = (statement: string): number => signers.map(({ keyId }) => keyId).indexOf(peekStatement(statement).kid)
  // Two holders may each have admitted a node for the first time. Of two changes in one millisecond, the last one counts.
  return rankOf(text) === rankOf(held) ? orderOf(text) === 0 && text < held : rankOf(text) < rankOf(held)
}

const isRevoked = (state: TrustState, keyId: KeyId): boolean =>
  state.revoked.some((entry) => entry.keyId === keyId && entry.serial === undefined)

/** The changes from one state to the next, for those who follow the trust store. */
export function changesBetween(before: TrustState, after: TrustState): readonly TrustChange[] {
  const changes: TrustChange[] = []
  const known = new Set(before.revoked.map(({ keyId, serial }) => `${keyId} ${serial}`))
  for (const { nodeId, keyId, serial } of after.revoked) {
    if (!known.has(`${keyId} ${serial}`)) changes.push({ kind: 'revoked', nodeId, keyId })
  }
  const members = new Map(before.members.map((member) => [member.keyId, member]))
  for (const { nodeId, keyId, roles, domain } of after.members) {
    const previous = members.get(keyId)
    if (previous === undefined) changes.push({ kind: 'admitted', nodeId, keyId })
    else if (previous.domain !== domain) changes.push({ kind: 'role', nodeId, roles, domain })
    else if (previous.roles.join(' ') !== roles.join(' ')) changes.push({ kind: 'role', nodeId, roles })
  }
  // A member can also disappear because the file was edited or an old copy was restored. It is then reported as revoked.
  const left = new Set([...after.members, ...after.revoked].map(({ keyId }) => keyId))
  for (const { nodeId, keyId } of before.members) if (!left.has(keyId)) changes.push({ kind: 'revoked', nodeId, keyId })
  return changes
}

function checkLimit(list: readonly unknown[], most: number, what: string): void {
  if (list.length >= most)
    throw securityError('ERR_SECURITY_LIMIT', `there are ${list.length} ${what}, and no more than ${most} are allowed`)
}

/** Whether a statement was refused because it contradicts this trust store, and not because it is forged. */
export const isTrustConflict = (error: unknown): error is SecurityError =>
  ['ERR_SECURITY_REVOKED', 'ERR_SECURITY_NAME_TAKEN'].includes(codeOf(error))
