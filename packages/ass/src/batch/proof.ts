/** A proof holds an introduction and two headers that its author has signed, and that cannot both be in one chain. */

import { ByteWriter } from '@dwcp/base'
import { readerOf } from '../crdt/reading.js'
import { decodeIntroduction, type Introduction, publicKeyOf, RECORD } from './author.js'
import { type Batch, bodyDigestOf, DIGEST_BYTES, decodeBatch, idOf, isSigned } from './batch.js'

export function encodeProof(introduction: Introduction, first: Batch, second: Batch): Uint8Array {
  const writer = new ByteWriter().u8(RECORD.proof).varint(introduction.bytes.length).raw(introduction.bytes)
  for (const batch of first.sequence <= second.sequence ? [first, second] : [second, first]) {
    writer.varint(batch.bodyStart).raw(batch.bytes.subarray(0, batch.bodyStart)).raw(bodyDigestOf(batch))
  }
  return writer.finish()
}

/** Returns the author that the proof convicts. The caller checks its endorsement. @throws `ERR_ASS_MALFORMED` if it proves nothing. */
export function verifyProof(bytes: Uint8Array): Introduction {
  const reader = readerOf(bytes)
  if (reader.u8() !== RECORD.proof) throw reader.error('it is not a proof')
  const introduction = decodeIntroduction(reader.take(reader.varint()))
  const readHeader = (): Batch & { readonly id: string } => {
    const batch = decodeBatch(reader.take(reader.varint()))
    if (batch.bodyStart !== batch.bytes.length) throw reader.error('a header of the proof has a body')
    if (batch.author !== introduction.author) throw reader.error('a header of the proof has another author')
    return { ...batch, id: idOf(batch, reader.take(DIGEST_BYTES)) }
  }
  const first = readHeader()
  const second = readHeader()
  reader.end()
  const contradicts =
    first.sequence === second.sequence ? first.id !== second.id : first.sequence + 1 === second.sequence && first.id !== second.previous
  if (!contradicts) throw reader.error('the headers of the proof do not contradict each other')
  const publicKey = publicKeyOf(introduction)
  if (![first, second].every((batch) => isSigned(batch, batch.id, publicKey))) throw reader.error('a signature in the proof is wrong')
  return introduction
}
