// Keys as JSON Web Keys. https://www.rfc-editor.org/rfc/rfc7517
import { fromBase64, toBase64 } from '../bytes.js'
import { isObject, toText } from '../web/idl.js'
import { fail, listOf } from './arguments.js'
import { checkedKey, familyOf } from './key-pairs.js'
import { checkUsages, type Key, type KeyAlgorithm, KINDS, type Material } from './keys.js'

type Jwk = Readonly<Record<string, unknown>>

export function readJwk(value: unknown, algorithm: KeyAlgorithm, extractable: boolean, usages: readonly string[]): Material {
  if (!isObject(value) && value !== undefined && value !== null) throw new TypeError('a JWK must be an object; parse its JSON first')
  const jwk: Jwk = Object(value)
  const { name } = algorithm
  const family = KINDS[name]?.secret ? undefined : familyOf(algorithm)
  const type = family === undefined ? 'secret' : jwk['d'] === undefined ? 'public' : 'private'
  expectMember(jwk, 'kty', [family?.kty ?? 'oct'])
  const crv = curveNameOf(algorithm)
  if (crv !== undefined) expectMember(jwk, 'crv', [crv])
  checkUsages(name, [type], usages)
  if (jwk['use'] !== undefined && usages.length > 0) expectMember(jwk, 'use', [/^(sign|verify)$/.test(usages[0] ?? '') ? 'sig' : 'enc'])
  const operations = jwk['key_ops'] === undefined ? usages : listOf(jwk['key_ops'], 'key_ops').map(toText)
  if (new Set(operations).size < operations.length || usages.some((usage) => !operations.includes(usage)))
    fail('Data', `"key_ops" of the JWK must have ${usages.join(', ')}, and nothing twice`)
  if (extractable && jwk['ext'] !== undefined && !jwk['ext']) fail('Data', '"ext" of the JWK forbids an extractable key')
  const read = (member: string): Uint8Array => numberOf(jwk, member)
  const [bytes, publicBytes] = family?.fromNumbers(read, type === 'private') ?? [read('k')]
  const key: Material = { ...algorithm, type, bytes }
  const alg = algOf(key)
  if (jwk['alg'] !== undefined && alg !== undefined) expectMember(jwk, 'alg', name === 'Ed25519' ? [alg, 'EdDSA'] : [alg])
  return family === undefined ? key : checkedKey(key, publicBytes)
}

export function writeJwk(key: Key): Jwk {
  const family = key.type === 'secret' ? undefined : familyOf(key)
  const numbers = Object.entries(family?.toNumbers(key) ?? { k: key.bytes })
  const crv = curveNameOf(key)
  const alg = key.name === 'ECDSA' ? undefined : algOf(key)
  return {
    key_ops: [...key.usages],
    ext: key.extractable,
    kty: family?.kty ?? 'oct',
    ...(crv && { crv }),
    ...Object.fromEntries(numbers.map(([name, bytes]) => [name, toBase64(bytes, { alphabet: 'base64url', omitPadding: true })])),
    ...(alg && { alg }),
  }
}

const curveNameOf = ({ name, namedCurve }: KeyAlgorithm): string | undefined => (name.endsWith('25519') ? name : namedCurve)

/** The name that JOSE has for a key's algorithm. A key for agreements may serve several. */
function algOf({ name, hash = 'SHA-1', namedCurve = '', bytes }: Material): string | undefined {
  const bits = hash.slice('SHA-'.length)
  if (name.startsWith('AES-')) return `A${8 * bytes.length}${name.slice('AES-'.length)}`
  return {
    HMAC: `HS${bits}`,
    'RSASSA-PKCS1-v1_5': `RS${bits}`,
    'RSA-PSS': `PS${bits}`,
    'RSA-OAEP': hash === 'SHA-1' ? name : `${name}-${bits}`,
    ECDSA: namedCurve === 'P-521' ? 'ES512' : `ES${namedCurve.slice('P-'.length)}`,
    Ed25519: name,
  }[name]
}

function expectMember(jwk: Jwk, member: string, allowed: readonly string[]): void {
  const text = toText(jwk[member])
  if (!allowed.includes(text)) fail('Data', `"${member}" of the JWK is ${text}, and this algorithm needs ${allowed.join(' or ')}`)
}

/** Takes both alphabets of base64, as Node does. */
function numberOf(jwk: Jwk, member: string): Uint8Array {
  const text = toText(jwk[member] ?? fail('Data', `the JWK lacks "${member}"`))
  try {
    return fromBase64(text.replaceAll('-', '+').replaceAll('_', '/').replace(/=+$/, ''))
  } catch {
    return fail('Data', `"${member}" of the JWK is no base64url`)
  }
}
