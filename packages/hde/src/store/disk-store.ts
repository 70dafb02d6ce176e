import { checkString, disposeOnError } from '@dwcp/base'
import { loadDigestOf } from '../chunks/object-digest.js'
import { Catalog, type HeldChunk } from './catalog.js'
import { ChunkedStore } from './chunked-store.js'
import { PackFiles, type PackPlace } from './pack-files.js'
import { type BaselineStore, type StoreOptions, storeSettings } from './store.js'
import { diskFiles, type StoreFiles } from './store-files.js'

/**
 * Opens a {@link BaselineStore} in a directory. It creates the directory if needed, and locks it against other processes of this host.
 * An object survives a crash once its `put` has resolved; before, nothing of it is left. Opening reads the lists of chunks, not the chunks.
 *
 * Always open a directory with the same kind of digest: objects that were stored with another kind are deleted.
 *
 * @throws `ERR_HDE_STORE_LOCKED` if another process has the directory; `RangeError` if `bytes` is not a positive integer; errors of the
 * file system.
 * @public
 */
export async function openDiskStore(directory: string, options: StoreOptions = {}): Promise<BaselineStore> {
  return openStoreOn(diskFiles, directory, options)
}

/** Does the same with any {@link StoreFiles}, so that tests can make their calls fail. */
export async function openStoreOn(files: StoreFiles, directory: string, options: StoreOptions): Promise<ChunkedStore<PackPlace>> {
  checkString('directory', directory)
  const { bytes, digest } = storeSettings(options)
  const lock = await files.lock(directory)
  return disposeOnError(lock, async () => {
    const digestOf = await loadDigestOf(digest)
    const storage = new PackFiles(directory, files, digest, digestOf, lock)
    const catalog = new Catalog<PackPlace>(digestOf)
    await fill(catalog, storage)
    const store = new ChunkedStore(catalog, storage, { bytes, digest })
    await store.fit()
    return store
  })
}

async function fill(catalog: Catalog<PackPlace>, storage: PackFiles): Promise<void> {
  const found = await storage.packs()
  const placed = found.flatMap(({ pack, table }) => {
    let offset = 0
    return table.chunks.map(({ key, lengthBytes }) => {
      offset += lengthBytes
      return { key, lengthBytes, place: { pack, offset: offset - lengthBytes } }
    })
  })
  const chunks = new Map(placed.map((chunk) => [chunk.key, chunk]))
  for (const { pack, table } of found) {
    if (table.object === undefined) continue
    const { head, chunks: names } = table.object
    const isWhole = names.every(({ key, lengthBytes }) => chunks.get(key)?.lengthBytes === lengthBytes)
    // Chunks of this object are missing or changed, or another pack lists the same object. So this list is of no use.
    if (!isWhole || catalog.get(head.digest) !== undefined) await storage.deleteUnused(pack)
    else {
      const id = catalog.nextId()
      const held = names.flatMap(({ key }) => {
        const chunk = chunks.get(key)
        return catalog.chunk(key) ?? (chunk === undefined ? [] : catalog.addChunk(chunk))
      })
      for (const chunk of new Set(held)) catalog.claim(chunk, id)
      catalog.add({ ...head, id, chunks: held })
      storage.adoptList(pack, head.digest)
    }
  }
  const live = new Map<unknown, HeldChunk<PackPlace>[]>(found.map(({ pack }) => [pack, []]))
  for (const chunk of new Set([...catalog.objects()].flatMap((object) => object.chunks))) live.get(chunk.place.pack)?.push(chunk)
  for (const { pack, table } of found) if (table.object === undefined) await storage.adoptPack(pack, live.get(pack) ?? [])
}
