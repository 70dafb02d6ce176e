// What a CryptoKey holds. Every program has this, so that one which no longer uses its keys still carries them through an upgrade.
import { shared } from '../host.js'
import { callEngine } from './engine.js'

/** The list from which a key is made. Programs of 3.2.0 and before write and read its first four items. */
export type StoredKey = readonly [
  format: 'raw' | 'pkcs8' | 'spki',
  /** The key as Mbed TLS stores it: a secret, a scalar, an uncompressed point, or an RSA key of PKCS #1. */
  base64: string,
  algorithm: { readonly name: string; readonly hash?: { readonly name: string }; readonly namedCurve?: string },
  usages: readonly string[],
  extractable?: boolean,
]

declare module '../host.js' {
  interface Shared {
    keys?: WeakMap<object, StoredKey>
  }
}

/** The runtime and the optional part are bundled apart, and both have this file. */
export const storedKeys: WeakMap<object, StoredKey> = (shared.keys ??= new WeakMap())

/** The object is a key of the engine without content. So an export and a call treat it as opaque, and never show the secret. */
export function makeKey(...stored: StoredKey): object {
  const key: object = Object(callEngine('importKey', 'raw', new Uint8Array(1), { name: 'HKDF' }, false, []))
  storedKeys.set(key, stored)
  return key
}
