import type { Digest } from '@dwcp/interface'
import { checkDigestKind, checkOptions } from '../arguments.js'
import type { ChunkMode, DigestKind } from '../chunks/modes.js'
import type { DeltaBase } from '../delta/base.js'

/** How an object is stored. @public */
export interface PutOptions {
  /** The name by which `latest` finds all versions of the object, at most 200 characters long. @defaultValue '' */
  readonly name?: string
  /** How the object is cut into chunks. @defaultValue 'content' */
  readonly chunks?: ChunkMode
  readonly signal?: AbortSignal
}

/** A stored object. @public */
export interface Baseline {
  readonly digest: Digest
  readonly name: string
  readonly lengthBytes: number
  readonly chunks: number
}

/** How much a store holds now, and how many baselines it has lost. @public */
export interface StoreStats {
  readonly baselines: number
  readonly chunks: number
  /** The length of all baselines, counting shared chunks each time. */
  readonly rawBytes: number
  /** The bytes that they take in the store. They never exceed the store's limit. */
  readonly keptBytes: number
  readonly evicted: number
  /** How many baselines were dropped because their stored bytes had changed. */
  readonly damaged: number
}

/**
 * Keeps objects under their digests, within a limit of bytes. Objects share equal chunks. The object of least value is evicted first;
 * `docs/internals/wire/chunks.md` has the formula. `createMemoryStore` and `openDiskStore` create stores.
 *
 * @public
 */
export interface BaselineStore extends AsyncDisposable {
  /** The kind of digest that names objects and chunks. */
  readonly digest: DigestKind
  /** A digest of all baselines, in hex. It changes exactly when the set of baselines changes. */
  readonly generation: string
  /**
   * Stores a copy of an object. Several calls may run at once. The limit of the store does not count the new bytes of an object before it
   * is complete.
   *
   * @throws `ERR_HDE_STORE_FULL` if it does not fit beside the objects in use; `ERR_HDE_STATE` after `close`; any error of reading the
   * object; `signal.reason`. Nothing is stored then.
   */
  put(object: Uint8Array | DeltaBase | AsyncIterable<Uint8Array>, options?: PutOptions): Promise<Baseline>
  has(digest: Digest): boolean
  /** Opens a stored object for reading at any offset. It is not evicted before it is disposed. Chunks from a disk are verified. */
  base(digest: Digest): Promise<DeltaBase | undefined>
  /** Returns the baselines with this name, or all if no name is given, newest first. */
  latest(name?: string): readonly Baseline[]
  /** Deletes an object. It does nothing if the object is in use or not there. */
  delete(digest: Digest): Promise<void>
  stats(): StoreStats
  close(): Promise<void>
}

/** The size of a store, and its kind of digest. @public */
export interface StoreOptions {
  /**
   * The most bytes that the store takes in memory or on the disk. The lists of chunks take about 200 bytes of memory for each chunk on top.
   * @defaultValue 1 GiB
   */
  readonly bytes?: number
  /** Use `xxh3-128` only if everyone who stores objects is trusted: an attacker can forge its digests. @defaultValue 'blake3' */
  readonly digest?: DigestKind
}

/** The default of `StoreOptions.bytes`. @public */
export const DEFAULT_STORE_BYTES: number = 1024 ** 3

/** Checks the options of a store, and fills in the defaults. */
export function storeSettings(options: StoreOptions): Required<StoreOptions> {
  checkOptions(options, { digest: checkDigestKind })
  const { bytes = DEFAULT_STORE_BYTES, digest = 'blake3' } = options
  if (!Number.isSafeInteger(bytes) || bytes < 1) throw new RangeError(`bytes is ${bytes}: it must be a positive integer`)
  return { bytes, digest }
}
