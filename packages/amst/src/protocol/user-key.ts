// The default protection: mutual TLS with one key for each user, so that other users of the host stay out.
import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { constants, existsSync } from 'node:fs'
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { makeDirectory, messageOf, readStartSync, renameOver } from '@dwcp/base'
import { type CredentialSource, isDwcpError, type NodeId, type TlsCredentials } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { credentialsFromKey } from './user-certificates.js'

const FILE = 'key.pem'
const KEY_BYTES_MAX = 4096

/**
 * The option `tls` for an end that has chosen no protection, and nothing for any other. The user's key is made at its first use.
 * Whoever has it may take any name, and it is used on loopback only.
 *
 * @param stateHome - The key is in its folder `dwcp-user`. By default it is `${XDG_STATE_HOME:-~/.local/state}`.
 * @throws `ERR_AMST_TLS` if the key cannot be made or read, or is not this user's alone.
 * @public
 */
export async function defaultSecurity(
  nodeId: NodeId,
  options: { readonly [Name in 'tls' | 'trust' | 'plaintext' | 'postQuantum']?: unknown },
  stateHome?: string,
): Promise<{ readonly tls?: TlsCredentials }> {
  if (options.tls || options.plaintext || options.trust || options.postQuantum) return {}
  const userKeyPath = join(stateHome ?? (process.env['XDG_STATE_HOME'] || join(homedir(), '.local', 'state')), 'dwcp-user', FILE)
  try {
    if (!existsSync(userKeyPath)) await createKey(dirname(userKeyPath))
    const tls = { ...credentialsFromKey(await readKey(userKeyPath), nodeId), userKeyPath }
    return { tls }
  } catch (cause) {
    if (isDwcpError(cause)) throw cause
    const remedy = 'let XDG_STATE_HOME name a directory of this user, or give --identity or --plaintext ("tls" or "plaintext" in a program)'
    throw amstError('ERR_AMST_TLS', `this user's key cannot be kept in ${userKeyPath} (${messageOf(cause)}): ${remedy}`, { cause })
  }
}

/** The options with {@link defaultSecurity}. Others are not copied, since they may be getters of a class. */
export async function secured<Options extends Parameters<typeof defaultSecurity>[1]>(nodeId: NodeId, options: Options): Promise<Options> {
  const { tls } = await defaultSecurity(nodeId, options)
  return tls === undefined ? options : { ...options, tls }
}

/** The file of the user's key, if these credentials come from {@link defaultSecurity}. */
export const userKeyPathOf = (tls: TlsCredentials | CredentialSource | 'anonymous' | undefined): string | undefined =>
  typeof tls === 'object' && 'userKeyPath' in tls ? String(tls.userKeyPath) : undefined

/** Processes that start at the same time get the same key, because only the first rename succeeds. */
async function createKey(directory: string): Promise<void> {
  await makeDirectory(dirname(directory))
  const draft = await mkdtemp(`${directory}-`)
  try {
    const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })
    await writeFile(join(draft, FILE), pem, { mode: 0o600, flush: true })
    await renameOver(draft, directory)
  } catch (error) {
    await rm(draft, { recursive: true, force: true })
    if (!existsSync(join(directory, FILE))) throw error
  }
}

/** The open file is checked, so whoever may write to a directory above it cannot slip another one in. */
async function readKey(path: string): Promise<KeyObject> {
  const refuse = (why: string): Error =>
    amstError('ERR_AMST_TLS', `this user's key ${path} ${why}: delete its directory, and start this user's nodes again`)
  // Opening a planted pipe would otherwise wait for ever.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
  try {
    const status = await file.stat()
    // Windows has neither owners' numbers nor modes. There the rights of the user's profile protect the file.
    const user = process.geteuid?.()
    if (user !== undefined && status.uid !== user)
      throw amstError(
        'ERR_AMST_TLS',
        `the key ${path} belongs to the user ${status.uid}, and this is the user ${user}: run as that user, or let XDG_STATE_HOME name a directory of this one`,
      )
    if (user !== undefined && (status.mode & 0o077) !== 0) throw refuse(`is open to others (mode ${(status.mode & 0o777).toString(8)})`)
    const key = status.isFile() ? parsed(readStartSync(file.fd, KEY_BYTES_MAX)) : undefined
    if (key?.asymmetricKeyType !== 'ed25519') throw refuse('is damaged')
    return key
  } finally {
    await file.close()
  }
}

function parsed(pem: string): KeyObject | undefined {
  try {
    return createPrivateKey(pem)
  } catch {
    // OpenSSL's error gives no useful reason.
    return undefined
  }
}
