import { X509Certificate } from 'node:crypto'
import { checkString } from '@dwcp/base'
import * as v from 'valibot'
import type { Authority } from './authority.js'
import { AUTHORITY_RECORD, GENERATIONS_MAX, type Generation, GenerationSchema } from './authority-state.js'
import { securityError } from './errors.js'
import { IDENTITY_RECORD } from './identity.js'
import { readKey } from './keys.js'
import type { NodeTrust } from './node-trust.js'
import { inOneStep, openRecordDirectory, type RecordDirectory, type RecordOptions, readRecord, writeRecord } from './record-file.js'
import { seal, unseal } from './sealed-box.js'
import { readTrustState } from './trust-reader.js'
import { openTrustStore } from './trust-store.js'
import { writeTrust } from './trust-writer.js'

const PREFIX = 'dwcp-authority-1.'
const Generations = v.pipe(v.array(GenerationSchema), v.minLength(1), v.maxLength(GENERATIONS_MAX))

/**
 * Encrypts the keys of the authority in `directory` for one member, given by its name or key id. With {@link acceptAuthority} that member
 * holds the authority too. Nobody else can read the text, so it may travel in the open. A shared key cannot be taken back.
 *
 * @throws `ERR_SECURITY_MISSING`; `ERR_SECURITY_NOT_ADMITTED` if the node is no member of the trusted domain.
 * @public
 */
export async function shareAuthority(directory: string, who: string, options: RecordOptions = {}): Promise<string> {
  checkString('who', who)
  const place = openRecordDirectory(directory, options)
  const state = readRecord(place, AUTHORITY_RECORD)
  if (state === undefined) throw securityError('ERR_SECURITY_MISSING', `${directory} has no authority: share it from a machine that has it`)
  const member = readTrustState(place).members.find(({ nodeId, keyId }) => nodeId === who || keyId === who)
  if (member?.domain !== 'trusted')
    throw securityError('ERR_SECURITY_NOT_ADMITTED', `"${who}" is no member of the trusted domain: "dwcp trust list" shows who is`)
  return PREFIX + seal(Buffer.from(JSON.stringify(state.generations)), Buffer.from(member.publicKey, 'base64url')).toString('base64url')
}

/** Whether a text claims to come from {@link shareAuthority}. Only {@link acceptAuthority} verifies it. */
export function isSharedAuthority(text: string): boolean {
  checkString('text', text)
  return text.trim().startsWith(PREFIX)
}

/**
 * Adds the keys that {@link shareAuthority} has encrypted for the identity in `directory` to those that are there. A node that runs on this
 * directory renews certificates from then on.
 *
 * @throws `ERR_SECURITY_SIGNATURE` if the text is altered or for another node; `ERR_SECURITY_UNTRUSTED` for the authority of another
 * cluster; `ERR_SECURITY_MISSING`.
 * @public
 */
export async function acceptAuthority(directory: string, text: string, given: RecordOptions = {}): Promise<void> {
  checkString('text', text)
  return addGenerations(directory, given, (place) => readShared(text, place))
}

/**
 * Does what {@link acceptAuthority} does, with the content of a holder's file `authority`, as a backup has it.
 *
 * @throws `ERR_SECURITY_NOT_ADMITTED` if `directory` is no member of the trusted domain; `ERR_SECURITY_CORRUPT`; `ERR_SECURITY_UNTRUSTED`
 * for the authority of another cluster; `ERR_SECURITY_MISSING`.
 * @public
 */
export async function adoptAuthority(directory: string, content: string, given: RecordOptions = {}): Promise<void> {
  checkString('content', content)
  return addGenerations(directory, given, (place) => {
    const nodeId = readRecord(place, IDENTITY_RECORD)?.nodeId
    if (readTrustState(place).members.find((member) => member.nodeId === nodeId)?.domain !== 'trusted')
      throw securityError('ERR_SECURITY_NOT_ADMITTED', `${directory} is no member of the trusted domain: "dwcp trust list" shows who is`)
    const staged = new Map([[AUTHORITY_RECORD.name, Buffer.from(content)]])
    return readRecord({ directory, staged }, AUTHORITY_RECORD)?.generations ?? []
  })
}

function addGenerations(directory: string, given: RecordOptions, read: (place: RecordDirectory) => readonly Generation[]): Promise<void> {
  return inOneStep(directory, given, async (options) => {
    using trust = await openTrustStore(directory, options)
    const place = openRecordDirectory(directory, options)
    const nowMs = options.clock?.nowMs() ?? Date.now()
    const shared = read(place).filter(({ certificate }) => Date.parse(new X509Certificate(certificate).validTo) > nowMs)
    // The oldest statements may be about an authority that has expired.
    await trust.accept(shared.slice(0, -1).flatMap(({ statements }) => statements))
    // Everyone can encrypt for this node. Only a holder has keys that belong to the trusted certificates.
    const trusted = trust.authorities().map((pem) => new X509Certificate(pem))
    const isTrusted = ({ certificate, privateKey }: Generation): boolean =>
      trusted.some((one) => one.raw.equals(new X509Certificate(certificate).raw) && one.checkPrivateKey(readKey(privateKey)))
    const added = shared.filter(isTrusted)
    if (added.length === 0) throw securityError('ERR_SECURITY_UNTRUSTED', `that is not the authority of cluster "${trust.cluster}"`)
    const state = readRecord(place, AUTHORITY_RECORD) ?? { cluster: trust.cluster, generations: [], issued: [] }
    const isNew = ({ certificate }: Generation): boolean => state.generations.every((held) => held.certificate !== certificate)
    const generations = [...added.filter(isNew), ...state.generations].sort((a, b) => b.generation - a.generation)
    // A holder keeps all members in `trust`.
    await writeTrust(place, readTrustState(place))
    await writeRecord(place, AUTHORITY_RECORD, { ...state, generations: generations.slice(0, GENERATIONS_MAX) })
  })
}

/** Whether the trust store knows a newer authority than this holder has, because another holder has rotated it. */
export function lacksAuthorityKey(authority: Authority, trust: NodeTrust): boolean {
  const held = authority.certificates().map((pem) => new X509Certificate(pem).fingerprint256)
  return trust
    .authorities()
    .slice(0, 1)
    .some((pem) => !held.includes(new X509Certificate(pem).fingerprint256))
}

function readShared(text: string, place: RecordDirectory): readonly Generation[] {
  const identity = readRecord(place, IDENTITY_RECORD)
  if (identity === undefined) throw securityError('ERR_SECURITY_MISSING', `${place.directory} has no identity`)
  try {
    const plain = unseal(Buffer.from(text.trim().slice(PREFIX.length), 'base64url'), readKey(identity.privateKey))
    return v.parse(Generations, JSON.parse(plain.toString()))
  } catch {
    // The error is not attached as the cause, because its message may quote the keys.
    throw securityError('ERR_SECURITY_SIGNATURE', `that authority is cut short, altered, or was not shared with "${identity.nodeId}"`)
  }
}
