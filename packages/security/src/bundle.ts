import { checkString } from '@dwcp/base'
import type { ClusterId } from '@dwcp/interface'
import * as v from 'valibot'
import { securityError } from './errors.js'
import { Name, Pem, Text } from './statements.js'

/** What an authority gives to a node. Nothing in it is secret, and all of it is signed. */
export interface Bundle {
  readonly cluster: ClusterId
  /** PEM: the node's certificate, followed by the one that links its authority to the previous one. */
  readonly certificate: string
  /** PEM: the self-signed certificates of the authorities, newest first. */
  readonly authorities: string
  /** Signed statements about which nodes are admitted and which are revoked. */
  readonly statements: readonly string[]
}

const BUNDLE_CHARACTERS_MAX = 32 << 20
/** A full trust store has 16,384 admissions, 20,000 revocations and a few statements about authorities. */
const STATEMENTS_MAX = 40_000

const BundleSchema = v.strictObject({
  format: v.literal('dwcp-bundle-1'),
  cluster: Name,
  certificate: Pem,
  authorities: Pem,
  statements: v.pipe(v.array(Text), v.maxLength(STATEMENTS_MAX)),
})

export const writeBundle = (bundle: Bundle): string => `${JSON.stringify({ format: 'dwcp-bundle-1', ...bundle }, null, 1)}\n`

/** @throws `ERR_SECURITY_CERTIFICATE` if the text is not a bundle. */
export function readBundle(text: string): Bundle {
  checkString('bundle', text)
  try {
    if (text.length > BUNDLE_CHARACTERS_MAX) throw new RangeError(`it is longer than ${BUNDLE_CHARACTERS_MAX} characters`)
    const { format: _, ...bundle } = v.parse(BundleSchema, JSON.parse(text))
    return bundle
  } catch (cause) {
    throw securityError('ERR_SECURITY_CERTIFICATE', 'that is no bundle of an authority: install what "dwcp trust add" wrote', { cause })
  }
}
