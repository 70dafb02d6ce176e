import type { KeyObject } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { checkArray, checkBytes, checkObject, checkString, messageOf, SerialQueue, wrongType } from '@dwcp/base'
import {
  type Clock,
  type ClusterId,
  type KeyId,
  type Logger,
  type NodeId,
  type Principal,
  type SignedItem,
  silentLogger,
  systemClock,
  type TrustChange,
} from '@dwcp/interface'
import { applyStatements } from './apply-statements.js'
import { AUTHORITY_RECORD, issuingGeneration } from './authority-state.js'
import { readAuthority, verifyChain } from './chain.js'
import { ChangeStreams } from './change-streams.js'
import { type SecurityError, securityError } from './errors.js'
import { inviteToGroup, useGroupInvitation } from './group-records.js'
import { createToken, readJoinRequest } from './invitation.js'
import { isDomain, keyIdOf, publicKeyOf, rawPublicKey, verifyFor } from './keys.js'
import { checkName, checkRights } from './names.js'
import type { Invitation, InviteOptions, Member, NodeTrust, TrustList, TrustOptions } from './node-trust.js'
import { hasRecord, openRecordDirectory, type RecordDirectory, readRecord, revisionOf, withLock } from './record-file.js'
import { orderOf } from './signed-text.js'
import { checkStatements } from './statements.js'
import { openTrustReader, type TrustReader, type TrustSnapshot } from './trust-reader.js'
import {
  changesBetween,
  INVITATION_MAX_MS,
  invite,
  type MemberEntry,
  revoke,
  TRUST_RECORD,
  type TrustState,
  useInvitation,
} from './trust-state.js'
import { storeChange, writeTrust } from './trust-writer.js'

/** How often to check for changes by another process while nobody calls a method. */
const POLL_MS = 200
const MINUTE_MS = 60_000
const INVITATION_MINUTES = 10
const BATCH = 64

/**
 * Creates the trust store of a cluster. It trusts one authority (PEM) and has no members.
 * @throws `ERR_SECURITY_EXISTS`, `ERR_SECURITY_NAME`, `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_CLUSTER`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export async function createTrustStore(
  directory: string,
  { cluster, authority, ...options }: TrustOptions & { readonly cluster: ClusterId; readonly authority: string },
): Promise<NodeTrust> {
  checkName(cluster, 'the cluster')
  if (options.logger !== undefined) checkObject('logger', options.logger, 'error')
  const authorities = [readAuthority(authority, cluster).toString()]
  const place = openRecordDirectory(directory, options)
  await withLock(place, async () => {
    if (revisionOf(place, TRUST_RECORD) !== '') throw securityError('ERR_SECURITY_EXISTS', `${directory} has a trust store: open it`)
    await writeTrust(place, { cluster, authorities, members: [], revoked: [], invitations: [] })
  })
  return openTrustStore(directory, options)
}

/**
 * Opens the trust store in `directory`. All stores that a thread has open on one directory read its files once, and share their content.
 *
 * @example
 * ```ts
 * import { openTrustStore } from '@dwcp/security'
 * using trust = await openTrustStore('/var/lib/dwcp')
 * for (const { nodeId, domain } of trust.list().members) console.log(nodeId, domain)
 * ```
 * @throws `ERR_SECURITY_MISSING`, `ERR_SECURITY_CORRUPT`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export async function openTrustStore(directory: string, options: TrustOptions = {}): Promise<NodeTrust> {
  return new DirectoryTrust(openRecordDirectory(directory, options), options)
}

class DirectoryTrust implements NodeTrust {
  readonly #place: RecordDirectory
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #changeStreams: ChangeStreams<TrustChange>
  readonly #statementStreams: ChangeStreams<readonly string[]>
  /** Changes of this process take turns here. Otherwise they would poll for the lock, and some would give up. */
  readonly #updates = new SerialQueue()
  /** The keys that have been used, by their text. Reading those of all members at each change would cost more than the rest of it. */
  readonly #keys = new Map<string, KeyObject>()
  readonly #reader: TrustReader
  #snapshot: TrustSnapshot
  #lastReadError = ''

  constructor(place: RecordDirectory, { clock = systemClock, logger = silentLogger }: TrustOptions) {
    checkObject('logger', logger, 'error')
    this.#place = place
    this.#clock = clock
    this.#logger = logger
    this.#reader = openTrustReader(place)
    this.#snapshot = this.#reader.read()
    const source = { directory: place.directory, clock, pollMs: POLL_MS, poll: () => this.#poll() }
    this.#changeStreams = new ChangeStreams(source)
    this.#statementStreams = new ChangeStreams(source)
  }

  get cluster(): ClusterId {
    return this.#snapshot.state.cluster
  }

  authorities(): readonly string[] {
    return this.#refresh().state.authorities
  }

  authenticate(chain: readonly Uint8Array[], nowMs: number): Principal {
    const { state, authorities, members, revoked } = this.#refresh()
    const { nodeId, keyId, serial } = verifyChain(chain, { cluster: state.cluster, authorities, nowMs })
    if (revoked.has(keyId) || revoked.has(`${keyId} ${serial}`))
      throw securityError('ERR_SECURITY_REVOKED', `"${nodeId}" was revoked`, { details: { nodeId, keyId, serial } })
    const member = members.get(keyId)
    if (member?.nodeId !== nodeId) throw notAdmitted(nodeId, keyId)
    return { nodeId, keyId, roles: member.roles, domain: member.domain }
  }

  async verify(items: readonly SignedItem[]): Promise<readonly boolean[]> {
    checkArray('items', items)
    const { names } = this.#refresh()
    const results: boolean[] = []
    for (let first = 0; first < items.length; first += BATCH) {
      const batch = items.slice(first, first + BATCH).map(async ({ signer, domain, message, signature }) => {
        checkBytes('message', message)
        checkBytes('signature', signature)
        const member = names.get(signer)
        return member !== undefined && isDomain(domain) && (await verifyFor(domain, message, this.#keyOf(member), signature))
      })
      results.push(...(await Promise.all(batch)))
    }
    return results
  }

  changes(): AsyncIterable<TrustChange> {
    return this.#changeStreams.listen()
  }

  list(): TrustList {
    const { members, revoked, invitations } = this.#refresh().state
    return {
      members: members.map(memberOf),
      revoked: revoked.map(({ nodeId, keyId, serial, revokedAtMs }) => {
        return { nodeId, keyId, ...(serial === undefined ? {} : { serial }), revokedAtMs }
      }),
      invitations: invitations.map(({ nodeId, expiresAtMs, usedBy }) => {
        return { ...(nodeId === undefined ? {} : { nodeId }), expiresAtMs, ...(usedBy === undefined ? {} : { usedBy }) }
      }),
    }
  }

  membersByName(): ReadonlyMap<NodeId, Member> {
    return this.#refresh().names
  }

  async invite(options: InviteOptions = {}): Promise<Invitation> {
    checkObject('options', options)
    const { nodeId, roles = [], group = false, lifetimeMs = INVITATION_MINUTES * MINUTE_MS } = options
    const { domain = group ? 'trusted' : 'untrusted' } = options
    if (typeof group !== 'boolean') throw wrongType('group', 'true or false', group)
    if (group && domain !== 'trusted') throw new RangeError('a token for the group admits to the trusted domain, and to no other')
    if (typeof lifetimeMs !== 'number') throw wrongType('lifetimeMs', 'a number', lifetimeMs)
    if (!(lifetimeMs >= 1000 && lifetimeMs <= INVITATION_MAX_MS))
      throw new RangeError(`the lifetime of a token must be 1 s to 24 h, not ${lifetimeMs} ms`)
    if (nodeId !== undefined) checkName(nodeId, 'the node')
    checkRights(options)
    return this.#update(async (state) => {
      const nowMs = this.#clock.nowMs()
      // The token names the key that certifies the listener here. Another holder of the authority may have a newer one.
      const own = readRecord(this.#place, AUTHORITY_RECORD)
      const held = own && readAuthority(issuingGeneration(own, nowMs).certificate, own.cluster)
      const newest = held ?? this.#snapshot.authorities[0]
      if (newest === undefined) throw securityError('ERR_SECURITY_UNTRUSTED', 'this trust store knows no authority')
      const expiresAtMs = Math.floor(nowMs + lifetimeMs)
      const { token, publicKey } = createToken(keyIdOf(newest.publicKey))
      const entry = { publicKey, roles: [...roles], domain, expiresAtMs, ...(nodeId === undefined ? {} : { nodeId }) }
      const next = invite(state, entry, nowMs)
      if (group) await inviteToGroup(this.#place, publicKey, expiresAtMs, nowMs)
      return [next, { token, expiresAtMs }]
    })
  }

  async admit(joinRequest: string, binding?: Uint8Array): Promise<Member> {
    const { nodeId, publicKey, invitation } = await readJoinRequest(joinRequest, binding)
    const keyId = keyIdOf(publicKey)
    const order = { invitation, nodeId, keyId, publicKey: rawPublicKey(publicKey).toString('base64url') }
    return this.#update(async (state) => {
      const next = useInvitation(state, { ...order, nowMs: this.#clock.nowMs() })
      const member = next.members.find((one) => one.keyId === keyId)
      if (member === undefined) throw notAdmitted(nodeId, keyId)
      await useGroupInvitation(this.#place, invitation, keyId, this.#clock.nowMs())
      return [next, memberOf(member)]
    })
  }

  async accept(statements: readonly string[]): Promise<readonly SecurityError[]> {
    checkStatements(statements)
    // Each peer of a fleet that forms sends the same statements.
    const areKnown = (): boolean => {
      const { known } = this.#refresh()
      return statements.every((text) => known.has(text))
    }
    if (areKnown()) return []
    const nowMs = this.#clock.nowMs()
    const apply = async (state: TrustState): Promise<readonly [TrustState, readonly SecurityError[]]> => {
      const { authorities, known } = this.#snapshot
      const { next, skipped } = applyStatements(state, authorities, statements, nowMs, known)
      return [next, skipped]
    }
    return this.#updates.run(async () => (areKnown() ? [] : this.#updateNow(apply)))
  }

  statements(): readonly string[] {
    return [...this.#refresh().statements]
  }

  statementChanges(): AsyncIterable<readonly string[]> {
    return this.#statementStreams.listen()
  }

  async revoke(who: string): Promise<void> {
    checkString('who', who)
    return this.#update(async (state) => [revoke(state, who, this.#clock.nowMs()), undefined])
  }

  [Symbol.dispose](): void {
    this.#changeStreams.close()
    this.#statementStreams.close()
    this.#reader[Symbol.dispose]()
  }

  /** Changes the files under the lock. Every process then sees the new state. */
  #update<T>(change: (state: TrustState) => Promise<readonly [TrustState, T]>): Promise<T> {
    return this.#updates.run(() => this.#updateNow(change))
  }

  #updateNow<T>(change: (state: TrustState) => Promise<readonly [TrustState, T]>): Promise<T> {
    return withLock(this.#place, async () => {
      const { state } = this.#refresh()
      const [next, result] = await change(state)
      if (next !== state) await storeChange(this.#place, this.#reader.read(), next)
      this.#refresh()
      return result
    })
  }

  /** Gives the present content of the files. An older one is never used. */
  #refresh(): TrustSnapshot {
    const before = this.#snapshot
    const stored = this.#reader.read()
    if (stored.state === before.state) return before
    if (stored.members === before.members) {
      // Members were only appended, so the others need no comparison.
      this.#snapshot = { ...stored, revoked: before.revoked }
      for (const { nodeId, keyId } of stored.state.members.slice(before.state.members.length))
        this.#changeStreams.send(`admitted ${keyId}`, { kind: 'admitted', nodeId, keyId })
      this.#statementStreams.send('', stored.statements)
      return this.#snapshot
    }
    this.#snapshot = stored
    for (const change of changesBetween(before.state, this.#snapshot.state))
      this.#changeStreams.send(`${change.kind} ${'keyId' in change ? change.keyId : change.nodeId}`, change)
    if (this.#keys.size > 2 * this.#snapshot.members.size) this.#keys.clear()
    const { statements } = this.#snapshot
    if (!isDeepStrictEqual(statements, before.statements)) this.#statementStreams.send('', statements)
    this.#keepRevocations(before)
    return this.#snapshot
  }

  /** A file that lacks a revocation, or has an earlier admission of a member, is an older copy. It gets back what it lacks. */
  #keepRevocations(before: TrustSnapshot): void {
    const { revoked, state } = this.#snapshot
    const missing = [...before.revoked].filter((id) => !revoked.has(id))
    const isEarlier = ({ keyId, statement = '' }: MemberEntry): boolean => {
      const former = before.members.get(keyId)?.statement ?? ''
      return former !== statement && orderOf(statement) < orderOf(former)
    }
    if (state.cluster !== before.state.cluster || (missing.length === 0 && !state.members.some(isEarlier))) return
    this.#snapshot = { ...this.#snapshot, revoked: new Set([...revoked, ...missing]) }
    const repair = async (older: TrustState): Promise<readonly [TrustState, undefined]> => {
      const nowMs = this.#clock.nowMs()
      let { next } = applyStatements(older, before.authorities, before.statements, nowMs)
      for (const { keyId } of next.members) if (missing.includes(keyId)) next = revoke(next, keyId, nowMs)
      return [next, undefined]
    }
    this.#update(repair).catch((error: unknown) =>
      this.#logger.error({ error }, 'an older trust store was put back, and cannot be repaired'),
    )
  }

  #keyOf({ publicKey }: MemberEntry): KeyObject {
    const key = this.#keys.get(publicKey) ?? publicKeyOf(Buffer.from(publicKey, 'base64url'))
    this.#keys.set(publicKey, key)
    return key
  }

  #poll(): void {
    try {
      this.#refresh()
      this.#lastReadError = ''
    } catch (error) {
      // Every check fails until the file is readable again. Open sessions continue.
      const complaint = messageOf(error)
      if (complaint !== this.#lastReadError)
        this.#logger.error({ error }, 'the trust store cannot be read: new connections are refused until it is repaired')
      this.#lastReadError = complaint
    }
  }
}

const memberOf = ({ nodeId, keyId, roles, domain, admittedAtMs }: MemberEntry): Member => ({ nodeId, keyId, roles, domain, admittedAtMs })

function notAdmitted(nodeId: NodeId, keyId: KeyId): SecurityError {
  const text = `"${nodeId}" is not admitted here with that key: admit it by "dwcp trust add" or an invitation`
  return securityError('ERR_SECURITY_NOT_ADMITTED', text, { details: { nodeId, keyId } })
}

/** Whether `directory` contains a trust store. */
export const hasTrustStore = (directory: string): boolean => hasRecord(directory, TRUST_RECORD)
