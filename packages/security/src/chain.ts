import { X509Certificate } from 'node:crypto'
import { checkArray, checkBytes, checkNumber, checkString } from '@dwcp/base'
import type { ClusterId, KeyId, NodeId } from '@dwcp/interface'
import { type SecurityError, securityError } from './errors.js'
import { keyIdOf } from './keys.js'
import { clusterUri, isName, nodeUri } from './names.js'

/** What a chain of certificates proves: that a node has this key at present. It does not prove that the node is admitted. */
export interface ProvenNode {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  /** The certificate's serial number in lower-case hexadecimal. */
  readonly serial: string
}

/** What a chain is checked against: the cluster, its trusted authorities, and the present time. */
export interface ChainRules {
  readonly cluster: ClusterId
  readonly authorities: readonly X509Certificate[]
  readonly nowMs: number
}

const CERTIFICATE_BYTES_MAX = 16_384
/** A chain has the node's certificate and, after a rotation, that of an authority which the other end does not know yet. */
const CHAIN_MAX = 2
const DATE_MS_MAX = 8.64e15
const PEM_CHARACTERS_MAX = 200_000
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/**
 * Verifies a chain from a node's certificate to a trusted authority, in DER, the node's first. Those after the second are ignored.
 * @throws `ERR_SECURITY_CERTIFICATE`, `ERR_SECURITY_EXPIRED`, `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_CLUSTER`, `ERR_SECURITY_KEY`.
 */
export function verifyChain(chain: readonly Uint8Array[], { cluster, authorities, nowMs }: ChainRules): ProvenNode {
  const [leaf, intermediate] = readChain(chain, nowMs, authorities)
  if (leaf.ca) throw securityError('ERR_SECURITY_CERTIFICATE', "an authority's certificate was shown in place of a node's")
  const vouches = (above: X509Certificate): boolean => leaf.checkIssued(above) && leaf.verify(above.publicKey)
  let issuer = authorities.find(vouches)
  if (issuer === undefined && intermediate?.ca && vouches(intermediate)) {
    issuer = authorities.find((one) => intermediate.checkIssued(one) && intermediate.verify(one.publicKey))
    checkDates(intermediate, nowMs, 'an authority')
  }
  if (issuer === undefined) throw unknownIssuer(leaf)
  checkDates(issuer, nowMs, 'an authority')
  const nodeId = readNodeId(leaf, cluster)
  checkDates(leaf, nowMs, `"${nodeId}"`)
  if (leaf.publicKey.asymmetricKeyType !== 'ed25519') throw securityError('ERR_SECURITY_KEY', `the key of "${nodeId}" is not of Ed25519`)
  return { nodeId, keyId: keyIdOf(leaf.publicKey), serial: leaf.serialNumber.toLowerCase() }
}

/** @throws `ERR_SECURITY_CERTIFICATE` if it is no self-signed one of an authority; `ERR_SECURITY_CLUSTER` if it is for another cluster. */
export function readAuthority(pem: string, cluster: ClusterId): X509Certificate {
  const certificate = read(pem)
  if (!certificate.ca || certificate.publicKey.asymmetricKeyType !== 'ed25519' || !certificate.verify(certificate.publicKey)) {
    throw securityError('ERR_SECURITY_CERTIFICATE', 'that is no certificate of an authority that signed itself')
  }
  if (certificate.subjectAltName !== `URI:${clusterUri(cluster)}`) throw otherCluster('the authority', cluster)
  return certificate
}

/**
 * Verifies a node's certificate by the key of the authority alone. The second certificate must have that key, and have issued the first.
 * @throws `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_EXPIRED`, `ERR_SECURITY_CERTIFICATE`.
 */
export function verifyIssuedBy(authority: KeyId, chain: readonly Uint8Array[], nowMs: number): void {
  const [leaf, issuer] = readChain(chain, nowMs)
  if (!issuer?.ca || leaf.ca || keyIdOf(issuer.publicKey) !== authority || !leaf.checkIssued(issuer) || !leaf.verify(issuer.publicKey))
    throw securityError('ERR_SECURITY_UNTRUSTED', 'the other end has no certificate of the authority that the token names')
  checkDates(issuer, nowMs, 'an authority')
  checkDates(leaf, nowMs, 'the other end')
}

export function splitPem(pem: string): readonly string[] {
  checkString('a certificate', pem)
  if (pem.length > PEM_CHARACTERS_MAX) throw securityError('ERR_SECURITY_CERTIFICATE', `PEM of ${pem.length} characters is too long`)
  return [...pem.matchAll(PEM_CERTIFICATE)].map(([text]) => `${text}\n`)
}

export const derFromPem = (pem: string): Uint8Array => read(pem).raw

export const isValidAt = (certificate: X509Certificate, nowMs: number): boolean =>
  nowMs >= Date.parse(certificate.validFrom) && nowMs <= Date.parse(certificate.validTo)

function readChain(
  chain: readonly Uint8Array[],
  nowMs: number,
  known: readonly X509Certificate[] = [],
): readonly [X509Certificate, X509Certificate | undefined] {
  checkArray('chain', chain)
  checkNumber('nowMs', nowMs, { min: 0, max: DATE_MS_MAX })
  const [leaf, issuer] = chain.slice(0, CHAIN_MAX).map((der) => readDer(der, known))
  if (leaf === undefined) throw securityError('ERR_SECURITY_CERTIFICATE', 'no certificate was shown')
  return [leaf, issuer]
}

/** Parsing a certificate costs more than verifying it, and a handshake is checked twice with the same bytes. */
const parsed = new WeakMap<Uint8Array, X509Certificate>()

function readDer(der: Uint8Array, known: readonly X509Certificate[]): X509Certificate {
  checkBytes('a certificate', der)
  if (der.byteLength > CERTIFICATE_BYTES_MAX)
    throw securityError('ERR_SECURITY_CERTIFICATE', `a certificate of ${der.byteLength} bytes is past ${CERTIFICATE_BYTES_MAX}`)
  const certificate = [parsed.get(der), ...known].find((one) => one?.raw.equals(der)) ?? read(der)
  parsed.set(der, certificate)
  return certificate
}

function read(certificate: string | Uint8Array): X509Certificate {
  try {
    return new X509Certificate(certificate)
  } catch (cause) {
    throw securityError('ERR_SECURITY_CERTIFICATE', 'a certificate is cut short or altered', { cause })
  }
}

/** Reads the node's name, which the certificate contains twice: as the CN, which TLS shows, and in a URI that also names the cluster. */
function readNodeId(leaf: X509Certificate, cluster: ClusterId): NodeId {
  const names = leaf.subject?.split('\n') ?? []
  const nodeId = names[0]?.slice('CN='.length) ?? ''
  if (names.length !== 1 || names[0] !== `CN=${nodeId}` || !isName(nodeId))
    throw securityError('ERR_SECURITY_CERTIFICATE', `a certificate names ${JSON.stringify(names.join(', ').slice(0, 200))} and no node`)
  if (leaf.subjectAltName === `URI:${nodeUri(cluster, nodeId)}`) return nodeId
  throw otherCluster(`the certificate of "${nodeId}"`, cluster)
}

function checkDates(certificate: X509Certificate, nowMs: number, whose: string): void {
  if (isValidAt(certificate, nowMs)) return
  const notBeforeMs = Date.parse(certificate.validFrom)
  const notAfterMs = Date.parse(certificate.validTo)
  const when =
    nowMs > notAfterMs ? `expired on ${new Date(notAfterMs).toISOString()}` : `is not valid before ${new Date(notBeforeMs).toISOString()}`
  throw securityError(
    'ERR_SECURITY_EXPIRED',
    `the certificate of ${whose} ${when}, and the clock here says ${new Date(nowMs).toISOString()}`,
  )
}

function unknownIssuer({ issuer }: X509Certificate): SecurityError {
  const name = JSON.stringify(issuer?.slice(0, 200))
  return securityError('ERR_SECURITY_UNTRUSTED', `the certificate is not from an authority that is trusted here: its issuer is ${name}`)
}

const otherCluster = (what: string, cluster: ClusterId): SecurityError =>
  securityError('ERR_SECURITY_CLUSTER', `${what} is not for cluster "${cluster}"`)
