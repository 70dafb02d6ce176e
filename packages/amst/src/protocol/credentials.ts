import { createHash, X509Certificate } from 'node:crypto'
import { BlockList, isIP, type Socket } from 'node:net'
import { createSecureContext, type DetailedPeerCertificate, type SecureContext, type SecureContextOptions, TLSSocket } from 'node:tls'
import { asError, codeOf, credentialsOf, messageOf } from '@dwcp/base'
import {
  type Clock,
  type CredentialSource,
  type KeyId,
  type NodeId,
  type PeerTrust,
  type Principal,
  systemClock,
  type TlsCredentials,
  type TrustChange,
  type TrustDomain,
} from '@dwcp/interface'
import { amstError } from '../errors.js'
import { keyExchangeOptions } from './key-exchange.js'
import { userKeyPathOf } from './user-key.js'

/** How a session is protected: by TLS 1.3, or not at all. */
export type Security = 'tls1.3' | 'plaintext'

/** This node's name and credentials. Without `tls` and `plaintext`, it uses TLS on loopback with this user's key, and accepts only that user. */
export interface SecurityOptions {
  /** This node's name. With `tls` it must be the common name (CN) in its certificate, or `<prefix>.<CN>` if `trust` names nodes so. */
  readonly nodeId: NodeId
  /** The credentials for mutual TLS 1.3. A `CredentialSource` can replace them at any time; open sessions continue. */
  readonly tls?: TlsCredentials | CredentialSource
  /**
   * Decides which peers with a valid certificate are trusted, and gives their domain and roles. It is asked at each handshake, and a
   * session ends when its peer is revoked. @defaultValue every peer with a valid certificate is trusted
   */
  readonly trust?: PeerTrust
  /** Lets a listener say one thing to a caller that `trust` has revoked, and which gets no session. @defaultValue it is told nothing */
  readonly notices?: {
    /** The notice that goes with the refusal of that caller, if any. One of more than 2,048 bytes is not sent. */
    forRevoked(caller: NodeId): string | undefined
    /** Gets the notice of a listener that this end's `trust` accepts. */
    receive(from: Principal, notice: string): void
  }
  /**
   * Uses no TLS, so that peers only claim their names. `true` allows this for loopback addresses. `'trusted-network'` allows it anywhere,
   * and means that you trust everyone who can reach or read this network. Both ends must be configured alike: it is never negotiated.
   */
  readonly plaintext?: boolean | 'trusted-network'
  /**
   * `'require'` allows only the key exchange X25519MLKEM768, which protects recorded traffic from a future quantum computer. It needs `tls`,
   * and OpenSSL 3.5 at both ends. @defaultValue that exchange is used if both ends have it, and a classical one otherwise
   */
  readonly postQuantum?: 'require'
  /** Gives the trust domain of a node. @defaultValue every node is 'untrusted' */
  readonly domainOf?: (node: NodeId) => TrustDomain
}

const loopback = new BlockList()
loopback.addSubnet('127.0.0.0', 8)
loopback.addAddress('::1', 'ipv6')

/** Checks the credentials. @throws `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_IDENTITY`, `ERR_AMST_TLS`, or TypeError. */
export function securityFor(options: SecurityOptions, host: string): Security {
  if (options.trust && (!options.tls || options.domainOf)) throw new TypeError('"trust" needs "tls", and excludes "domainOf"')
  if (options.postQuantum && !options.tls) throw new TypeError('"postQuantum" needs "tls"')
  if (userKeyPathOf(options.tls) !== undefined && !isLoopback(host))
    throw amstError(
      'ERR_AMST_PLAINTEXT_REFUSED',
      `this user's key holds for loopback only and "${host}" is not: give --identity, or --plaintext trusted-network where everyone who can reach this network is trusted ("tls" or "plaintext" in a program)`,
    )
  if (options.tls) {
    keyExchangeOptions(options.postQuantum)
    if (options.plaintext) throw new TypeError('"tls" and "plaintext" exclude each other: give one')
    const names = ownNames(options.tls)
    const isQualified = options.trust !== undefined && options.nodeId.endsWith(`.${names[0]}`)
    if (names.length !== 1 || (names[0] !== options.nodeId && !isQualified)) {
      throw amstError(
        'ERR_AMST_IDENTITY',
        `the certificate names "${names.join('", "')}" and nodeId is "${options.nodeId}": they must be equal`,
      )
    }
    return 'tls1.3'
  }
  if (options.plaintext === 'trusted-network' || (options.plaintext === true && isLoopback(host))) return 'plaintext'
  throw amstError(
    'ERR_AMST_PLAINTEXT_REFUSED',
    `plaintext: true holds for loopback only and "${host}" is not: give "tls", or plaintext: 'trusted-network' where everyone who can reach this network is trusted`,
  )
}

const cachedNames = new WeakMap<object, { readonly cert: string; readonly names: readonly string[] }>()

/** Each dial checks the names, and parsing a certificate costs more than verifying one. */
function ownNames(tls: TlsCredentials | CredentialSource): readonly string[] {
  const { cert } = credentialsOf(tls)
  const known = cachedNames.get(tls)
  if (known?.cert === cert) return known.names
  const names = commonNames(new X509Certificate(cert))
  cachedNames.set(tls, { cert, names })
  return names
}

export const TLS_VERSIONS = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const

export function tlsOptions(tls: TlsCredentials | CredentialSource, postQuantum: 'require' | undefined): SecureContextOptions {
  const { key, cert, ca } = credentialsOf(tls)
  return { key, cert, ca, ...TLS_VERSIONS, ...keyExchangeOptions(postQuantum) }
}

const cachedContexts = new WeakMap<object, { readonly options: SecureContextOptions; readonly context: SecureContext }>()

/** Gives the context for {@link tlsOptions}. It is kept until the credentials change, since making one costs as much as a handshake. */
export function secureContextOf(tls: TlsCredentials | CredentialSource, postQuantum: 'require' | undefined): SecureContext {
  const options = tlsOptions(tls, postQuantum)
  const known = cachedContexts.get(tls)
  if (known && (['key', 'cert', 'ca', 'ecdhCurve'] as const).every((name) => known.options[name] === options[name])) return known.context
  const context = createSecureContext(options)
  cachedContexts.set(tls, { options, context })
  return context
}

const DATES_ADVICE = 'check both clocks, or renew the certificate'
const DATE_FAULTS: Readonly<Record<string, string>> = { CERT_HAS_EXPIRED: 'has expired', CERT_NOT_YET_VALID: 'is not valid yet' }

/** Explains a refusal by OpenSSL that is about the dates of a certificate. @returns undefined for any other. */
export function dateFault(code: string, whose: string, here: string): string | undefined {
  const fault = DATE_FAULTS[code]
  return fault && `${whose} ${fault} by the clock of ${here}, which says ${new Date().toISOString()}: ${DATES_ADVICE}`
}

/** Asks the trust store about the peer. Call it before anything is read from the peer or sent to it. @throws `ERR_AMST_UNTRUSTED` */
export function checkTrust(
  socket: Socket,
  { trust, clock = systemClock }: Pick<SecurityOptions, 'trust'> & { readonly clock?: Clock },
): Principal | undefined {
  if (trust === undefined || !(socket instanceof TLSSocket)) return undefined
  try {
    return trust.authenticate(
      chainOf(socket).map((certificate) => certificate.raw),
      clock.nowMs(),
    )
  } catch (cause) {
    // The peer gets this message, so it gives no reason but the dates, which it can read itself.
    if (codeOf(cause) === 'ERR_SECURITY_EXPIRED') throw amstError('ERR_AMST_UNTRUSTED', `${messageOf(cause)}: ${DATES_ADVICE}`, { cause })
    throw amstError('ERR_AMST_UNTRUSTED', 'that node is not trusted here', { cause })
  }
}

/** Does {@link checkTrust} for a caller. The listener does not get this error, so it names the node, the reason and the remedy. */
export function checkListenerTrust(socket: Socket, options: Parameters<typeof checkTrust>[1]): Principal | undefined {
  try {
    return checkTrust(socket, options)
  } catch (error) {
    const { cause } = asError(error)
    if (codeOf(cause) === 'ERR_SECURITY_EXPIRED') throw error
    const remedy = 'if it has joined later, give the output of "dwcp trust export" on a node that knows it to "dwcp trust add" here'
    const [verb, rest] = codeOf(cause) === 'ERR_SECURITY_NOT_ADMITTED' ? ['lacks', remedy] : ['refuses', messageOf(cause)]
    throw amstError('ERR_AMST_UNTRUSTED', `the trust store on this side ${verb} "${certifiedName(socket)}": ${rest}`, { cause })
  }
}

/** Whether a change takes a role or the trusted domain from a peer. A session keeps the principal with which it began. */
function isDemotion(change: TrustChange, { domain, nodeId, roles }: Principal): boolean {
  if (change.kind !== 'role' || change.nodeId !== nodeId) return false
  return roles.some((role) => !change.roles.includes(role)) || (domain === 'trusted' && change.domain === 'untrusted')
}

/** Ends a session when its peer is revoked or demoted, or when the trust store can no longer report revocations. */
export function endWhenRevoked(
  session: { readonly peer: Principal; readonly closed: Promise<unknown>; destroy(reason?: Error): void },
  trust: PeerTrust | undefined,
): void {
  if (trust === undefined) return
  const { peer, closed } = session
  const changes = trust.changes()[Symbol.asyncIterator]()
  const follow = async (): Promise<void> => {
    for (let step = await changes.next(); !step.done; step = await changes.next()) {
      if (isDemotion(step.value, peer))
        return session.destroy(amstError('ERR_AMST_PEER_LOST', `"${peer.nodeId}" has fewer rights now: connect again`, { retryable: true }))
      if (step.value.kind !== 'revoked' || step.value.keyId !== peer.keyId) continue
      return session.destroy(amstError('ERR_AMST_UNTRUSTED', `"${peer.nodeId}" was revoked`, { details: { peer: peer.nodeId } }))
    }
  }
  void closed.then(() => changes.return?.())
  follow().catch((error: unknown) => session.destroy(asError(error)))
}

const cachedChains = new WeakMap<Socket, readonly X509Certificate[]>()

/** Returns the peer's certificate and its issuer's; none for plaintext. They are cached, because Node gives the whole chain only once. */
export function chainOf(socket: Socket): readonly X509Certificate[] {
  const known = cachedChains.get(socket)
  if (known !== undefined || !(socket instanceof TLSSocket)) return known ?? []
  // Node's types say that these fields always exist. They are missing if the peer has no certificate.
  const { raw, issuerCertificate: issuer }: Partial<DetailedPeerCertificate> = socket.getPeerCertificate(true)
  const chain = [raw, issuer?.raw].flatMap((der) => (der === undefined ? [] : new X509Certificate(der)))
  cachedChains.set(socket, chain)
  return chain
}

/**
 * Identifies the peer: by its certificate, or in plaintext by the name that it claims.
 * @throws `ERR_AMST_IDENTITY` if the certificate has another name.
 */
export function identify(socket: Socket, claimed: NodeId, options: SecurityOptions & { readonly clock?: Clock }): Principal {
  const domain = options.domainOf?.(claimed) ?? 'untrusted'
  if (!(socket instanceof TLSSocket)) return { nodeId: claimed, roles: [], domain }
  const [certificate] = chainOf(socket)
  const names = certificate ? commonNames(certificate) : []
  const trusted = checkTrust(socket, options)
  if (!certificate || names.length !== 1 || (names[0] !== claimed && trusted?.nodeId !== claimed))
    throw amstError('ERR_AMST_IDENTITY', `the peer claims to be "${claimed}" and its certificate names "${names.join('", "')}"`)
  return trusted ?? { nodeId: claimed, keyId: keyIdOf(certificate), roles: [], domain }
}

/** Returns the name in the peer's certificate. */
export const certifiedName = (socket: Socket): string => chainOf(socket).slice(0, 1).flatMap(commonNames).join('", "')

/**
 * Returns an id of the peer's public key; '' for plaintext. A stream may join a session only with the key of its first stream; the
 * certificate may have been renewed.
 */
export function fingerprint(socket: Socket): string {
  if (!(socket instanceof TLSSocket)) return ''
  const [certificate] = chainOf(socket)
  return certificate ? keyIdOf(certificate) : 'none'
}

function keyIdOf({ publicKey }: X509Certificate): KeyId {
  return `sha-256:${createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex')}`
}

const EXPORTER_LABEL = 'EXPORTER-dwcp-amst'
const EXPORTED_BYTES = 32

/**
 * Returns a secret that only the two ends of this TLS connection know (RFC 8446, 7.5). The session's other streams derive their keys from
 * it.
 */
export function exportedKey(socket: Socket, sessionSecret: Uint8Array): Uint8Array | undefined {
  return socket instanceof TLSSocket ? socket.exportKeyingMaterial(EXPORTED_BYTES, EXPORTER_LABEL, Buffer.from(sessionSecret)) : undefined
}

/** Returns a value that binds a request to this TLS connection: "tls-exporter" of RFC 9266. */
export function channelBinding(socket: Socket): Uint8Array {
  if (socket instanceof TLSSocket) return socket.exportKeyingMaterial(EXPORTED_BYTES, 'EXPORTER-Channel-Binding', Buffer.alloc(0))
  throw new TypeError('a connection without TLS has nothing to bind to')
}

export function isLoopback(host: string): boolean {
  const family = isIP(host)
  return family === 0 ? host === 'localhost' : loopback.check(host, family === 6 ? 'ipv6' : 'ipv4')
}

function commonNames({ subject }: X509Certificate): readonly string[] {
  return subject.split('\n').flatMap((part) => (part.startsWith('CN=') ? [part.slice(3)] : []))
}
