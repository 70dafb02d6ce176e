// The certificates of a user's key (RFC 5280). They have one fixed form, and a library for X.509 would stay in each node's memory.
import { createHash, createPublicKey, type KeyObject, sign } from 'node:crypto'
import type { NodeId, TlsCredentials } from '@dwcp/interface'

const TAG = { integer: 0x02, bits: 0x03, oid: 0x06, text: 0x0c, sequence: 0x30, set: 0x31, extensions: 0xa3 } as const
const VERSION_3 = 'a003020102'
const ED25519 = '300506032b6570'
const COMMON_NAME = '550403'
const ORGANIZATION = '55040a'
/** From 1970 to the date that stands for no end, so that no clock matters. */
const ALWAYS = '3020170d3730303130313030303030305a180f39393939313233313233353935395a'
/** The critical extension basicConstraints, with cA set. */
const IS_AUTHORITY = '300f0603551d130101ff040530030101ff'

/** Credentials under which the holders of this Ed25519 key accept each other and nobody else. The key is its own authority. */
export function credentialsFromKey(key: KeyObject, nodeId: NodeId): TlsCredentials {
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const issuer = distinguishedName(ORGANIZATION, `user ${digest(publicKey).toString('hex')}`)
  const issue = (subject: Buffer, ...extensions: readonly Buffer[]): string => {
    // The first byte keeps the serial number positive.
    const serial = der(TAG.integer, hex('01'), digest(subject))
    const body = der(TAG.sequence, hex(VERSION_3), serial, hex(ED25519), issuer, hex(ALWAYS), subject, publicKey, ...extensions)
    const certificate = der(TAG.sequence, body, hex(ED25519), der(TAG.bits, hex('00'), sign(null, body, key)))
    return `-----BEGIN CERTIFICATE-----\n${certificate.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`
  }
  return {
    key: key.export({ type: 'pkcs8', format: 'pem' }),
    cert: issue(distinguishedName(COMMON_NAME, nodeId)),
    ca: issue(issuer, der(TAG.extensions, der(TAG.sequence, hex(IS_AUTHORITY)))),
  }
}

const hex = (text: string): Buffer => Buffer.from(text, 'hex')

const digest = (bytes: Buffer): Buffer => createHash('sha256').update(bytes).digest().subarray(0, 16)

const distinguishedName = (attribute: string, value: string): Buffer =>
  der(TAG.sequence, der(TAG.set, der(TAG.sequence, der(TAG.oid, hex(attribute)), der(TAG.text, Buffer.from(value)))))

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts)
  const digits = content.length.toString(16)
  const length = hex(digits.length % 2 === 0 ? digits : `0${digits}`)
  return Buffer.concat([content.length < 0x80 ? Buffer.of(tag) : Buffer.of(tag, 0x80 | length.length), length, content])
}
