import { hash } from 'node:crypto'
import { KEY_LANE } from '@dwcp/interface/internal'
import { wasmError } from '../errors.js'
import { laneName } from './lanes.js'

/** The hashes of some keys, and the time of day at which the last was added. */
export type KeyBatch = readonly [lastMs: number, hashes: Uint8Array]

/** Each key is remembered for at least this long, and until its room is needed. */
const KEEP_MS = 300_000
/** A new key is taken for a used one, and refused, in fewer than one of 10^12 calls. */
const HASH_BYTES = 8
export const KEY_BATCH_BYTES: number = 1024 * HASH_BYTES
/** With the last begun, these are over 260,000 keys. Each checkpoint and each move carries their 2 MiB. */
const FULL_BATCHES = 256
/** The further batches take the keys that were accepted before the others were full. */
export const MAX_KEY_BATCHES: number = FULL_BATCHES + 64

const SUFFIX = laneName('', KEY_LANE)

export const isKey = (client: string): boolean => client.endsWith(SUFFIX)

/**
 * Remembers the idempotency keys whose calls were answered, for much longer than their answers can be kept. A key is a client that asks
 * once, on `KEY_LANE`. This only refuses requests before they are recorded, so a replay need not arrive at the same content.
 */
export class UsedKeys {
  readonly #batches: KeyBatch[]

  constructor(batches: readonly KeyBatch[] = []) {
    this.#batches = [...batches]
  }

  /** @throws `ERR_WORKLOAD_STALE_REQUEST` for a key that was used, and `ERR_WORKLOAD_LIMIT` if a new one could not be remembered. */
  requireNew(client: string): void {
    if (!isKey(client)) return
    const wanted = hashOf(client)
    if (this.#batches.some(([, { buffer, byteOffset, length }]) => Buffer.from(buffer, byteOffset, length).includes(wanted)))
      throw wasmError('ERR_WORKLOAD_STALE_REQUEST', 'a call with this key was answered before, and that answer is no longer kept')
    if (isRecent(this.#batches.at(-FULL_BATCHES))) {
      const what = `the workload cannot remember more than ${((FULL_BATCHES - 1) * KEY_BATCH_BYTES) / HASH_BYTES} keys in ${KEEP_MS / 60_000} minutes`
      throw wasmError('ERR_WORKLOAD_LIMIT', `${what}, so the call was not carried out: try again later, or spread the calls over shards`)
    }
  }

  add(client: string): void {
    if (!isKey(client)) return
    const batches = this.#batches
    const open = (batches.at(-1)?.[1].length ?? 0) + HASH_BYTES > KEY_BATCH_BYTES ? undefined : batches.pop()?.[1]
    const hashes = new Uint8Array((open?.length ?? 0) + HASH_BYTES)
    hashes.set(open ?? [])
    hashes.set(hashOf(client), hashes.length - HASH_BYTES)
    batches.push([Date.now(), hashes])
    while (batches.length > MAX_KEY_BATCHES || (batches.length > FULL_BATCHES && !isRecent(batches[0]))) batches.shift()
  }

  state(): readonly KeyBatch[] {
    return [...this.#batches]
  }
}

const hashOf = (client: string): Buffer => hash('sha256', client, 'buffer').subarray(0, HASH_BYTES)

/** A clock that was far ahead must not keep new keys out until then. */
const isRecent = (batch: KeyBatch | undefined): boolean => batch !== undefined && Math.abs(Date.now() - batch[0]) < KEEP_MS
