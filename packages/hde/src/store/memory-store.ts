import { loadDigestOf } from '../chunks/object-digest.js'
import { Catalog } from './catalog.js'
import type { ChunkStorage, PackWriter } from './chunk-storage.js'
import { ChunkedStore } from './chunked-store.js'
import { type BaselineStore, type StoreOptions, storeSettings } from './store.js'

/**
 * Creates a {@link BaselineStore} in memory. Its content is lost when the process ends.
 *
 * @example
 * ```ts
 * import { createMemoryStore } from '@dwcp/hde'
 * const store = await createMemoryStore({ bytes: 64 * 1024 ** 2 })
 * const { digest } = await store.put(new Uint8Array(100_000), { name: 'an object' })
 * const base = await store.base(digest)
 * console.log(await base?.read(0, 10), store.stats().keptBytes)
 * ```
 * @throws `RangeError` if `bytes` is not a positive integer.
 * @public
 */
export async function createMemoryStore(options: StoreOptions = {}): Promise<BaselineStore> {
  const settings = storeSettings(options)
  return new ChunkedStore(new Catalog<Uint8Array>(await loadDigestOf(settings.digest)), new MemoryChunks(), settings)
}

class MemoryChunks implements ChunkStorage<Uint8Array> {
  keptBytes = 0

  async begin(): Promise<PackWriter<Uint8Array>> {
    let lengthBytes = 0
    return {
      get lengthBytes() {
        return lengthBytes
      },
      costBytes: () => lengthBytes,
      async add(_key, bytes) {
        lengthBytes += bytes.length
        return bytes.slice()
      },
      commit: async () => undefined,
      settle: async (fresh) => {
        for (const chunk of fresh) this.keptBytes += chunk.lengthBytes
      },
      discard: async () => undefined,
    }
  }

  async read(chunks: readonly { readonly place: Uint8Array }[]): Promise<readonly Uint8Array[]> {
    return chunks.map(({ place }) => place)
  }

  async reclaim(chunks: readonly { readonly lengthBytes: number }[]): Promise<void> {
    for (const { lengthBytes } of chunks) this.keptBytes -= lengthBytes
  }

  async close(): Promise<void> {
    this.keptBytes = 0
  }
}
