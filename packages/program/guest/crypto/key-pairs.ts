// The keys of RSA, of NIST's curves and of Curve25519: how each is checked, and what it is inside SPKI, PKCS #8 and a JWK.
// RFC 8017 (appendix A), RFC 5480, RFC 5915, RFC 8410, RFC 7518 and RFC 8037 define them.
import { equalBytes, hexToBytes } from '@noble/ciphers/utils.js'
import { joinBytes } from '../bytes.js'
import { fail, refuse } from './arguments.js'
import {
  BIT_STRING,
  contentOf,
  INTEGER,
  OCTET_STRING,
  readItem,
  readSequence,
  SEQUENCE,
  withoutZeros,
  writeDer,
  writeInteger,
} from './der.js'
import { engineKeyOf, type KeyAlgorithm, type Material } from './keys.js'
import { askOpenSsl } from './openssl.js'

/** The members of a JWK that are numbers. */
type Numbers = Readonly<Record<string, Uint8Array>>

interface Family {
  readonly kty: string
  /** The content of its AlgorithmIdentifier. */
  readonly identifier: Uint8Array
  /** Checks a key, and gives its bytes in the form that is stored. */
  checked(key: Material): Uint8Array
  /** Reads the private key inside PKCS #8, and the public key if that is beside it. */
  unpack(inner: Uint8Array): readonly [bytes: Uint8Array, publicBytes?: Uint8Array | undefined]
  pack(key: Material): Uint8Array
  /** Gives what `unpack` gives, or only the public key. */
  fromNumbers(read: (name: string) => Uint8Array, isPrivate: boolean): ReturnType<Family['unpack']>
  toNumbers(key: Material): Numbers
}

const CURVES: Readonly<Record<string, { readonly bytes: number; readonly oid: string }>> = {
  'P-256': { bytes: 32, oid: '06082a8648ce3d030107' },
  'P-384': { bytes: 48, oid: '06052b81040022' },
  'P-521': { bytes: 66, oid: '06052b81040023' },
}
/** Mbed TLS is built for no longer keys. */
const MAX_RSA_BITS = 4096
const RSA_NUMBERS = ['n', 'e', 'd', 'p', 'q', 'dp', 'dq', 'qi']
const PUBLIC_KEY_TAG = 0xa1

const invalid = ({ type, name, namedCurve }: Material): never => fail('Data', `the data is no ${type} key of ${namedCurve ?? name}`)

export function familyOf({ name, namedCurve }: KeyAlgorithm): Family {
  if (name.startsWith('RSA')) return rsa
  return namedCurve === undefined ? curve25519(name) : nistCurve(namedCurve)
}

export function curveOf(name = ''): (typeof CURVES)[string] {
  return (Object.hasOwn(CURVES, name) && CURVES[name]) || fail('NotSupported', `the curve "${name}" is not P-256, P-384 or P-521`)
}

/** The public part of a key of a curve. */
export function publicBytesOf(key: Material): Uint8Array {
  return key.type === 'public' ? key.bytes : (askOpenSsl('publicKey', key) ?? invalid(key))
}

/** Checks a key, and that the public key which came with it is its own. */
export function checkedKey(given: Material, publicBytes?: Uint8Array): Material {
  const family = familyOf(given)
  const key = { ...given, bytes: family.checked(given) }
  if (publicBytes === undefined) return key
  const own = publicBytesOf(key)
  // A compressed point is compared in its stored form.
  if (!equalBytes(own, publicBytes) && !equalBytes(own, family.checked({ ...given, type: 'public', bytes: publicBytes })))
    fail('Data', 'the public part of the key does not belong to its private part')
  return key
}

export function rsaSizeOf(key: Material): { readonly modulusLength: number; readonly publicExponent: Uint8Array } {
  const { n = invalid(key), e = invalid(key) } = rsa.toNumbers(key)
  return { modulusLength: 8 * n.length - (Math.clz32(n[0] ?? 0) - 24), publicExponent: e.slice() }
}

const rsa: Family = {
  kty: 'RSA',
  identifier: hexToBytes('06092a864886f70d0101010500'),
  checked(key) {
    const { modulusLength } = rsaSizeOf(key)
    if (modulusLength > MAX_RSA_BITS) refuse(`use an RSA key of ${modulusLength} bits; the most is ${MAX_RSA_BITS}`)
    if (engineKeyOf(key) !== undefined) return key.bytes
    return modulusLength % 8 === 0 ? invalid(key) : refuse(`use an RSA key of ${modulusLength} bits, which are no whole bytes`)
  },
  unpack: (inner) => [inner],
  pack: ({ bytes }) => bytes,
  fromNumbers(read, isPrivate) {
    const numbers = isPrivate ? [new Uint8Array(0), ...RSA_NUMBERS.map(read)] : [read('n'), read('e')]
    return [writeDer(SEQUENCE, ...numbers.map(writeInteger))]
  },
  toNumbers({ type, bytes }) {
    const items = readSequence(bytes).slice(type === 'private' ? 1 : 0)
    const names = type === 'private' ? RSA_NUMBERS : ['n', 'e']
    return Object.fromEntries(names.map((name, index) => [name, withoutZeros(contentOf(items[index], INTEGER))]))
  },
}

function nistCurve(namedCurve: string): Family {
  const { bytes: size, oid } = curveOf(namedCurve)
  /** Some writers leave out the zeros that a number begins with. */
  const padded = (number: Uint8Array): Uint8Array => {
    const digits = withoutZeros(number)
    return joinBytes([new Uint8Array(Math.max(0, size - digits.length)), digits])
  }
  return {
    kty: 'EC',
    identifier: hexToBytes(`06072a8648ce3d0201${oid}`),
    checked(key) {
      const point = askOpenSsl('publicKey', key) ?? invalid(key)
      return key.type === 'private' ? key.bytes : point
    },
    unpack(inner) {
      const items = readSequence(inner)
      const point = items.find(({ tag }) => tag === PUBLIC_KEY_TAG)
      return [padded(contentOf(items[1], OCTET_STRING)), point && contentOf(readItem(point.content), BIT_STRING).subarray(1)]
    },
    pack(key) {
      const point = writeDer(PUBLIC_KEY_TAG, writeDer(BIT_STRING, Uint8Array.of(0), publicBytesOf(key)))
      return writeDer(SEQUENCE, writeInteger(Uint8Array.of(1)), writeDer(OCTET_STRING, key.bytes), point)
    },
    fromNumbers(read, isPrivate) {
      const point = joinBytes([Uint8Array.of(4), padded(read('x')), padded(read('y'))])
      return isPrivate ? [padded(read('d')), point] : [point]
    },
    toNumbers(key) {
      const point = publicBytesOf(key)
      return { x: point.subarray(1, 1 + size), y: point.subarray(1 + size), ...(key.type === 'private' && { d: key.bytes }) }
    },
  }
}

function curve25519(name: string): Family {
  return {
    kty: 'OKP',
    identifier: hexToBytes(name === 'Ed25519' ? '06032b6570' : '06032b656e'),
    checked: (key) => (key.bytes.length === 32 ? key.bytes : invalid(key)),
    unpack: (inner) => [contentOf(readItem(inner), OCTET_STRING)],
    pack: ({ bytes }) => writeDer(OCTET_STRING, bytes),
    fromNumbers: (read, isPrivate) => (isPrivate ? [read('d'), read('x')] : [read('x')]),
    toNumbers: (key) => ({ ...(key.type === 'private' && { d: key.bytes }), x: publicBytesOf(key) }),
  }
}
