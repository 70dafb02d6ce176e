import { createHash } from 'node:crypto'
import { type Digest, DwcpError } from '@dwcp/interface'
import type { HdeErrorCode } from '../errors.js'
import type { DictionaryStore } from './store-types.js'

/** Frames name a dictionary by this many bytes of its SHA-256. It is not a faster hash, because untrusted peers may send dictionaries. */
export const NAME_BYTES = 8

/** Returns the digest of a dictionary. */
export function digestOf(bytes: Uint8Array): Digest {
  return `sha-256:${createHash('sha256').update(bytes).digest('hex')}`
}

/** Returns the first bytes of the digest, as frames have them. */
export function nameOfDigest(digest: Digest): Uint8Array {
  return Buffer.from(digest.slice('sha-256:'.length), 'hex').subarray(0, NAME_BYTES)
}

/** Returns the dictionary that a frame names. @throws `ERR_HDE_DICTIONARY_MISSING` */
export function dictionaryNamed(name: Uint8Array, store: Pick<DictionaryStore, 'get'> | undefined): Uint8Array {
  const digest: Digest = `sha-256:${Buffer.from(name).toString('hex')}`
  const dictionary = store?.get(digest)
  if (dictionary !== undefined) return dictionary
  const text = `the frame needs the dictionary ${digest}…, which is not here: get it from the sender and add it, or have the object sent without`
  throw new DwcpError<HdeErrorCode>('ERR_HDE_DICTIONARY_MISSING', text, { details: { digest } })
}
