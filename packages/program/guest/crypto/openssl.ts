// Asks the node's OpenSSL. docs/internals/wire/programs.md has the requests, and the node logs each result as an input of the program.
import { toBase64, utf8 } from '../bytes.js'
import { CRYPTO, host } from '../host.js'
import { type Hash, refuse } from './arguments.js'
import type { Material } from './keys.js'

/** What signing and verifying need beside the key. */
export interface Scheme {
  /** Ed25519 has none. */
  readonly hash?: Hash | undefined
  /** Only RSA-PSS has it. */
  readonly saltLength?: number | undefined
}

/** That is a signature or a point of P-521. The signature of an RSA key is shorter than the key, which the request has. */
const MAX_CURVE_RESULT_BYTES = 133
const MAX_DATA_BYTES = 128 << 20
const SPACE = 0x20
const NO_DATA = new Uint8Array(0)

/** @returns undefined if OpenSSL does not take the key or the options. */
export function askOpenSsl(
  operation: 'sign' | 'verify' | 'publicKey',
  { name, namedCurve, type, bytes }: Material,
  { hash, saltLength }: Scheme = {},
  data: Uint8Array = NO_DATA,
  signature?: Uint8Array,
): Uint8Array | undefined {
  if (data.length > MAX_DATA_BYTES) refuse(`${operation} ${data.length} bytes at once, but only ${MAX_DATA_BYTES}`)
  // The builder and upgrades notice randomness by this, and refuse it where a result must be the same each time.
  if (operation === 'sign' && (name === 'ECDSA' || saltLength !== undefined)) crypto.getRandomValues(new Uint8Array(1))
  const kind = namedCurve ?? (name.startsWith('RSA') ? 'RSA' : name)
  const signed = signature === undefined ? '' : `,"${toBase64(signature)}"`
  // No item needs an escape, and `JSON.stringify` would take as long as verifying.
  const head = utf8(`["${operation}","${kind}","${type}","${toBase64(bytes)}",${hash ? `"${hash}"` : null},${saltLength ?? null}${signed}]`)
  // The result takes the place of the request, which must be long enough for it.
  const headBytes = Math.max(head.length, MAX_CURVE_RESULT_BYTES)
  const request = new Uint8Array(headBytes + 1 + data.length).fill(SPACE, head.length, headBytes)
  request.set(head)
  request.set(data, headBytes + 1)
  const length = host(CRYPTO, request.buffer)
  return length === 0 ? undefined : new Uint8Array(request.buffer.slice(0, length))
}
