/** An author is one run of a node. Its key is never stored, so no crash and no restored backup can make it contradict itself. */

import { createPublicKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto'
import { ByteWriter } from '@dwcp/base'
import type { NodeId, SignedItem } from '@dwcp/interface'
import { readerOf, readName } from '../crdt/reading.js'

/** The domain in which a node signs that an author writes in its name. */
export const ENDORSEMENT_DOMAIN = 'dwcp/ass/author/1'
/** The first byte of each record. */
export const RECORD = { introduction: 1, batch: 2, proof: 3 } as const
export const AUTHOR_BYTES = 20
const KEY_BYTES = 32
const MAX_ENDORSEMENT_BYTES = 4096

/** Binds a public key to a node and a fleet. */
export interface Introduction {
  /** The hash of the claim. It covers the node's name, so no other node can pass the author's batches off as its own. */
  readonly author: string
  readonly fleet: string
  readonly node: NodeId
  /** The stamp at which the key was made. A checkpoint replaces only chains of earlier authors. */
  readonly since: number
  /** The claim, followed by the node's signature of it. */
  readonly bytes: Uint8Array
  readonly claimBytes: number
}

export interface AuthorKey {
  readonly privateKey: KeyObject
  /** The introduction without its endorsement. */
  readonly claim: Introduction
}

export function createAuthorKey(fleet: string, node: NodeId, since: number): AuthorKey {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const key = publicKey.export({ format: 'der', type: 'spki' }).subarray(-KEY_BYTES)
  return {
    privateKey,
    claim: decodeIntroduction(new ByteWriter().u8(RECORD.introduction).raw(key).varint(since).text(fleet).text(node).finish()),
  }
}

export function decodeIntroduction(bytes: Uint8Array): Introduction {
  const reader = readerOf(bytes)
  if (reader.u8() !== RECORD.introduction) throw reader.error('it is not an introduction')
  reader.take(KEY_BYTES)
  const since = reader.varint()
  const fleet = readName(reader)
  const node = readName(reader)
  if (reader.leftBytes > MAX_ENDORSEMENT_BYTES) throw reader.error(`its endorsement is past ${MAX_ENDORSEMENT_BYTES} bytes`)
  const author = hash('sha256', bytes.subarray(0, reader.offset)).slice(0, 2 * AUTHOR_BYTES)
  return { author, fleet, node, since, bytes, claimBytes: reader.offset }
}

export function endorsementOf({ node, bytes, claimBytes }: Introduction): SignedItem {
  return { signer: node, domain: ENDORSEMENT_DOMAIN, message: bytes.subarray(0, claimBytes), signature: bytes.subarray(claimBytes) }
}

export function publicKeyOf({ bytes }: Introduction): KeyObject {
  const x = Buffer.from(bytes.subarray(1, 1 + KEY_BYTES)).toString('base64url')
  return createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } })
}
