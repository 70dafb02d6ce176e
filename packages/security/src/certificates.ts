import { createPublicKey, type KeyObject, randomBytes } from 'node:crypto'
import { checkString, codeOf, isWeakSignature } from '@dwcp/base'
import type { ClusterId, NodeId } from '@dwcp/interface'
import type * as X509 from '@peculiar/x509'
import { securityError } from './errors.js'
import { publicKeyDer } from './keys.js'
import { checkName, clusterUri, nodeUri } from './names.js'

/** The period in which a certificate is valid, in milliseconds since the Unix epoch. */
export interface Validity {
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

/** The authority that signs a certificate. Its name is in every certificate that it issues. */
export interface Issuer {
  readonly key: KeyObject
  /** The authority's certificate in PEM. */
  readonly certificate: string
}

const ED25519 = { name: 'Ed25519' } as const
const SERIAL_BYTES = 16
const REQUEST_CHARACTERS_MAX = 8192

/** Loads the library at its first use, because a node that only connects with a certificate does not need it. */
async function load(): Promise<typeof X509> {
  // `@peculiar/x509` needs the metadata API that this module installs.
  await import('reflect-metadata')
  return import('@peculiar/x509')
}

/** Creates a PKCS #10 request (RFC 2986) in PEM. It contains a name, a public key, and the proof that the requester has the private key. */
export async function createRequest(nodeId: NodeId, key: KeyObject): Promise<string> {
  const x509 = await load()
  const keys = { privateKey: await importPrivateKey(key), publicKey: await importPublicKey(key) }
  const order = { name: subjectOf(nodeId), keys, signingAlgorithm: ED25519 }
  const request = await x509.Pkcs10CertificateRequestGenerator.create(order, crypto)
  return `${request.toString('pem')}\n`
}

/** @throws `ERR_SECURITY_CERTIFICATE` if the text is no request, or is not signed by the key in it; `ERR_SECURITY_NAME`. */
export async function readRequest(pem: string): Promise<{ readonly nodeId: NodeId; readonly publicKey: KeyObject }> {
  checkString('request', pem)
  if (pem.length > REQUEST_CHARACTERS_MAX) throw invalidRequest(`its ${pem.length} characters are past ${REQUEST_CHARACTERS_MAX}`)
  const { Pkcs10CertificateRequest } = await load()
  try {
    const request = new Pkcs10CertificateRequest(pem)
    const publicKey = createPublicKey({ key: Buffer.from(request.publicKey.rawData), format: 'der', type: 'spki' })
    const names = request.subjectName.getField('CN')
    const [nodeId] = names
    if (publicKey.asymmetricKeyType !== 'ed25519') throw invalidRequest('its key is not of Ed25519')
    if (nodeId === undefined || names.length !== 1) throw invalidRequest('it must name exactly one node')
    if (isWeakSignature(publicKey, new Uint8Array(request.signature)) || !(await request.verify(crypto)))
      throw invalidRequest('it is not signed by the key in it')
    return { nodeId: checkName(nodeId, 'the name in the request'), publicKey }
  } catch (error) {
    if (codeOf(error).startsWith('ERR_SECURITY')) throw error
    throw invalidRequest('it is cut short or altered', error)
  }
}

/** Issues a certificate for an authority: self-signed, or signed by `issuer` for nodes that know only that one. */
export async function issueAuthority(
  order: { readonly cluster: ClusterId; readonly generation: number; readonly key: KeyObject; readonly issuer?: Issuer } & Validity,
): Promise<string> {
  const x509 = await load()
  const { cluster, generation, key, issuer } = order
  const subject: X509.JsonName = [{ O: [cluster] }, { CN: [`authority ${generation}`] }]
  const certificate = await issue(order, issuer?.key ?? key, key, {
    subject,
    issuer: issuer === undefined ? subject : new x509.X509Certificate(issuer.certificate).subject,
    extensions: [
      // At most one authority may follow below this one: its successor, until all nodes know that one.
      new x509.BasicConstraintsExtension(true, issuer === undefined ? 1 : 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: clusterUri(cluster) }]),
      await x509.SubjectKeyIdentifierExtension.create(await importPublicKey(key), false, crypto),
    ],
  })
  return toPem(certificate)
}

export async function issueNode(
  order: { readonly cluster: ClusterId; readonly nodeId: NodeId; readonly publicKey: KeyObject; readonly issuer: Issuer } & Validity,
): Promise<{ readonly certificate: string; readonly serial: string }> {
  const x509 = await load()
  const { cluster, nodeId, publicKey, issuer } = order
  const authority = new x509.X509Certificate(issuer.certificate)
  const certificate = await issue(order, issuer.key, publicKey, {
    subject: subjectOf(nodeId),
    issuer: authority.subject,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth, x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: nodeUri(cluster, nodeId) }]),
      await x509.AuthorityKeyIdentifierExtension.create(authority.publicKey, false, crypto),
    ],
  })
  return { certificate: toPem(certificate), serial: certificate.serialNumber }
}

export async function issueSelfSigned(order: { readonly nodeId: NodeId; readonly key: KeyObject } & Validity): Promise<string> {
  const name = subjectOf(order.nodeId)
  return toPem(await issue(order, order.key, order.key, { subject: name, issuer: name }))
}

async function issue(
  { notBeforeMs, notAfterMs }: Validity,
  issuerKey: KeyObject,
  subjectKey: KeyObject,
  fields: Pick<X509.X509CertificateCreateParams, 'subject' | 'issuer' | 'extensions'>,
): Promise<X509.X509Certificate> {
  const { X509CertificateGenerator } = await load()
  const serial = randomBytes(SERIAL_BYTES)
  // The serial number must be positive (RFC 5280, 4.1.2.2), so the first bit is clear. The second one is set, so that all are equally long.
  serial.writeUInt8((serial.readUInt8(0) & 0x3f) | 0x40, 0)
  const publicKey = await importPublicKey(subjectKey)
  const signingKey = await importPrivateKey(issuerKey)
  const dates = { notBefore: new Date(notBeforeMs), notAfter: new Date(notAfterMs) }
  const common = { ...dates, serialNumber: serial.toString('hex'), signingAlgorithm: ED25519, publicKey, signingKey }
  return X509CertificateGenerator.create({ ...fields, ...common }, crypto)
}

const subjectOf = (nodeId: NodeId): X509.JsonName => [{ CN: [nodeId] }]

const importPrivateKey = (key: KeyObject): Promise<CryptoKey> =>
  crypto.subtle.importKey('pkcs8', key.export({ type: 'pkcs8', format: 'der' }), ED25519, false, ['sign'])

const importPublicKey = (key: KeyObject): Promise<CryptoKey> =>
  crypto.subtle.importKey('spki', new Uint8Array(publicKeyDer(key)), ED25519, true, ['verify'])

const toPem = (certificate: X509.X509Certificate): string => `${certificate.toString('pem')}\n`

const invalidRequest = (why: string, cause?: unknown): Error =>
  securityError('ERR_SECURITY_CERTIFICATE', `that is not a usable certificate request: ${why}`, { cause })
