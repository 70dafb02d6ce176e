import type { Digest } from '@dwcp/interface'

/** The form of samples: any bytes, or documents as JSON text or MessagePack. @public */
export type SampleForm = 'bytes' | 'json' | 'msgpack'

/** Keeps dictionaries under their digests, and knows which one each kind of object is encoded with. @public */
export interface DictionaryStore {
  /** Adds a dictionary, such as one from a peer, and takes over its bytes. @throws `ERR_HDE_LIMIT` if the store is too small for it. */
  add(dictionary: Uint8Array): Digest
  /** Returns a dictionary, which must not be changed. The digest may be cut to its first 16 digits, as in frames. */
  get(digest: Digest): Uint8Array | undefined
  /** Returns the dictionary that objects of this kind are encoded with. */
  current(kind: string): Digest | undefined
  /** Encodes objects of this kind with this dictionary from now on. @throws `RangeError` if it is not in the store. */
  use(kind: string, digest: Digest): void
  /**
   * Offers an object as a sample of its kind, and starts training in the background if it is due. The encoders call this.
   *
   * @param make - Returns the object. It is called only if the sample is kept.
   * @throws `RangeError` if objects of this kind have another form; `ERR_HDE_LIMIT` for more kinds than `kinds`.
   */
  sample(kind: string, form: SampleForm, make: () => Uint8Array): void
  /**
   * Trains a dictionary now, on the samples since the last training. The new one replaces the current one if it is at least 5 % better on
   * samples that it was not trained on. The current one is retired if it no longer saves anything.
   *
   * @returns the dictionary that the kind is encoded with from now on, if any.
   */
  train(kind: string, options?: { readonly signal?: AbortSignal }): Promise<Digest | undefined>
  /** Stops encoding with this dictionary. It stays in the store while there is room, so that frames on their way can be decoded. */
  retire(digest: Digest): void
}
