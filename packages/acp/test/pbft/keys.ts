import { hash } from 'node:crypto'
import type { Cryptography, MemberKey } from '../../src/pbft/signatures.ts'

/** A keyed hash costs a fiftieth of a signature. Anyone could compute it, so a liar's code is handed only the keys of the liars. */
const signatureOf = (key: string, message: Uint8Array): Buffer => hash('sha512', Buffer.concat([Buffer.from(key), message]), 'buffer')

export const keyNamed = (publicKey: string): MemberKey => ({ publicKey, sign: (message) => signatureOf(publicKey, message) })

export const digestOf = (content: Uint8Array | string): string => hash('sha256', content, 'hex')

export const cryptography: Cryptography = {
  hash: digestOf,
  verify: (key, message, signature) => signatureOf(key, message).equals(signature),
}
