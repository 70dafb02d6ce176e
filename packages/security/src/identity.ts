import { type KeyObject, X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { checkBytes, checkString } from '@dwcp/base'
import { type Clock, type Identity, type KeyId, type NodeId, type SigningDomain, systemClock, type TlsCredentials } from '@dwcp/interface'
import * as v from 'valibot'
import { createRequest } from './certificates.js'
import { derFromPem, readAuthority, splitPem, verifyChain } from './chain.js'
import { ChangeStreams } from './change-streams.js'
import { securityError } from './errors.js'
import { createJoinRequest } from './invitation.js'
import { createKey, keyIdOf, keyPem, readKey, signFor } from './keys.js'
import { checkName } from './names.js'
import {
  hasRecord,
  openRecordDirectory,
  type RecordDirectory,
  type RecordKind,
  type RecordOptions,
  readRecord,
  revisionOf,
  withLock,
  writeRecord,
} from './record-file.js'
import { Name, Pem } from './statements.js'

/** Options of {@link openIdentity}. The name and the key are used when the identity is created. */
export interface IdentityOptions extends RecordOptions {
  /** @defaultValue the stored name; for a new identity `node-` and 12 digits of its key id */
  readonly nodeId?: NodeId
  /** PEM of an Ed25519 key, for a new identity. @defaultValue a new key */
  readonly privateKey?: string
}

/** The certificate that a node has installed. */
export interface InstalledCertificate {
  readonly cluster: string
  /** The certificate chain in PEM, the node's certificate first. */
  readonly certificate: string
  /** The certificates of the trusted authorities in PEM. */
  readonly authorities: string
  readonly serial: string
  readonly notBeforeMs: number
  readonly notAfterMs: number
  /** When the node should request the next certificate: after two thirds of the lifetime. */
  readonly renewAtMs: number
}

/** A node's private key and certificate, in two files of a directory. Printing the object does not reveal the key. */
export interface NodeIdentity extends Identity, Disposable {
  /** @throws `ERR_SECURITY_MISSING` if no certificate is installed. */
  credentials(): TlsCredentials
  /** Gives the new credentials each time that this or another process installs a certificate. */
  rotations(): AsyncIterable<TlsCredentials>
  /** Creates a PKCS #10 request (PEM) for an authority. Use it also to renew the certificate of the same key. */
  request(): Promise<string>
  /** @throws `ERR_SECURITY_TOKEN` */
  joinRequest(token: string, binding?: Uint8Array): Promise<string>
  /** The installed certificate, which may have expired; undefined if there is none. */
  certificate(): InstalledCertificate | undefined
  /**
   * Installs a certificate for this key. Open sessions continue.
   * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_EXPIRED`, `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_CLUSTER`, `ERR_SECURITY_NAME`, `ERR_SECURITY_KEY`.
   */
  install(issued: { readonly cluster: string; readonly certificate: string; readonly authorities: string }): Promise<void>
}

export const IDENTITY_RECORD: RecordKind<{ readonly nodeId: NodeId; readonly privateKey: string }> = {
  name: 'identity',
  schema: v.strictObject({ nodeId: Name, privateKey: Pem }),
}
const CERTIFICATE_RECORD: RecordKind<{ readonly cluster: string; readonly certificate: string; readonly authorities: string }> = {
  name: 'certificate',
  schema: v.strictObject({ cluster: Name, certificate: Pem, authorities: Pem }),
}

/** How often to check whether another process has installed a certificate. */
const POLL_MS = 1000
const NAME_DIGITS = 12

/**
 * Opens the identity in `directory`, or creates it if there is none.
 *
 * @example
 * ```ts
 * import { mkdtemp } from 'node:fs/promises'
 * import { tmpdir } from 'node:os'
 * import { join } from 'node:path'
 * import { openIdentity } from '@dwcp/security'
 * using identity = await openIdentity(join(await mkdtemp(join(tmpdir(), 'node-')), 'identity'), { nodeId: 'a' })
 * console.log(identity.nodeId, identity.keyId, await identity.request())
 * ```
 * @throws `ERR_SECURITY_CORRUPT`, `ERR_SECURITY_UNSAFE_FILE`, `ERR_SECURITY_KEY`; `ERR_SECURITY_EXISTS` if it has another name or key.
 * @public
 */
export async function openIdentity(directory: string, options: IdentityOptions = {}): Promise<NodeIdentity> {
  const place = openRecordDirectory(directory, options)
  if (options.nodeId !== undefined) checkString('nodeId', options.nodeId)
  const givenKey = options.privateKey === undefined ? undefined : readKey(options.privateKey)
  const record = readRecord(place, IDENTITY_RECORD) ?? (await withLock(place, () => createIdentity(place, options.nodeId, givenKey)))
  const key = readKey(record.privateKey)
  if (options.nodeId !== undefined && options.nodeId !== record.nodeId)
    throw securityError('ERR_SECURITY_EXISTS', `${directory} has the identity of "${record.nodeId}", not of "${options.nodeId}"`)
  if (givenKey !== undefined && keyIdOf(givenKey) !== keyIdOf(key))
    throw securityError('ERR_SECURITY_EXISTS', `${directory} has an identity with another key`)
  return new DirectoryIdentity(place, { nodeId: record.nodeId, key, clock: options.clock ?? systemClock })
}

async function createIdentity(
  place: RecordDirectory,
  nodeId: NodeId | undefined,
  givenKey: KeyObject | undefined,
): Promise<{ readonly nodeId: NodeId; readonly privateKey: string }> {
  // Another process may have created it before this one got the lock.
  const existing = readRecord(place, IDENTITY_RECORD)
  if (existing !== undefined) return existing
  const key = givenKey ?? createKey()
  const name = nodeId ?? `node-${keyIdOf(key).slice('sha-256:'.length).slice(0, NAME_DIGITS)}`
  const record = { nodeId: checkName(name, 'the node'), privateKey: keyPem(key) }
  await writeRecord(place, IDENTITY_RECORD, record)
  return record
}

/**
 * Removes an identity that has never had a certificate, such as one whose first request was refused, so that another name can be chosen.
 * One with a certificate stays.
 *
 * @public
 */
export async function discardIdentity(directory: string, options: RecordOptions = {}): Promise<void> {
  const place = openRecordDirectory(directory, options)
  if (!hasIdentity(directory)) return
  await withLock(place, async () => {
    if (!hasRecord(directory, CERTIFICATE_RECORD)) await place.disk.remove(join(directory, IDENTITY_RECORD.name))
  })
}

/** Whether `directory` contains an identity. */
export const hasIdentity = (directory: string): boolean => hasRecord(directory, IDENTITY_RECORD)

class DirectoryIdentity implements NodeIdentity {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  readonly #place: RecordDirectory
  readonly #key: KeyObject
  readonly #clock: Clock
  readonly #credentialStreams: ChangeStreams<TlsCredentials>
  #revision = ''
  #installed: InstalledCertificate | undefined

  constructor(place: RecordDirectory, { nodeId, key, clock }: { readonly nodeId: NodeId; readonly key: KeyObject; readonly clock: Clock }) {
    this.nodeId = nodeId
    this.keyId = keyIdOf(key)
    this.#place = place
    this.#key = key
    this.#clock = clock
    this.#credentialStreams = new ChangeStreams({ directory: place.directory, clock, pollMs: POLL_MS, poll: () => this.#poll() })
    this.certificate()
  }

  async sign(domain: SigningDomain, message: Uint8Array): Promise<Uint8Array> {
    checkString('domain', domain)
    checkBytes('message', message)
    return signFor(domain, message, this.#key)
  }

  credentials(): TlsCredentials {
    const installed = this.certificate()
    if (installed !== undefined) return new HiddenKey(this.#key, installed)
    const text = `"${this.nodeId}" has no certificate: take one from an authority by "dwcp identity request" and "dwcp identity install"`
    throw securityError('ERR_SECURITY_MISSING', text)
  }

  rotations(): AsyncIterable<TlsCredentials> {
    return this.#credentialStreams.listen()
  }

  request(): Promise<string> {
    return createRequest(this.nodeId, this.#key)
  }

  joinRequest(token: string, binding?: Uint8Array): Promise<string> {
    return createJoinRequest({ nodeId: this.nodeId, key: this.#key }, token, binding)
  }

  certificate(): InstalledCertificate | undefined {
    const place = this.#place
    const revision = revisionOf(place, CERTIFICATE_RECORD)
    if (revision === this.#revision) return this.#installed
    const record = readRecord(place, CERTIFICATE_RECORD)
    const installed = record && { ...record, ...validityOf(record.certificate) }
    const isNew = installed !== undefined && this.#installed?.serial !== installed.serial
    this.#installed = installed
    this.#revision = revision
    if (isNew) this.#credentialStreams.send('', new HiddenKey(this.#key, installed))
    return installed
  }

  async install({ cluster, certificate, authorities }: Parameters<NodeIdentity['install']>[0]): Promise<void> {
    checkName(cluster, 'the cluster')
    const roots = splitPem(authorities).map((pem) => readAuthority(pem, cluster))
    const chain = splitPem(certificate).map(derFromPem)
    const { nodeId, keyId } = verifyChain(chain, { cluster, authorities: roots, nowMs: this.#clock.nowMs() })
    const text = `the certificate is for "${nodeId}" with ${keyId}, and this is "${this.nodeId}" with ${this.keyId}`
    if (nodeId !== this.nodeId || keyId !== this.keyId) throw securityError('ERR_SECURITY_CERTIFICATE', text)
    const place = this.#place
    await withLock(place, () => writeRecord(place, CERTIFICATE_RECORD, { cluster, certificate, authorities }))
    this.certificate()
  }

  [Symbol.dispose](): void {
    this.#credentialStreams.close()
  }

  #poll(): void {
    try {
      this.certificate()
    } catch {
      // The file is missing or incomplete. Credentials in use stay valid, and the next caller of `certificate` gets the error.
    }
  }
}

/** Each handshake and each verification reads the key, and an export takes longer than a signature. */
const pems = new WeakMap<KeyObject, string>()

/** Credentials whose `key` is a getter on the prototype, so that copying, printing or serializing the object does not reveal it. */
class HiddenKey implements TlsCredentials {
  readonly cert: string
  readonly ca: string
  readonly #key: KeyObject

  constructor(key: KeyObject, { certificate, authorities }: InstalledCertificate) {
    this.#key = key
    this.cert = certificate
    this.ca = authorities
  }

  get key(): string {
    const pem = pems.get(this.#key) ?? keyPem(this.#key)
    pems.set(this.#key, pem)
    return pem
  }

  // Without this method `inspect` with `getters: true` would print the key.
  [inspect.custom](): object {
    return { cert: this.cert, ca: this.ca }
  }
}

function validityOf(pem: string): Pick<InstalledCertificate, 'serial' | 'notBeforeMs' | 'notAfterMs' | 'renewAtMs'> {
  const certificate = new X509Certificate(pem)
  const notBeforeMs = Date.parse(certificate.validFrom)
  const notAfterMs = Date.parse(certificate.validTo)
  const renewAtMs = notAfterMs - Math.floor((notAfterMs - notBeforeMs) / 3)
  return { serial: certificate.serialNumber.toLowerCase(), notBeforeMs, notAfterMs, renewAtMs }
}
