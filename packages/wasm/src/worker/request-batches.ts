// Requests and answers cross between the threads as bytes, many in one message. A message of objects for each costs more than the
// program's own work.
import { ByteReader, type ByteWriter } from '@dwcp/base'
import type { WorkloadRequest } from './client-requests.js'

/** A batch is sent without waiting for more once it has this many bytes. */
export const BATCH_BYTES: number = 256 << 10

/** No call has this number. In a batch of answers it marks a record, which comes before the answers that depend on it. */
export const RECORD_CALL = 0

const readerOf = (batch: Uint8Array): ByteReader => new ByteReader(batch, (reason) => new RangeError(reason))

export function writeRequest(
  batch: ByteWriter,
  call: number,
  { client, sequence, after = -1, isRepeated, payload }: WorkloadRequest,
): void {
  batch
    .varint(call)
    .text(client)
    .varint(sequence)
    .varint(after + 1)
    .u8(isRepeated ? 1 : 0)
    .varint(payload.length)
    .raw(payload)
}

/** The payloads are views of the batch. */
export function readRequests(batch: Uint8Array, take: (call: number, request: WorkloadRequest) => void): void {
  for (const from = readerOf(batch); !from.isAtEnd;) {
    take(from.varint(), {
      client: from.utf8(from.varint()),
      sequence: from.varint(),
      after: from.varint() - 1,
      isRepeated: from.u8() === 1,
      payload: from.take(from.varint()),
    })
  }
}

export function writeAnswer(batch: ByteWriter, call: number, payload: Uint8Array): void {
  batch.varint(call).varint(payload.length).raw(payload)
}

export function writeRecord(batch: ByteWriter, data: Uint8Array, busyMs: number): void {
  batch
    .varint(RECORD_CALL)
    .varint(8 + data.length)
    .float64(busyMs)
    .raw(data)
}

export function readRecord(payload: Uint8Array): { readonly busyMs: number; readonly data: Uint8Array } {
  const from = readerOf(payload)
  return { busyMs: from.float64(), data: from.rest() }
}

/** Each payload has a buffer of its own. */
export function readAnswers(batch: Uint8Array, take: (call: number, payload: Uint8Array) => void): void {
  for (const from = readerOf(batch); !from.isAtEnd;) take(from.varint(), from.take(from.varint()).slice())
}
