import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { credentialsOf } from '@dwcp/base'
import type { CredentialSource, PeerTrust, TlsCredentials } from '@dwcp/interface'
import type { Command } from '../command.js'
import { usageError } from '../errors.js'
import { readText } from '../files/text-files.js'
import { IDENTITY, USER } from '../files/unit-files.js'
import { stateRoot } from './state-directory.js'

export interface PostQuantumFlag {
  readonly postQuantum?: 'require'
}

export interface SecurityFlags extends PostQuantumFlag, IdentityFlag {
  readonly tlsKey?: string
  readonly tlsCert?: string
  readonly tlsCa?: string
  readonly plaintext?: boolean | string
}

export type Security = PostQuantumFlag & Credentials

type Credentials =
  | { readonly tls: TlsCredentials | CredentialSource }
  | { readonly tls: CredentialSource & { readonly nodeId: string }; readonly trust: PeerTrust }
  | { readonly plaintext?: true | 'trusted-network' }

export interface IdentityFlag {
  readonly identity?: string
}

export function addSecurityFlags(command: Command): Command {
  return addPostQuantumFlag(command)
    .option('--identity <directory>', 'mutual TLS 1.3 with the key, the certificate and the trust store in this directory')
    .option('--tls-key <file>', 'the private key (PEM); with --tls-cert and --tls-ca it enables mutual TLS 1.3')
    .option('--tls-cert <file>', 'the certificate (PEM); its CN is the name of the node')
    .option('--tls-ca <file>', 'the certificates of the accepted authorities (PEM)')
    .option(
      '--plaintext [scope]',
      'no TLS, so every user of this host gets in; with the scope trusted-network, everyone who can reach the port (default: TLS on loopback, with a key of this user)',
    )
}

/** The flag also sets the default of `node:tls`, so that it holds for the HTTPS that this process serves and fetches. */
export function addPostQuantumFlag(command: Command): Command {
  const description = 'allow only the key exchange X25519MLKEM768, in all TLS'
  return command.choice('--post-quantum <policy>', description, ['require']).hook('preAction', async () => {
    const { postQuantum } = command.opts<PostQuantumFlag>()
    if (postQuantum === undefined) return
    const [{ keyExchangeOptions }, { default: tls }] = await Promise.all([import('@dwcp/core/transfer'), import('node:tls')])
    tls.DEFAULT_ECDH_CURVE = keyExchangeOptions(postQuantum).ecdhCurve ?? tls.DEFAULT_ECDH_CURVE
  })
}

/**
 * Reads the credentials that the flags name. Without any flag there are none, so that the transport takes this user's key.
 *
 * @throws `ERR_CLI_USAGE`, and the errors of opening an identity and its trust store.
 */
export async function readSecurity(flags: SecurityFlags): Promise<Security> {
  const { postQuantum } = flags
  const credentials = await readCredentials(flags)
  if (postQuantum === undefined) return credentials
  if (!('tls' in credentials)) throw needsTls()
  return { ...credentials, postQuantum }
}

export const needsTls = (): Error =>
  usageError('--post-quantum needs TLS with certificates: give --identity, or --tls-key, --tls-cert and --tls-ca')

async function readCredentials(flags: SecurityFlags): Promise<Credentials> {
  const { identity, tlsKey, tlsCert, tlsCa, plaintext } = flags
  if (identity !== undefined) {
    if (plaintext !== undefined || tlsKey !== undefined || tlsCert !== undefined || tlsCa !== undefined)
      throw usageError('--identity excludes --plaintext and --tls-…: give one')
    return readIdentity(resolve(identity))
  }
  if (tlsKey === undefined && tlsCert === undefined && tlsCa === undefined) {
    if (plaintext === undefined) return {}
    if (plaintext === true || plaintext === 'loopback') return { plaintext: true }
    if (plaintext === 'trusted-network') return { plaintext }
    throw usageError(`--plaintext ${plaintext}: write --plaintext after the command's arguments, or --plaintext trusted-network`)
  }
  if (plaintext !== undefined) throw usageError('--plaintext and --tls-… exclude each other: give one')
  if (tlsKey === undefined || tlsCert === undefined || tlsCa === undefined) {
    throw usageError('TLS needs all three: --tls-key, --tls-cert and --tls-ca')
  }
  const read = async (): Promise<TlsCredentials> => {
    const [key, cert, ca] = await Promise.all([readText(tlsKey, '--tls-key'), readText(tlsCert, '--tls-cert'), readText(tlsCa, '--tls-ca')])
    return { key, cert, ca }
  }
  const { followCredentials } = await import('../files/credential-files.js')
  return { tls: await followCredentials([tlsCert, tlsKey, tlsCa], read, { check: requireSameNode }) }
}

function requireSameNode(next: TlsCredentials, former: TlsCredentials): void {
  if (commonName(next.cert) !== commonName(former.cert)) throw usageError(`its common name (CN) is not ${commonName(former.cert)}`)
  // OpenSSL takes a file without any authority, and then refuses every peer.
  if (!next.ca.includes('-----END CERTIFICATE-----')) throw usageError('--tls-ca has no certificate')
}

/** Opens the identity and its trust store. Both stay open until this process ends, so changes of their files take effect at once. */
async function readIdentity(directory: string): Promise<Security> {
  const { hasIdentity, openIdentity, openTrustStore } = await import('@dwcp/core/security')
  if (!hasIdentity(directory)) throw usageError(`--identity ${directory}: there is none: "dwcp identity request" makes one`)
  const tls = await openIdentity(directory)
  tls.credentials()
  return { tls, trust: await openTrustStore(directory) }
}

/** The name in this end's certificate; undefined without a certificate. @throws `ERR_CLI_USAGE` */
export function certifiedName(security: Security): string | undefined {
  if (!('tls' in security)) return undefined
  return 'nodeId' in security.tls ? security.tls.nodeId : commonName(credentialsOf(security.tls).cert)
}

function commonName(cert: string): string {
  try {
    const name = /^CN=(.+)$/m.exec(new X509Certificate(cert).subject)?.[1]
    if (name !== undefined) return name
  } catch (cause) {
    throw usageError('--tls-cert: this is no certificate in PEM', cause)
  }
  throw usageError('--tls-cert: the certificate has no common name (CN)')
}

/** Adds `--identity`, the directory of a node's key, certificate and trust store. */
export function addIdentityFlag(command: Command): Command {
  return command.option(
    '--identity <directory>',
    'the directory with the key, the certificate and the trust store (default: ${XDG_STATE_HOME:-~/.local/state}/dwcp-identity, or that of the service for its user)',
  )
}

export function identityDirectory({ identity }: IdentityFlag): string {
  if (identity !== undefined) return resolve(identity)
  const usual = join(stateRoot(), '..', 'dwcp-identity')
  const ofService = join(homedir(), IDENTITY)
  return process.env['USER'] === USER && !existsSync(usual) && existsSync(ofService) ? ofService : usual
}
