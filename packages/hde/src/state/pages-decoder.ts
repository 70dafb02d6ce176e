import { isUint8Array } from 'node:util/types'
import type { PageImage, PageReader } from '@dwcp/native-rdma/internal/codec'
import { corrupt, unlessCorrupt } from '../errors.js'
import type { Kernels } from '../kernels.js'
import { CODECS, checkMethod, NOTHING, PAGE_DELTA } from '../packing.js'
import { FRAME_KINDS, type OpenFrame } from './frame.js'
import type { LaidOutRegion, MemoryOf } from './layout.js'
import { OUTCOMES, type PagesHead, readPagesHead } from './pages-frame.js'

/** Where pages go: to a memory, to a new buffer, or nowhere if their frame has them as they are. */
export type Destination = MemoryOf | undefined | 'frame'

export interface DecodedPages {
  readonly region: number
  readonly pages: Uint32Array
  /** The content of the pages. It is empty if they were written to a memory. */
  readonly bytes: Uint8Array
  /** The hashes of the pages, if they were written to a `LentMemory`. */
  readonly placed?: Uint8Array
}

/** Decodes frames of kind `pages`. One job off this thread decodes and verifies each, and updates the image. */
export class PagesDecoder {
  readonly #layout: readonly LaidOutRegion[]
  readonly #bounds: { readonly endNumber: number; readonly chunkBytes: number }
  readonly #hash: Kernels['hash']
  readonly #imageReader: PageReader | undefined
  readonly #plainReader: PageReader

  constructor(kernels: Kernels, layout: readonly LaidOutRegion[], image: PageImage | undefined, chunkBytes: number) {
    this.#layout = layout
    this.#hash = kernels.hash
    this.#bounds = { endNumber: image?.endNumber ?? 0, chunkBytes }
    this.#imageReader = image && kernels.images.reader(image)
    this.#plainReader = kernels.images.reader(undefined)
  }

  async decode(frame: OpenFrame, destination: Destination): Promise<DecodedPages> {
    const { reader, check } = frame
    const read = readPagesHead(reader, this.#layout, this.#bounds)
    const head = frame.head(reader.offset)
    const { region, pages } = read
    const imageReader = this.#layout[region]?.image === false || frame.kind === FRAME_KINDS.passingPages ? undefined : this.#imageReader
    checkUse(read, imageReader !== undefined)
    const pageBytes = this.#layout[region]?.pageBytes ?? 0
    if (destination === 'frame' && !imageReader && read.method === CODECS.raw && !read.outcomes.includes(OUTCOMES.zero)) {
      const bytes = reader.rest()
      if (bytes.length !== pages.length * pageBytes) throw corrupt('raw pages of another length')
      frame.verify(head.length, this.#hash.hashPages(bytes, pageBytes))
      return { region, pages, bytes }
    }
    const memoryOf = destination === 'frame' ? undefined : destination
    const memory = pages.length === 0 ? undefined : await memoryOf?.(region, ((pages.at(-1) ?? 0) + 1) * pageBytes)
    const bytes = await unlessCorrupt('a frame whose pages cannot be decoded, or do not match its check', () =>
      (imageReader ?? this.#plainReader).read({ ...read, pageBytes, payload: reader.rest(), head, check }, memory),
    )
    const isPlaced = memory !== undefined && !isUint8Array(memory)
    return isPlaced ? { region, pages, bytes: NOTHING, placed: bytes } : { region, pages, bytes }
  }

  /** Stops a job that is running. */
  close(): void {
    this.#imageReader?.close()
    this.#plainReader.close()
  }
}

function checkUse({ outcomes, method }: PagesHead, hasImage: boolean): void {
  const needsImage = method === PAGE_DELTA || outcomes.some((outcome) => outcome !== OUTCOMES.zero && outcome !== OUTCOMES.full)
  if (!hasImage && needsImage) throw corrupt('a frame that refers to an image, in a stream without one')
  if (method === PAGE_DELTA) return
  checkMethod(method, false)
  if (outcomes.includes(OUTCOMES.delta)) throw corrupt('pages that are marked as differences, but were packed without their old content')
}
