import type { KeyObject } from 'node:crypto'
import { checkInteger, checkObject, checkString, wrongType } from '@dwcp/base'
import { type Clock, type ClusterId, type KeyId, type NodeId, systemClock, type TrustDomain } from '@dwcp/interface'
import * as v from 'valibot'
import {
  AUTHORITY_RECORD,
  type AuthorityState,
  checkNameAndKey,
  dropExpired,
  GENERATIONS_MAX,
  type Generation,
  type IssuedCertificate,
  issuingGeneration,
} from './authority-state.js'
import { writeBundle } from './bundle.js'
import { type Issuer, issueAuthority, issueNode, readRequest } from './certificates.js'
import { readAuthority } from './chain.js'
import { securityError } from './errors.js'
import { createKey, keyIdOf, keyIdOfText, keyPem, rawPublicKey, readKey } from './keys.js'
import { checkName, checkRights } from './names.js'
import {
  hasRecord,
  openRecordDirectory,
  type RecordDirectory,
  type RecordOptions,
  readRecord,
  revisionOf,
  withLock,
  writeRecord,
} from './record-file.js'
import { checkStatements, KeyIdText, PublicKeyText, type Statement, signStatement } from './statements.js'

/** Options of {@link createAuthority} and {@link openAuthority}. */
export type AuthorityOptions = RecordOptions

/** A new certificate for the node that requested it. */
export interface NewCertificate extends IssuedCertificate {
  /** The node's raw public key in base64url, as {@link Authority.admission} expects it. */
  readonly publicKey: string
  /** PEM. After a rotation the certificate that links the authority to its predecessor follows. */
  readonly certificate: string
}

/** A small certificate authority for one cluster. Its private keys never leave the file `authority` of its directory. */
export interface Authority {
  readonly cluster: ClusterId
  /** The authority's valid certificates in PEM, newest first. */
  certificates(): readonly string[]
  issued(): readonly IssuedCertificate[]
  /**
   * Certifies the key in a request (PEM), for `lifetimeMs` (1 minute to 1 year, and never past its own; @defaultValue 7 days).
   * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_NAME`, `ERR_SECURITY_NAME_TAKEN` if another key has a certificate for that name,
   * `ERR_SECURITY_REVOKED`, `ERR_SECURITY_EXPIRED` if the authority itself has expired, `ERR_SECURITY_LIMIT`, RangeError.
   */
  issue(request: string, options?: { readonly lifetimeMs?: number }): Promise<NewCertificate>
  /** Signs a statement that admits a node, for {@link NodeTrust.accept}. */
  admission(node: {
    readonly nodeId: NodeId
    readonly publicKey: string
    readonly roles?: readonly string[]
    readonly domain?: TrustDomain
    /** Of two admissions of one key, trust stores keep the one with the higher order. @defaultValue the time of day in ms */
    readonly order?: number
  }): Promise<string>
  /**
   * Revokes a node (all its keys), one key of it, or one certificate. A key may have been certified by another holder of the authority.
   * @returns the signed statements that trust stores need to refuse it.
   * @throws `ERR_SECURITY_NOT_ADMITTED` if no certificate was issued for it.
   */
  revoke(what: { readonly nodeId: NodeId; readonly keyId?: KeyId } | { readonly serial: string }): Promise<readonly string[]>
  /** Makes the bundle that a node installs. */
  bundle(certificate: string, statements: readonly string[]): string
  /**
   * Gives the authority a new key and certificate. Certificates of the old one stay valid until they expire, and trust stores that know
   * only the old one accept certificates of the new one. Wait for at least the lifetime of a certificate between two rotations.
   * @returns the signed statements that make the new certificate known to trust stores.
   * @throws `ERR_SECURITY_LIMIT` if eight of its keys are still valid.
   */
  rotate(): Promise<readonly string[]>
}

const MINUTE_MS = 60_000
const DAY_MS = 24 * 60 * MINUTE_MS
const NODE_DAYS = 7
const NODE_MAX_MS = 366 * DAY_MS
const AUTHORITY_DAYS = 5 * 366
/** Certificates start this much earlier, because the clocks of nodes may be behind. */
const BACKDATE_MS = 5 * MINUTE_MS
/** A cluster that was founded with a clock that is ahead by months still has a valid authority when the clock is right again. */
const FOUNDING_BACKDATE_MS = 2 * 366 * DAY_MS

/**
 * Makes the authority of a new cluster.
 * @throws `ERR_SECURITY_EXISTS`, `ERR_SECURITY_NAME`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export async function createAuthority(
  directory: string,
  { cluster, ...options }: AuthorityOptions & { readonly cluster: ClusterId },
): Promise<Authority> {
  checkName(cluster, 'the cluster')
  const { clock = systemClock } = options
  const place = openRecordDirectory(directory, options)
  await withLock(place, async () => {
    if (revisionOf(place, AUTHORITY_RECORD) !== '') throw securityError('ERR_SECURITY_EXISTS', `${directory} has an authority: open it`)
    const key = createKey()
    const certificate = await issueAuthority({ cluster, generation: 1, key, ...authorityValidity(clock, FOUNDING_BACKDATE_MS) })
    const first = { generation: 1, privateKey: keyPem(key), certificate, statements: [] }
    await writeRecord(place, AUTHORITY_RECORD, { cluster, generations: [first], issued: [] })
  })
  return openAuthority(directory, options)
}

/**
 * Opens the authority in `directory`.
 * @throws `ERR_SECURITY_MISSING`, `ERR_SECURITY_CORRUPT`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export async function openAuthority(directory: string, options: AuthorityOptions = {}): Promise<Authority> {
  return new DirectoryAuthority(openRecordDirectory(directory, options), options)
}

/** Whether `directory` contains an authority. */
export const hasAuthority = (directory: string): boolean => hasRecord(directory, AUTHORITY_RECORD)

/** Keeps no key in memory. Each call reads the file, so a rotation by another process takes effect at once. */
class DirectoryAuthority implements Authority {
  readonly cluster: ClusterId
  readonly #place: RecordDirectory
  readonly #clock: Clock

  constructor(place: RecordDirectory, { clock = systemClock }: AuthorityOptions) {
    this.#place = place
    this.#clock = clock
    this.cluster = this.#read().cluster
  }

  certificates(): readonly string[] {
    return this.#current(this.#read()).map(({ certificate }) => certificate)
  }

  issued(): readonly IssuedCertificate[] {
    return this.#read().issued
  }

  async issue(request: string, { lifetimeMs = NODE_DAYS * DAY_MS }: { readonly lifetimeMs?: number } = {}): Promise<NewCertificate> {
    if (typeof lifetimeMs !== 'number') throw wrongType('lifetimeMs', 'a number', lifetimeMs)
    if (!(lifetimeMs >= MINUTE_MS && lifetimeMs <= NODE_MAX_MS))
      throw new RangeError(`the lifetime of a certificate must be a minute to a year, not ${lifetimeMs} ms`)
    const { nodeId, publicKey } = await readRequest(request)
    const keyId = keyIdOf(publicKey)
    return this.#update(async (state) => {
      const nowMs = this.#clock.nowMs()
      checkNameAndKey(state, { nodeId, keyId }, nowMs)
      const newest = issuingGeneration(state, nowMs)
      const untilMs = Date.parse(readAuthority(newest.certificate, state.cluster).validTo)
      // Certificates give times in whole seconds.
      const notAfterMs = Math.floor(Math.min(nowMs + lifetimeMs, untilMs) / 1000) * 1000
      const order = { cluster: state.cluster, nodeId, publicKey, issuer: issuerOf(newest), notBeforeMs: nowMs - BACKDATE_MS, notAfterMs }
      const { certificate, serial } = await issueNode(order)
      const entry: IssuedCertificate = { nodeId, keyId, serial, notAfterMs }
      const chain = certificate + (newest.cross ?? '')
      const issued = [...dropExpired(state.issued, nowMs), entry]
      return [
        { ...state, issued },
        { ...entry, publicKey: rawPublicKey(publicKey).toString('base64url'), certificate: chain },
      ]
    })
  }

  async admission(node: Parameters<Authority['admission']>[0]): Promise<string> {
    const { nodeId, publicKey, roles = [], domain = 'trusted', order = Math.ceil(this.#clock.nowMs()) } = node
    checkInteger('order', order, { min: 0 })
    const { cluster, generations } = this.#read()
    checkName(nodeId, 'the node')
    checkRights(node)
    if (!v.is(PublicKeyText, publicKey)) throw wrongType('publicKey', 'the 32 bytes of a key in base64url', publicKey)
    checkNameAndKey(this.#read(), { nodeId, keyId: keyIdOfText(publicKey) }, this.#clock.nowMs())
    return signStatement({ kind: 'admit', cluster, nodeId, publicKey, roles: [...roles], domain }, privateKeyOf(generations[0]), order)
  }

  async revoke(what: Parameters<Authority['revoke']>[0]): Promise<readonly string[]> {
    checkObject('what is revoked', what)
    if ('serial' in what) checkString('serial', what.serial)
    else checkName(what.nodeId, 'the node')
    const keyId = 'serial' in what ? undefined : what.keyId
    if (keyId !== undefined && !v.is(KeyIdText, keyId)) throw wrongType('keyId', 'the id of a key', keyId)
    return this.#update(async (state) => {
      const matches = (entry: IssuedCertificate): boolean =>
        'serial' in what
          ? entry.serial === what.serial.toLowerCase()
          : entry.nodeId === what.nodeId && entry.keyId === (keyId ?? entry.keyId)
      const matching = state.issued.filter(matches)
      if (matching.length === 0 && keyId === undefined)
        throw securityError('ERR_SECURITY_NOT_ADMITTED', `this authority has issued nothing for ${JSON.stringify(what)}`)
      const revoked = { atMs: this.#clock.nowMs(), scope: 'serial' in what ? ('certificate' as const) : ('key' as const) }
      const issued = state.issued.map((entry) => (matches(entry) && entry.revoked?.scope !== 'key' ? { ...entry, revoked } : entry))
      const key = privateKeyOf(state.generations[0])
      const { cluster } = state
      const keyIds = keyId === undefined ? [...new Set(matching.map((entry) => entry.keyId))] : [keyId]
      const statements: readonly Statement[] =
        'serial' in what
          ? matching.map(({ nodeId, keyId: id, serial }) => ({ kind: 'revoke-certificate', cluster, nodeId, keyId: id, serial }))
          : keyIds.map((id) => ({ kind: 'revoke', cluster, nodeId: what.nodeId, keyId: id }))
      return [{ ...state, issued }, statements.map((statement) => signStatement(statement, key))]
    })
  }

  bundle(certificate: string, statements: readonly string[]): string {
    checkString('certificate', certificate)
    checkStatements(statements)
    const state = this.#read()
    const current = this.#current(state)
    const succession = current.flatMap((generation) => generation.statements)
    const authorities = current.map((generation) => generation.certificate).join('')
    return writeBundle({ cluster: state.cluster, certificate, authorities, statements: [...succession, ...statements] })
  }

  rotate(): Promise<readonly string[]> {
    return this.#update(async (state) => {
      const { cluster } = state
      const current = this.#current(state)
      if (current.length >= GENERATIONS_MAX) {
        const untilMs = Math.min(...current.map(({ certificate }) => Date.parse(readAuthority(certificate, cluster).validTo)))
        const text = `the authority has ${GENERATIONS_MAX} valid keys, and no more are allowed: the oldest ends on ${new Date(untilMs).toISOString()}`
        throw securityError('ERR_SECURITY_LIMIT', text)
      }
      // An expired key stays while there is room, since it may be the operator of a PBFT group.
      const kept = [...current, ...state.generations.filter((one) => !current.includes(one))].slice(0, GENERATIONS_MAX - 1)
      const former = current.length === 0 ? undefined : issuingGeneration(state, this.#clock.nowMs())
      const key = createKey()
      const order = { cluster, generation: (state.generations[0]?.generation ?? 0) + 1, key }
      const validity = authorityValidity(this.#clock, BACKDATE_MS)
      const certificate = await issueAuthority({ ...order, ...validity })
      const next: Generation = { generation: order.generation, privateKey: keyPem(key), certificate, statements: [] }
      if (former === undefined) return [{ ...state, generations: [next, ...kept] }, []]
      const untilMs = Date.parse(readAuthority(former.certificate, cluster).validTo)
      const shorter = { ...validity, notAfterMs: Math.min(validity.notAfterMs, untilMs) }
      const cross = await issueAuthority({ ...order, ...shorter, issuer: issuerOf(former) })
      const statements = [
        signStatement({ kind: 'authority', cluster, certificate }, privateKeyOf(former)),
        signStatement({ kind: 'authority', cluster, certificate: former.certificate }, key),
      ]
      return [{ ...state, generations: [{ ...next, cross, statements }, ...kept] }, statements]
    })
  }

  #current({ cluster, generations }: AuthorityState): readonly Generation[] {
    const nowMs = this.#clock.nowMs()
    return generations.filter(({ certificate }) => Date.parse(readAuthority(certificate, cluster).validTo) > nowMs)
  }

  #read(): AuthorityState {
    const { directory } = this.#place
    const state = readRecord(this.#place, AUTHORITY_RECORD)
    if (state === undefined) throw securityError('ERR_SECURITY_MISSING', `${directory} has no authority: make one with "dwcp trust init"`)
    return state
  }

  /** Changes the file under the lock. The new state is stored before the result is returned, so no certificate lacks a record. */
  #update<T>(change: (state: AuthorityState) => Promise<readonly [AuthorityState, T]>): Promise<T> {
    return withLock(this.#place, async () => {
      const [next, result] = await change(this.#read())
      await writeRecord(this.#place, AUTHORITY_RECORD, next)
      return result
    })
  }
}

function authorityValidity(clock: Clock, backdateMs: number): { readonly notBeforeMs: number; readonly notAfterMs: number } {
  const nowMs = clock.nowMs()
  return { notBeforeMs: nowMs - backdateMs, notAfterMs: nowMs + AUTHORITY_DAYS * DAY_MS }
}

function privateKeyOf(generation: Generation | undefined): KeyObject {
  if (generation === undefined) throw securityError('ERR_SECURITY_CORRUPT', 'the authority has no key')
  return readKey(generation.privateKey)
}

const issuerOf = (generation: Generation): Issuer => ({ key: privateKeyOf(generation), certificate: generation.certificate })
