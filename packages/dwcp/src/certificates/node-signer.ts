import { createHash, createPrivateKey, type KeyObject, sign, X509Certificate } from 'node:crypto'
import { promisify } from 'node:util'
import type { TransportOptions } from '@dwcp/amst'
import { ByteReader, ByteWriter, credentialsOf, verifySignatureAsync } from '@dwcp/base'
import {
  type Clock,
  type PeerTrust,
  type SignedItem,
  type Signer,
  type SigningDomain,
  systemClock,
  type TlsCredentials,
  type TrustStore,
} from '@dwcp/interface'

const SIGNATURE_BYTES_MAX = 4096
const CHAINS_MAX = 4096
const OWN_SIGNED_MAX = 16
const ED25519_BYTES = 64

/** The credentials in the form in which they are used. */
interface Keys {
  readonly credentials: TlsCredentials
  readonly privateKey: KeyObject
  readonly chain: readonly X509Certificate[]
  readonly authorities: readonly X509Certificate[]
  /** The chains that lead to one of the authorities, by their bytes. Each ends with that authority. */
  readonly checkedChains: Map<string, readonly X509Certificate[]>
  /** A node checks every few seconds that its own signatures still hold. With a trust store they do for as long as it has this key. */
  readonly ownSigned: Set<string>
}

/**
 * Makes the signer of a node, or none if it has no TLS. It signs with the key of its certificate. A trust store knows the keys of all
 * members; without one, each signature carries the signer's certificates (docs/internals/wire/swim.md).
 */
export function nodeSigner({ tls, trust, clock = systemClock }: Pick<TransportOptions, 'tls' | 'trust' | 'clock'>): Signer | undefined {
  return tls && new CertificateSigner(() => credentialsOf(tls), trust, clock)
}

class CertificateSigner implements Signer {
  readonly #credentials: () => TlsCredentials
  readonly #trust: PeerTrust | undefined
  readonly #store: Pick<TrustStore, 'verify'> | undefined
  readonly #clock: Clock
  #lastKeys: Keys | undefined

  constructor(credentials: () => TlsCredentials, trust: PeerTrust | undefined, clock: Clock) {
    this.#credentials = credentials
    this.#trust = trust
    this.#store = trust && knowsKeys(trust) ? trust : undefined
    this.#clock = clock
  }

  async sign(domain: SigningDomain, message: Uint8Array, { isLasting = false } = {}): Promise<Uint8Array> {
    const { privateKey, chain } = this.#keys()
    const signature = await promisify(sign)(digestFor(privateKey), inDomain(domain, message), privateKey)
    if (this.#store && !isLasting) return signature
    const writer = new ByteWriter().u16(signature.length).raw(signature)
    // A verifier has the root already.
    for (const { raw } of chain.filter((one, index) => index === 0 || one.subject !== one.issuer)) writer.u16(raw.length).raw(raw)
    if (writer.length > SIGNATURE_BYTES_MAX)
      throw new RangeError(
        `a signature with this node's certificates has ${writer.length} bytes, past ${SIGNATURE_BYTES_MAX}: use a shorter chain`,
      )
    return writer.finish()
  }

  async verify(items: readonly SignedItem[]): Promise<readonly boolean[]> {
    const keys = this.#keys()
    const isOwn = this.#store !== undefined && items.every(({ signer }) => keys.chain[0]?.subject === `CN=${signer}`)
    const own = isOwn ? digestOf(items) : undefined
    if (own !== undefined && keys.ownSigned.has(own)) return items.map(() => true)
    const byStore = await this.#store?.verify(items)
    // Bytes that OpenSSL cannot read, and a certificate that is not trusted, are a failed signature like any other.
    const verdicts = await Promise.all(
      items.map(async (item, index) => byStore?.[index] === true || this.#verifyByCertificate(item, keys).catch(() => false)),
    )
    if (keys.ownSigned.size >= OWN_SIGNED_MAX) keys.ownSigned.clear()
    if (own !== undefined && verdicts.every(Boolean)) keys.ownSigned.add(own)
    return verdicts
  }

  async verifyFormer(item: SignedItem): Promise<boolean> {
    try {
      const reader = readerOf(item.signature)
      const signature = reader.take(reader.u16())
      return await isSignedBy(checkedChain(reader.rest(), this.#keys())[0], { ...item, signature })
    } catch {
      // Bytes that cannot be read are a failed signature.
      return false
    }
  }

  async #verifyByCertificate(item: SignedItem, keys: Keys): Promise<boolean> {
    // A trust store need not list its own node.
    if (this.#store && item.signature.length === ED25519_BYTES) return isSignedBy(keys.chain[0], item)
    if (item.signature.length > SIGNATURE_BYTES_MAX) return false
    const reader = readerOf(item.signature)
    const signature = reader.take(reader.u16())
    // With a trust store, a lasting signature holds as long as the key, however often its certificate is renewed.
    if ((await this.#store?.verify([{ ...item, signature }]))?.[0] === true) return true
    const nowMs = this.#clock.nowMs()
    const chain = checkedChain(reader.rest(), keys, nowMs)
    const certificates = chain.slice(0, 2).map(({ raw }) => raw)
    this.#trust?.authenticate(certificates, nowMs)
    return isSignedBy(chain[0], { ...item, signature })
  }

  #keys(): Keys {
    const credentials = this.#credentials()
    const { key, cert, ca } = credentials
    if (this.#lastKeys?.credentials.cert !== cert || this.#lastKeys.credentials.ca !== ca)
      this.#lastKeys = {
        credentials,
        privateKey: createPrivateKey(key),
        chain: certificatesIn(cert),
        authorities: certificatesIn(ca),
        checkedChains: new Map(),
        ownSigned: new Set(),
      }
    return this.#lastKeys
  }
}

function digestOf(items: readonly SignedItem[]): string {
  const hash = createHash('sha256')
  for (const { domain, message, signature } of items)
    hash.update(`${domain} ${message.length} ${signature.length}\0`).update(message).update(signature)
  return hash.digest('base64')
}

const knowsKeys = (trust: PeerTrust): trust is PeerTrust & Pick<TrustStore, 'verify'> => 'verify' in trust

/** Reads certificates and follows them to an authority. @returns none if they do not lead to one, or are not valid at `nowMs`. */
function checkedChain(bytes: Uint8Array, { authorities, checkedChains }: Keys, nowMs?: number): readonly X509Certificate[] {
  const isValid = ({ validFrom, validTo }: X509Certificate): boolean =>
    nowMs === undefined || (Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo))
  const cacheKey = Buffer.from(bytes).toString('latin1')
  const known = checkedChains.get(cacheKey)
  if (known?.every(isValid)) return known
  const chain: X509Certificate[] = []
  for (const reader = readerOf(bytes); !reader.isAtEnd;) {
    const certificate = new X509Certificate(reader.take(reader.u16()))
    const former = chain.at(-1)
    if (!isValid(certificate) || (former && !isIssuedBy(former, certificate))) return []
    chain.push(certificate)
    const authority = authorities.find((one) => isValid(one) && (one.raw.equals(certificate.raw) || isIssuedBy(certificate, one)))
    if (!authority) continue
    chain.push(authority)
    if (checkedChains.size >= CHAINS_MAX) checkedChains.clear()
    checkedChains.set(cacheKey, chain)
    return chain
  }
  return []
}

const isIssuedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)

async function isSignedBy(certificate: X509Certificate | undefined, { signer, domain, message, signature }: SignedItem): Promise<boolean> {
  const names = certificate?.subject.split('\n').filter((part) => part.startsWith('CN='))
  if (!certificate || names?.length !== 1 || names[0] !== `CN=${signer}`) return false
  return verifySignatureAsync(digestFor(certificate.publicKey), inDomain(domain, message), certificate.publicKey, signature)
}

/** Edwards keys hash the message themselves, and an RSA-PSS key may prescribe its digest. */
const digestFor = (key: KeyObject): string | null =>
  key.asymmetricKeyType?.startsWith('ed') ? null : (key.asymmetricKeyDetails?.hashAlgorithm ?? 'sha256')

/** The same bytes as an identity of @dwcp/security signs, so that a trust store verifies them. */
function inDomain(domain: SigningDomain, message: Uint8Array): Buffer {
  if (domain.includes('\0')) throw new RangeError('a signing domain holds no NUL')
  return Buffer.concat([Buffer.from(`dwcp-signature\0${domain}\0`), message])
}

/** Programs in JavaScript may pass a file as they have read it, which TLS accepts too. */
const certificatesIn = (pem: string | Buffer): X509Certificate[] =>
  Array.from(String(pem).matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g), ([block]) => new X509Certificate(block))

const readerOf = (bytes: Uint8Array): ByteReader => new ByteReader(bytes, (reason) => new RangeError(reason))
