/** The signed header of a batch. See docs/internals/wire/state.md. */

import { hash, type KeyObject, sign } from 'node:crypto'
import { ByteWriter, verifySignature } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { readerOf } from '../crdt/reading.js'
import { AUTHOR_BYTES, RECORD } from './author.js'

export interface Header {
  readonly author: string
  /** The position in the author's chain, from 1. */
  readonly sequence: number
  /** The id of the batch before, which is empty for the first. */
  readonly previous: string
  /** No write of the batch has a later stamp. */
  readonly stamp: number
  readonly writes: number
  readonly opensCheckpoint: boolean
  readonly closesCheckpoint: boolean
}

export interface Batch extends Header {
  readonly bytes: Uint8Array
  readonly bodyStart: number
}

export const MAX_RECORD_BYTES: number = 2 ** 20 + 2 ** 16
export const DIGEST_BYTES = 32
const SIGNATURE_BYTES = 64
const OPENS = 1
const CLOSES = 2

export function signBatch(header: Header, body: Uint8Array, privateKey: KeyObject): Batch {
  const writer = new ByteWriter().u8(RECORD.batch).raw(Buffer.from(header.author, 'hex')).varint(header.sequence)
  writer.raw(Buffer.from(header.previous, 'hex')).varint(header.stamp).varint(header.writes)
  writer.u8((header.opensCheckpoint ? OPENS : 0) | (header.closesCheckpoint ? CLOSES : 0))
  const batch = decodeBatch(writer.raw(new Uint8Array(SIGNATURE_BYTES)).raw(body).finish())
  batch.bytes.set(sign(null, Buffer.from(idOf(batch), 'hex'), privateKey), batch.bodyStart - SIGNATURE_BYTES)
  return batch
}

/** Reads the header, and leaves the body alone. */
export function decodeBatch(bytes: Uint8Array): Batch {
  const reader = readerOf(bytes)
  if (reader.u8() !== RECORD.batch) throw reader.error('it is not a batch')
  const author = reader.hex(AUTHOR_BYTES)
  const sequence = reader.varint()
  if (sequence === 0) throw reader.error('its sequence number is 0')
  const previous = sequence === 1 ? '' : reader.hex(DIGEST_BYTES)
  const stamp = reader.varint()
  const writes = reader.varint()
  const flags = reader.u8()
  if (flags > (OPENS | CLOSES)) throw reader.error(`its flags ${flags} are unknown`)
  reader.take(SIGNATURE_BYTES)
  return {
    author,
    sequence,
    previous,
    stamp,
    writes,
    opensCheckpoint: (flags & OPENS) !== 0,
    closesCheckpoint: (flags & CLOSES) !== 0,
    bytes,
    bodyStart: reader.offset,
  }
}

/** Returns what a batch claims, without verifying it, or undefined if the bytes are no batch. */
export function peekBatch(bytes: Uint8Array): Header | undefined {
  try {
    return bytes[0] === RECORD.batch ? decodeBatch(bytes) : undefined
  } catch (error) {
    if (isDwcpError(error)) return undefined
    throw error
  }
}

export const bodyDigestOf = (batch: Batch): Uint8Array => Buffer.from(hash('sha256', batch.bytes.subarray(batch.bodyStart)), 'hex')

/** The id is what the author signs. It covers the body through its digest, so that a proof needs no bodies. */
export function idOf(batch: Batch, bodyDigest: Uint8Array = bodyDigestOf(batch)): string {
  return hash('sha256', Buffer.concat([batch.bytes.subarray(0, batch.bodyStart - SIGNATURE_BYTES), bodyDigest]))
}

export function isSigned({ bytes, bodyStart }: Batch, id: string, publicKey: KeyObject): boolean {
  return verifySignature(null, Buffer.from(id, 'hex'), publicKey, bytes.subarray(bodyStart - SIGNATURE_BYTES, bodyStart))
}
