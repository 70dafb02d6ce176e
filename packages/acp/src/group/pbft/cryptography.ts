import { createPrivateKey, createPublicKey, generateKeyPairSync, hash, type KeyObject, sign } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import { checkBytes, checkString, verifySignature } from '@dwcp/base'
import type { Cryptography, MemberKey } from '../../pbft/signatures.js'

/** Making a key object costs more than a verification. Liars may name any number of keys, so the cache is bounded. */
const PARSED_MAX = 256
const parsed = new Map<string, KeyObject>()

/** Edwards keys hash the message themselves. */
const digestFor = (key: KeyObject): string | null => (key.asymmetricKeyType?.startsWith('ed') ? null : 'sha256')

const textOf = (key: KeyObject): string => key.export({ type: 'spki', format: 'der' }).toString('base64')

export const cryptography: Cryptography = {
  hash: (bytes) => hash('sha256', bytes, 'hex'),
  verify(key, message, signature) {
    try {
      const object = parsed.get(key) ?? createPublicKey({ key: Buffer.from(key, 'base64'), type: 'spki', format: 'der' })
      if (parsed.size >= PARSED_MAX) parsed.clear()
      parsed.set(key, object)
      return verifySignature(digestFor(object), message, object, signature)
    } catch {
      // A key or a signature that cannot be read proves nothing.
      return false
    }
  },
}

/** A new Ed25519 key, as PKCS #8. */
export const newPrivateKey = (): Uint8Array => generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'der' })

export function memberKeyOf(privateKey: Uint8Array): MemberKey {
  const key = createPrivateKey({ key: Buffer.from(privateKey), type: 'pkcs8', format: 'der' })
  return { publicKey: textOf(createPublicKey(key)), sign: (message) => sign(null, message, key) }
}

/** @param pem - A public key or a certificate. @throws RangeError */
export function operatorKeyOf(pem: string): string {
  try {
    return textOf(createPublicKey(pem))
  } catch (cause) {
    throw new RangeError('each of "operators" must be a public key or a certificate in PEM', { cause })
  }
}

/** Makes the option `sign` of `reconfigure` from an operator's private key in PEM. It signs orders and nothing else. */
export function operatorSigner(privateKey: string): (order: Uint8Array) => Uint8Array {
  // A Buffer with the PEM, as `readFile` gives it, is good too.
  if (!isUint8Array(privateKey)) checkString('privateKey', privateKey)
  const key = createPrivateKey(privateKey)
  return (order) => {
    checkBytes('order', order)
    // The key may be that of a certificate authority, and the bytes may come from another process.
    if (!Buffer.from(order).toString('latin1').startsWith('\0\x0fdwcp pbft order'))
      throw new RangeError('these bytes are not an order for a PBFT group')
    return sign(digestFor(key), order, key)
  }
}
