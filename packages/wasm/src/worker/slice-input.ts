import type { Hash } from '@dwcp/native-rdma/hash'
import type { WorkloadRequest } from './client-requests.js'

/** Everything that one slice of a program gets from outside. The same inputs in the same order lead to the same state. */
export interface SliceInput {
  /** The number of the slice, counted from 0. A migration does not reset it. */
  readonly slice: number
  /** The value of `now()` in this slice. */
  readonly nowMs: number
  /** How far `nowMs` is ahead of the program's time of day. It is absent until a host's clock has been set. */
  readonly leadMs?: number
  /** The argument of `step`. */
  readonly budget: number
  /** Requests that became visible with this slice. */
  readonly requests: readonly WorkloadRequest[]
  /** The seed of the random generator. Only the first slice has it. */
  readonly seed?: number
  /** The key of `random_get`, from which the program's secrets follow. Only the first slice of a module that imports it has it. */
  readonly key?: Uint8Array
  /** What the import `crypto` has given, in the order of its calls. Only a slice that has called it has this. */
  readonly cryptoResults?: readonly Uint8Array[]
}

const SCRATCH_BYTES = 64 << 10
/** Most inputs are put together here and hashed in one call, since each call into the addon costs more than the hashing. */
let scratch: Buffer | undefined

/** The rolling digest after `input`: XXH3-128 over the digest before it and the input's fields, lengths first. */
export function extendInputDigest(hash: Hash, before: Uint8Array, input: SliceInput): Uint8Array {
  const { slice, nowMs, leadMs, budget, seed = -1, requests } = input
  let mostBytes = before.length + 6 * 8
  for (const { client, payload } of requests) mostBytes += 3 * 8 + 3 * client.length + payload.length
  const bytes = mostBytes <= SCRATCH_BYTES ? (scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES)) : Buffer.allocUnsafeSlow(mostBytes)
  bytes.set(before)
  let at = before.length
  for (const value of [slice, nowMs, budget, seed, requests.length]) at = bytes.writeDoubleBE(value, at)
  for (const { client, sequence, payload } of requests) {
    const nameBytes = bytes.write(client, at + 3 * 8)
    at = bytes.writeDoubleBE(payload.length, bytes.writeDoubleBE(sequence, bytes.writeDoubleBE(nameBytes, at))) + nameBytes
    bytes.set(payload, at)
    at += payload.length
  }
  if (leadMs) at = bytes.writeDoubleBE(leadMs, at)
  return hash.xxh3_128(bytes.subarray(0, at))
}

/** Names one request of one client. */
export type RequestName = readonly [client: string, sequence: number]
