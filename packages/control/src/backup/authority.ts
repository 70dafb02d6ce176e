import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import {
  checkObject,
  checkOneOf,
  checkString,
  makeDirectory,
  readFileLimited,
  renameOver,
  replaceFile,
  syncDirectory,
  system,
} from '@dwcp/base'
import {
  adoptAuthority,
  enroll,
  hasTrustStore,
  installBundle,
  openIdentity,
  openTrustStore,
  revokeMember,
  updateGroupSettings,
  wholeTrustFile,
} from '@dwcp/core/internal/security'
import { isDwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import { parseJson } from '../store/store.js'
import { keyFrom, NONCE_BYTES, SALT_BYTES, TAG_BYTES, wrongPassphrase } from './encryption.js'
import { hasPart, type Manifest } from './manifest.js'
import { Place } from './place.js'
import { askForRights, type RightsChoice } from './since-backup.js'
import { restoreFrom } from './sound-backup.js'

/** The identity of the holder goes along, since the trust store admits others only by the word of a member. */
const FILES = ['authority', 'trust', 'identity', 'certificate'] as const
const Files = v.record(v.picklist(FILES), v.string())
export const LIMIT: { readonly maxBytes: number } = { maxBytes: 1 << 30 }

/** Encrypts the directory of an identity that holds the authority. */
export async function sealAuthority(directory: string, passphraseFile: string): Promise<Uint8Array> {
  const files: Record<string, string> = {}
  for (const name of FILES)
    files[name] = String(name === 'trust' ? wholeTrustFile(directory) : await readFileLimited(join(directory, name), LIMIT))
  return seal(files, passphraseFile)
}

export const openAuthority = (file: string, passphraseFile: string): Promise<Readonly<Record<string, string>>> =>
  unseal(file, passphraseFile, Files)

/** The keys that encrypt the secrets of the store. */
export const sealSecretKeys = (keys: readonly string[], passphraseFile: string): Promise<Uint8Array> => seal(keys, passphraseFile)

export const openSecretKeys = (file: string, passphraseFile: string): Promise<readonly string[]> =>
  unseal(file, passphraseFile, v.array(v.string()))

async function seal(content: object, passphraseFile: string): Promise<Uint8Array> {
  const salt = randomBytes(SALT_BYTES)
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv('aes-256-gcm', await keyFrom(passphraseFile, salt), nonce)
  return Buffer.concat([salt, nonce, cipher.update(JSON.stringify(content)), cipher.final(), cipher.getAuthTag()])
}

async function unseal<Content>(file: string, passphraseFile: string, schema: v.GenericSchema<unknown, Content>): Promise<Content> {
  const sealed = await readFileLimited(file, LIMIT)
  const key = await keyFrom(passphraseFile, sealed.subarray(0, SALT_BYTES))
  const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(SALT_BYTES, SALT_BYTES + NONCE_BYTES))
  try {
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES))
    return v.parse(
      schema,
      parseJson(Buffer.concat([decipher.update(sealed.subarray(SALT_BYTES + NONCE_BYTES, -TAG_BYTES)), decipher.final()])),
    )
  } catch {
    throw wrongPassphrase(passphraseFile)
  }
}

/** The options of {@link restoreAuthority}. */
export interface RestoreAuthorityOptions {
  /** The absolute path of a directory, or `restic:` and a repository. */
  readonly from: string
  /** Takes the last backup before this time. @defaultValue the last one */
  readonly at?: string | undefined
  readonly passphraseFile: string
  /** Whether the other members of the backup's trust store stay admitted, or are revoked. A new identity needs it if there are any. */
  readonly rights?: RightsChoice | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * Makes `directory` the identity of the node that wrote a backup, with the authority and the trust store. It needs no running node.
 * If `directory` is a trusted member of that cluster already, it keeps its identity, and gains only the authority.
 *
 * @returns the backup, and the name that the node must have.
 * @throws `ERR_CONTROL_BACKUP`, `ERR_CONTROL_BACKUP_DAMAGED`
 */
export async function restoreAuthority(
  directory: string,
  options: RestoreAuthorityOptions,
): Promise<{ readonly id: string; readonly node: string }> {
  checkString('directory', directory)
  checkObject('options', options)
  const { at, from, passphraseFile, rights, signal = new AbortController().signal } = options
  checkString('from', from)
  checkString('passphraseFile', passphraseFile)
  if (rights !== undefined) checkOneOf('rights', rights, ['restore', 'drop'])
  const isMember = hasTrustStore(directory)
  if (!isMember && existsSync(directory) && (await readdir(directory)).length > 0)
    throw backupError(`${directory} is not empty: an identity is never replaced`)
  const work = await mkdtemp(join(tmpdir(), 'dwcp-restore-'))
  await using _removed = { [Symbol.asyncDispose]: () => rm(work, { recursive: true, force: true }) }
  const { added, files, id, node } = await restoreFrom(new Place(from, { work, passphraseFile, signal }), { at }, async (backup) => {
    const { manifest } = backup
    if (!hasPart(manifest, 'authority'))
      throw backupError(
        `the backup ${manifest.id} was taken without a passphrase, so it has no authority: choose another one with --at, or make a new cluster with dwcp trust init`,
      )
    for (const { name } of manifest.parts) await backup.verify(name)
    return { ...manifest, files: await openAuthority(await backup.file('authority'), passphraseFile) }
  })
  if (isMember) return { id, node: await addAuthority(directory, files) }
  await writeIdentity(directory, files, async (draft) => {
    await settleMembers(draft, { id, node }, rights)
    if (added !== undefined) await updateGroupSettings(draft, { added })
  })
  return { id, node }
}

/** Gives the authority of a backup to the member in `directory`. No other file ever has the keys. @returns the name of that member. */
async function addAuthority(directory: string, { authority = '' }: Readonly<Record<string, string>>): Promise<string> {
  using identity = await openIdentity(directory)
  await adoptAuthority(directory, authority).catch((error: unknown) => {
    if (!isDwcpError(error, 'ERR_SECURITY_UNTRUSTED')) throw error
    throw backupError(`${directory} is a member of another cluster than the one of this backup: an identity is never replaced`)
  })
  // A joiner believes only a certificate of the key that its token names, and the authority may have been rotated since the last one.
  await installBundle(directory, (await enroll(directory, await identity.request())).bundle)
  return identity.nodeId
}

/** The trust store of a backup still admits each member that was revoked later. */
async function settleMembers(
  directory: string,
  { id, node }: Pick<Manifest, 'id' | 'node'>,
  rights: RightsChoice | undefined,
): Promise<void> {
  using trust = await openTrustStore(directory)
  const others = trust.list().members.filter(({ nodeId }) => nodeId !== node)
  if (others.length === 0 || rights === 'restore') return
  if (rights === undefined) throw backupError(askForRights(id, others.map(({ nodeId }) => nodeId).join(', ')))
  for (const { keyId } of others) await revokeMember(directory, keyId)
}

/** A failure leaves none of the keys behind. What a killed command leaves has a name that its repetition knows. */
async function writeIdentity(
  directory: string,
  files: Readonly<Record<string, string>>,
  finish: (draft: string) => Promise<void>,
): Promise<void> {
  const parent = dirname(resolve(directory))
  // Windows cannot rename onto a folder, and the one that the user has made may have the access list that guards the keys.
  const isInPlace = !system().hasModes && existsSync(directory)
  const draft = isInPlace ? directory : `${resolve(directory)}.unfinished`
  if (!isInPlace) {
    await makeDirectory(parent)
    await rm(draft, { recursive: true, force: true })
    await mkdir(draft, { mode: 0o700 })
  }
  try {
    for (const [name, text] of Object.entries(files)) await replaceFile(join(draft, name), (file) => file.writeFile(text), { mode: 0o600 })
    await finish(draft)
    if (!isInPlace) await renameOver(draft, directory)
  } catch (error) {
    for (const path of isInPlace ? FILES.map((name) => join(draft, name)) : [draft]) await rm(path, { recursive: true, force: true })
    throw error
  }
  await syncDirectory(parent)
}
