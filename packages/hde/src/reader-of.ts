import { ByteReader } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import { corrupt } from './errors.js'

/** Returns a reader for a frame or a file of this package. It throws `ERR_HDE_CORRUPT` for bytes that cannot be read. */
export function readerOf(bytes: Uint8Array, offset = 0): ByteReader {
  return new ByteReader(bytes, corruptAt, offset)
}

const corruptAt = (reason: string, offset: number): Error => corrupt(`${reason}, at byte ${offset} of a frame`)

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

const MAX_CHARACTERS = 200
const DIGEST_TEXT = /^(?:xxh3-128|sha-256|blake3|pages-xxh3-128):[0-9a-f]+$/

export function isDigest(text: string): text is Digest {
  return text.length <= MAX_CHARACTERS && DIGEST_TEXT.test(text)
}

/** Reads a digest that was written as text. @returns undefined if the text is empty. */
export function readDigest(reader: ByteReader): Digest | undefined {
  const lengthBytes = reader.varint()
  if (lengthBytes === 0) return undefined
  if (lengthBytes > MAX_CHARACTERS) throw reader.error(`a digest of ${lengthBytes} characters`)
  const text = reader.utf8(lengthBytes)
  if (!isDigest(text)) throw reader.error('a text where a digest belongs')
  return text
}
