import type { Digest } from '@dwcp/interface'
import { framed } from '../delta/format.js'
import type { FrameReader } from '../delta/frame-reader.js'
import { packObject, unpackObject } from './objects.js'
import type { DictionaryStore } from './store-types.js'

/** The first bytes of a frame with a dictionary, as in docs/internals/wire/dictionaries.md. */
export const DICTIONARY_MAGIC: Uint8Array = new TextEncoder().encode('DWCPdict')

/** The dictionary that a kind has now. An object is encoded with it to the end, even if training brings a new one meanwhile. */
export interface PinnedDictionary extends Pick<DictionaryStore, 'current' | 'get' | 'sample'> {
  readonly digest: Digest | undefined
}

export function pinDictionary(store: DictionaryStore, kind: string): PinnedDictionary {
  const digest = store.current(kind)
  const bytes = digest === undefined ? undefined : store.get(digest)
  return {
    digest: bytes && digest,
    current: () => bytes && digest,
    get: () => bytes,
    sample: (name, form, make) => store.sample(name, form, make),
  }
}

/** Remembers the latest dictionary of each kind that the decoder was sent. */
export class SentDictionaries {
  readonly #sent = new Map<string, Digest>()

  /** Yields a frame with the dictionary if the decoder was not sent it. It counts as sent when the caller asks for what follows. */
  async *sendIfNew(kind: string, dictionary: PinnedDictionary): AsyncGenerator<Uint8Array, void, undefined> {
    const { digest } = dictionary
    const bytes = digest === undefined ? undefined : dictionary.get(digest)
    if (digest === undefined || bytes === undefined || this.#sent.get(kind) === digest) return
    yield new Uint8Array(Buffer.concat([DICTIONARY_MAGIC, framed(new Uint8Array(), [await packObject(bytes, undefined)])]))
    this.#sent.set(kind, digest)
  }

  forget(digest: Digest): void {
    for (const [kind, sent] of this.#sent) if (sent.startsWith(digest)) this.#sent.delete(kind)
  }
}

/** Reads a dictionary that was sent before an object, and adds it to the store. */
export async function receiveDictionary(reader: FrameReader, store: DictionaryStore, mostBytes: number): Promise<void> {
  await reader.magic(DICTIONARY_MAGIC)
  store.add(await unpackObject(await reader.frame(), undefined, mostBytes))
}
