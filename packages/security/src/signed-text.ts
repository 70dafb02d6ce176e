import { type KeyObject, sign } from 'node:crypto'
import { checkString, verifySignature } from '@dwcp/base'
import * as v from 'valibot'
import { securityError } from './errors.js'

export interface SignedKind<T> {
  /** The `typ` in the header. A signature for one kind is not valid for another. */
  readonly typ: string
  readonly schema: v.GenericSchema<unknown, T>
}

/** A decoded text. Its content is only a claim until `isSignedBy` has confirmed the signature. */
export interface SignedText<T> {
  /** The id of the signing key. */
  readonly kid: string
  readonly payload: T
  readonly isSignedBy: (publicKey: KeyObject) => boolean
}

/** The text consists of base64url characters and dots only, so it can be copied from a terminal. */
const COMPACT_FORM = /^([\w-]{1,1000})\.([\w-]{1,40000})\.([\w-]{86})$/
const Header = v.strictObject({ alg: v.literal('EdDSA'), typ: v.string(), kid: v.string() })

/**
 * Signs a payload as a JSON Web Signature in compact form, with Ed25519 (RFC 7515, RFC 8037).
 *
 * @param order - Is signed too. Former versions refuse unknown fields, so it follows the JSON as binary digits in white space.
 */
export function signText<T>(kind: SignedKind<T>, payload: T, key: KeyObject, kid: string, order = 0): string {
  const head = encode({ alg: 'EdDSA', typ: kind.typ, kid })
  const signed = `${head}.${encode(payload, order === 0 ? '' : order.toString(2).replaceAll('0', ' ').replaceAll('1', '\t'))}`
  return `${signed}.${sign(null, Buffer.from(signed), key).toString('base64url')}`
}

/** @throws `ERR_SECURITY_SIGNATURE` if the text does not have that form. */
export function readSignedText<T>(kind: SignedKind<T>, text: string): SignedText<T> {
  checkString(`a ${kind.typ}`, text)
  const [, head, body, signature] = COMPACT_FORM.exec(text.trim()) ?? []
  if (head === undefined || body === undefined || signature === undefined) throw malformed(kind.typ)
  try {
    const { typ, kid } = v.parse(Header, decode(head))
    if (typ !== kind.typ) throw malformed(kind.typ)
    const payload = v.parse(kind.schema, decode(body))
    const signed = Buffer.from(`${head}.${body}`)
    return { kid, payload, isSignedBy: (publicKey) => verifySignature(null, signed, publicKey, Buffer.from(signature, 'base64url')) }
  } catch (cause) {
    throw malformed(kind.typ, cause)
  }
}

/** Whether a text claims to be of this kind. Its signature is not checked. */
export function claimsKind(kind: SignedKind<unknown>, text: string): boolean {
  checkString('text', text)
  const head = COMPACT_FORM.exec(text.trim())?.[1]
  try {
    return head !== undefined && v.parse(Header, decode(head)).typ === kind.typ
  } catch {
    return false
  }
}

/** The order with which a text was signed. Its signature is not checked. */
export function orderOf(text: string): number {
  const json = Buffer.from(text.split('.')[1] ?? '', 'base64url').toString('utf8')
  return Number.parseInt(`0${json.slice(json.trimEnd().length).replaceAll(' ', '0').replaceAll('\t', '1')}`, 2)
}

const encode = (value: unknown, tail = ''): string => Buffer.from(JSON.stringify(value) + tail).toString('base64url')

const decode = (text: string): unknown => JSON.parse(Buffer.from(text, 'base64url').toString('utf8'))

const malformed = (typ: string, cause?: unknown): Error =>
  securityError('ERR_SECURITY_SIGNATURE', `that is no ${typ}: it is cut short, altered, or something else`, { cause })
