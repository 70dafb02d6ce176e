import { ByteReader, ByteWriter } from '@dwcp/base'
import { wasmError } from '../errors.js'
import type { RequestName, SliceInput } from './slice-input.js'

/** `ticks` is how far the clock has advanced since the slice before. */
export type RecordedInput = Pick<SliceInput, 'budget' | 'cryptoResults' | 'requests'> & { readonly ticks: number }

/** A record in the log of a durable workload. docs/internals/wire/durable.md describes each byte. */
export type RecordContent =
  | { readonly kind: 'slices'; readonly inputs: readonly RecordedInput[]; readonly check: Uint8Array; readonly hasLaterRules?: true }
  | { readonly kind: 'announced'; readonly input: RecordedInput }
  | { readonly kind: 'failure'; readonly message: string; readonly shown: readonly RequestName[] }
  | { readonly kind: 'empty'; readonly sleptMs?: number }
  | { readonly kind: 'lead'; readonly leadMs: number }
  | { readonly kind: 'revival' | 'start' }

/** Only earlier versions write `announced` and `empty`. In `laterSlices`, a shard has followed rules that 3.1.0 lacks. */
export const RECORD_KINDS = { failure: 2, revival: 3, start: 4, slices: 5, announced: 6, empty: 7, laterSlices: 11, lead: 13 } as const
/** The first byte of a record that has the results of `crypto` for its last slice, and behind them a whole record of slices. */
const WITH_RESULTS = 12
/** Added to the kind of a record that confirms the announced slice before it. The check of that slice follows the kind. */
const CONFIRMS = 0x80
/** A replay that differs passes one check in 2^32. Damage to a record is found by the checksums of the log. */
export const CHECK_BYTES = 4
/** The clock of a durable workload advances in whole ticks of about a microsecond, which take fewer bytes than a time. */
export const TICKS_PER_MS = 1024
/** Most slices have fewer requests than this. Their number then shares a varint with the budget. */
const MANY = 3
const MAX_MESSAGE_LENGTH = 1024

/** Adds a slice to a record of slices. */
export function writeInput(record: ByteWriter, { ticks, budget, requests }: RecordedInput): void {
  record.varint(ticks).varint(budget * (MANY + 1) + Math.min(requests.length, MANY))
  if (requests.length >= MANY) record.varint(requests.length)
  for (const { client, sequence, payload } of requests) record.text(client).varint(sequence).varint(payload.length).raw(payload)
}

/** Adds what the import `crypto` gave in its last slice to a record of slices. */
export function withResults(record: Uint8Array, cryptoResults: readonly Uint8Array[]): Uint8Array {
  const whole = new ByteWriter().u8(WITH_RESULTS).varint(cryptoResults.length)
  for (const result of cryptoResults) whole.varint(result.length).raw(result)
  return whole.raw(record).finish()
}

export const kindOf = (record: Uint8Array | undefined): number => (record?.[0] ?? 0) & ~CONFIRMS

/** Adds the check of the announced slice before it to a record. */
export function confirming(record: Uint8Array, check: Uint8Array): Uint8Array {
  return new ByteWriter()
    .u8(kindOf(record) | CONFIRMS)
    .raw(check)
    .raw(record.subarray(1))
    .finish()
}

/** The check of the announced slice before this record. If there is none, that slice is void. */
export function confirmationIn(record: Uint8Array): Uint8Array | undefined {
  return (record[0] ?? 0) & CONFIRMS ? record.subarray(1, 1 + CHECK_BYTES) : undefined
}

/** Says how far the clock has gone on since the last slice. Former versions read it as an empty record. */
export function sleepRecord(sleptMs: number): Uint8Array {
  return new ByteWriter().u8(RECORD_KINDS.empty).varint(sleptMs).finish()
}

/** Says how far the clock of the following slices is ahead of their time of day. */
export const leadRecord = (leadMs: number): Uint8Array => new ByteWriter().u8(RECORD_KINDS.lead).float64(leadMs).finish()

/** By how much a sleep of this length must grow to be recorded again: a tenth, within limits. A crash takes about that from the clock. */
export const sleepStepMs = (sleptMs: number): number => Math.min(60_000, Math.max(1000, sleptMs / 10))

export function failureRecord(message: string, shown: Iterable<RequestName>): Uint8Array {
  const record = new ByteWriter().u8(RECORD_KINDS.failure).text16(message.slice(0, MAX_MESSAGE_LENGTH))
  for (const [client, sequence] of shown) record.text16(client).varint(sequence)
  return record.finish()
}

/** @throws `ERR_WORKLOAD_DAMAGED` */
export function decodeRecord(data: Uint8Array): RecordContent {
  const reader = new ByteReader(data, (reason) => wasmError('ERR_WORKLOAD_DAMAGED', `a record of the log cannot be read: ${reason}`))
  const first = reader.u8() & ~CONFIRMS
  reader.take(confirmationIn(data) === undefined ? 0 : CHECK_BYTES)
  const cryptoResults: Uint8Array[] = []
  for (let left = first === WITH_RESULTS ? reader.varint() : 0; left > 0; left--) cryptoResults.push(reader.take(reader.varint()))
  const kind = first === WITH_RESULTS ? reader.u8() : first
  switch (kind) {
    case RECORD_KINDS.announced:
      return { kind: 'announced', input: readInput(reader) }
    case RECORD_KINDS.slices:
    case RECORD_KINDS.laterSlices: {
      const inputs: RecordedInput[] = []
      while (reader.leftBytes > CHECK_BYTES) {
        const input = readInput(reader)
        inputs.push(reader.leftBytes > CHECK_BYTES || cryptoResults.length === 0 ? input : { ...input, cryptoResults })
      }
      return { kind: 'slices', inputs, check: reader.take(CHECK_BYTES), ...(kind === RECORD_KINDS.laterSlices && { hasLaterRules: true }) }
    }
    case RECORD_KINDS.failure: {
      const message = reader.text16()
      const shown: RequestName[] = []
      while (!reader.isAtEnd) shown.push([reader.text16(), reader.varint()])
      return { kind: 'failure', message, shown }
    }
    case RECORD_KINDS.lead:
      return { kind: 'lead', leadMs: reader.float64() }
    case RECORD_KINDS.revival:
      return { kind: 'revival' }
    case RECORD_KINDS.start:
      return { kind: 'start' }
    case RECORD_KINDS.empty:
      return reader.isAtEnd ? { kind: 'empty' } : { kind: 'empty', sleptMs: reader.varint() }
    default:
      throw reader.error(`this version does not know its kind ${kind}`)
  }
}

function readInput(reader: ByteReader): RecordedInput {
  const ticks = reader.varint()
  const packed = reader.varint()
  const budget = Math.floor(packed / (MANY + 1))
  const few = packed % (MANY + 1)
  const requests = []
  for (let left = few < MANY ? few : reader.varint(); left > 0; left--) {
    requests.push({ client: reader.utf8(reader.varint()), sequence: reader.varint(), payload: reader.take(reader.varint()) })
  }
  return { ticks, budget, requests }
}
