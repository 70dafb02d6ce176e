import type { KeyId, Logger, NodeId, TrustDomain, TrustStore } from '@dwcp/interface'
import type { SecurityError } from './errors.js'
import type { RecordOptions } from './record-file.js'

/** Options of `createTrustStore` and `openTrustStore`. */
export interface TrustOptions extends RecordOptions {
  /** @defaultValue silent */
  readonly logger?: Logger
}

/** A node that this trust store has admitted. */
export interface Member {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  readonly roles: readonly string[]
  readonly domain: TrustDomain
  readonly admittedAtMs: number
}

/** The content of a trust store. None of it is secret. */
export interface TrustList {
  readonly members: readonly Member[]
  /** The revoked keys. An entry with a `serial` revokes only that certificate. */
  readonly revoked: readonly { readonly nodeId: NodeId; readonly keyId: KeyId; readonly serial?: string; readonly revokedAtMs: number }[]
  readonly invitations: readonly { readonly nodeId?: NodeId; readonly expiresAtMs: number; readonly usedBy?: KeyId }[]
}

/** Options of {@link NodeTrust.invite}: the rights of the node that uses the token. */
export interface InviteOptions {
  /** The only node name that may use the token. @defaultValue any free name */
  readonly nodeId?: NodeId
  /** @defaultValue none */
  readonly roles?: readonly string[]
  /** @defaultValue 'untrusted', and with `group` 'trusted' */
  readonly domain?: TrustDomain
  /** Whether the node that runs on this directory adds the joiner to its group, once: as a voter until there are five. @defaultValue false */
  readonly group?: boolean
  /** How long the token is valid, 1 s to 24 h. @defaultValue 10 minutes */
  readonly lifetimeMs?: number
}

/** A one-time token. Anyone who has it can join once, so give it only to the person it is meant for. */
export interface Invitation {
  readonly token: string
  readonly expiresAtMs: number
}

/** The list of admitted nodes. It is stored in files of a directory, which other processes may change at the same time. */
export interface NodeTrust extends Pick<TrustStore, 'cluster' | 'authenticate' | 'verify' | 'changes'>, Disposable {
  /** The authorities whose certificates are accepted, in PEM, newest first. */
  authorities(): readonly string[]
  list(): TrustList
  /** The members by their names. Unlike `list` it copies nothing, so a later admission may show in it. */
  membersByName(): ReadonlyMap<NodeId, Member>
  /** @throws `ERR_SECURITY_LIMIT`, `ERR_SECURITY_LOCKED`, RangeError. */
  invite(options?: InviteOptions): Promise<Invitation>
  /**
   * Admits the node that has signed with an unused token, and marks the token as used. A repeated request of the same node gets the same
   * answer.
   * @param binding - What the join request must be bound to, such as keying material of its connection.
   * @throws `ERR_SECURITY_TOKEN`, `ERR_SECURITY_TOKEN_USED`, `ERR_SECURITY_SIGNATURE`, `ERR_SECURITY_NAME_TAKEN`, `ERR_SECURITY_REVOKED`.
   */
  admit(joinRequest: string, binding?: Uint8Array): Promise<Member>
  /**
   * Applies statements that an authority has signed, all in one step. If one of them is forged or for another cluster, none is applied.
   * @returns errors of the statements that were skipped because they contradict this trust store: a revoked key, or a name that is taken.
   * @throws `ERR_SECURITY_SIGNATURE`, `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_EXPIRED`, `ERR_SECURITY_CLUSTER`.
   */
  accept(statements: readonly string[]): Promise<readonly SecurityError[]>
  /** The signed statements behind this list, for {@link accept} of another trust store: revocations, newer authorities, then members. */
  statements(): readonly string[]
  /** Gives the {@link statements} each time they change. A member that `changes` reports may get its signed statement only later. */
  statementChanges(): AsyncIterable<readonly string[]>
  /**
   * Revokes a member, given by its name or key id, for good. Its key is never admitted again.
   * @throws `ERR_SECURITY_NOT_ADMITTED`
   */
  revoke(who: string): Promise<void>
}
