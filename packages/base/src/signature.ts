import { type KeyObject, verify } from 'node:crypto'
import { promisify } from 'node:util'

// Whether an EdDSA signature is refused if its key or its first half is a point of small order depends on the build of Node. The owner of
// any key can make such a signature, and nodes must agree on each verdict. So it is refused here.

interface Curve {
  readonly pointBytes: number
  /** The y coordinates of all points of small order, with those that are not reduced, in little-endian hexadecimal digits. */
  readonly smallOrder: ReadonlySet<string>
}

const CURVES: Readonly<Record<string, Curve>> = {
  ed25519: {
    pointBytes: 32,
    smallOrder: new Set([
      '00'.repeat(32),
      `01${'00'.repeat(31)}`,
      '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
      'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
      ...['ec', 'ed', 'ee'].map((first) => `${first}${'ff'.repeat(30)}7f`),
    ]),
  },
  ed448: {
    pointBytes: 57,
    smallOrder: new Set([
      '00'.repeat(57),
      `01${'00'.repeat(56)}`,
      `fe${'ff'.repeat(27)}fe${'ff'.repeat(27)}00`,
      `${'ff'.repeat(28)}fe${'ff'.repeat(27)}00`,
      `${'00'.repeat(28)}${'ff'.repeat(28)}00`,
    ]),
  },
}

/** A key is exported once, and as JWK: in DER that costs more than a verification. */
const weakKeys = new WeakMap<KeyObject, boolean>()

/** `verify` of `node:crypto`, with the same verdict on every version of Node. */
export const verifySignature = (digest: string | null, message: Uint8Array, key: KeyObject, signature: Uint8Array): boolean =>
  !isWeakSignature(key, signature) && verify(digest, message, key, signature)

/** {@link verifySignature} on libuv's thread pool. */
export const verifySignatureAsync = async (
  digest: string | null,
  message: Uint8Array,
  key: KeyObject,
  signature: Uint8Array,
): Promise<boolean> => !isWeakSignature(key, signature) && promisify(verify)(digest, message, key, signature)

/** Whether the public key, or the first half of the signature, is a point of small order. */
export function isWeakSignature(key: KeyObject, signature: Uint8Array): boolean {
  const curve = CURVES[key.asymmetricKeyType ?? '']
  if (curve === undefined) return false
  // A key that comes from a private one has the order of the base point.
  if (key.type === 'public' && !weakKeys.has(key))
    weakKeys.set(key, hasSmallOrder(curve, Buffer.from(key.export({ format: 'jwk' }).x ?? '', 'base64url')))
  return weakKeys.get(key) === true || hasSmallOrder(curve, signature.subarray(0, curve.pointBytes))
}

function hasSmallOrder({ smallOrder }: Curve, point: Uint8Array): boolean {
  // The last bit is the sign of x, which does not change the order.
  return smallOrder.has(Buffer.from(point.map((byte, index) => (index === point.length - 1 ? byte & 0x7f : byte))).toString('hex'))
}
