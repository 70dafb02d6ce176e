import { addonWith, type Backend } from '../addon/addon.js'
import type { PageHash } from '../hash/hash-contract.js'
import { checkRegions } from './page-arguments.js'
import { JsPageBatch } from './page-batch-js.js'
import { JsPageReader } from './page-frame-js.js'
import { JsPageImage, ownImage, type SegmentKeeps } from './page-image-js.js'
import { createNativeImages } from './page-image-native.js'
import type { PageImages } from './page-image-types.js'

/**
 * Loads {@link PageImages}. With the addon the work runs as jobs on the libuv thread pool. In JavaScript it runs on the calling thread,
 * which gives the event loop a turn after each mebibyte of pages, but packs and decodes a frame in one go. Both read each other's frames,
 * but neither can use the other's images.
 *
 * @param hash - The hash for the JavaScript implementation. The addon has its own with the same digests.
 * @param backend - `js` forces the JavaScript implementation.
 *
 * @example
 * ```ts
 * import { loadPageImages } from '@dwcp/native-rdma/internal/codec'
 * import { loadHash } from '@dwcp/native-rdma/hash'
 * const images = loadPageImages(await loadHash())
 * const image = images.create([{ pageBytes: 4096, maxPages: 16, firstPage: 0 }])
 * const batch = images.batch(image)
 * const bytes = new Uint8Array(8192).fill(7)
 * const options = { zeros: true, duplicates: true, delta: true, changedPages: 2048 }
 * const { outcomes } = await batch.take({ region: 0, pageBytes: 4096, pages: Uint32Array.of(0, 1), bytes }, options)
 * const { payloadBytes } = await batch.pack({ method: 2, level: 1, spareBytes: 0 })
 * console.log(outcomes, payloadBytes)
 * ```
 * @public
 */
export function loadPageImages(hash: PageHash, backend?: 'js'): PageImages {
  if (backend === 'js') return createJsImages(hash, { kind: 'js', reason: 'asked for' })
  const { addon, backend: found } = [addonWith('pages'), addonWith('hash')].find((one) => one.addon === undefined) ?? addonWith('pages')
  return addon === undefined ? createJsImages(hash, found) : createNativeImages(addon, found)
}

function createJsImages(hash: PageHash, backend: Backend): PageImages {
  const keeps: SegmentKeeps = new Map()
  return {
    backend,
    create(regions) {
      checkRegions(regions)
      return JsPageImage.empty(regions, hash, keeps)
    },
    batch: (image) => new JsPageBatch(hash, image === undefined ? undefined : ownImage(image)),
    reader: (image) => new JsPageReader(hash, image === undefined ? undefined : ownImage(image)),
  }
}
