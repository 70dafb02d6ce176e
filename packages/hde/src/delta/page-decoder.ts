import type { ByteReader } from '@dwcp/base'
import type { PageImage, PageImages } from '@dwcp/native-rdma/internal/codec'
import { corrupt, limitExceeded } from '../errors.js'
import type { DeltaKernels } from '../kernels.js'
import { FRAME_KINDS, openFrame } from '../state/frame.js'
import { numberPages } from '../state/layout.js'
import { DEFAULT_DECODE_LIMITS } from '../state/limits.js'
import { PagesDecoder } from '../state/pages-decoder.js'
import type { DeltaBase } from './base.js'
import { PAGE_BYTES, WINDOW_BYTES } from './bounds.js'

/** The part of the base that a segment of pages uses. */
export interface SegmentWindow {
  readonly windowOffset: number
  readonly windowBytes: number
}

/** Reads and checks the head of a segment, before memory is allocated by it. The caller has already read the kind of the frame. */
export function readSegment(reader: ByteReader, baseBytes: number, limitBytes: number): SegmentWindow {
  const windowOffset = reader.varint()
  const windowBytes = reader.varint()
  reader.end()
  if (windowBytes > limitBytes) throw limitExceeded('a base window', windowBytes, limitBytes, 'raise limits.windowBytes')
  if (windowBytes > WINDOW_BYTES || windowBytes % PAGE_BYTES > 0) throw corrupt(`a segment of pages by ${windowBytes} bytes of its base`)
  if (windowOffset + windowBytes > baseBytes) throw corrupt('a window past the end of the base')
  return { windowOffset, windowBytes }
}

/** Decodes the segments of pages that `encodePages` makes. */
export class SegmentDecoder implements Disposable {
  readonly #kernels: DeltaKernels
  readonly #base: DeltaBase
  readonly #signal: AbortSignal | undefined
  #image: PageImage | undefined
  #decoder: PagesDecoder | undefined
  #sequence = 0
  #nextPage = 0

  constructor(kernels: DeltaKernels, base: DeltaBase, signal: AbortSignal | undefined) {
    this.#kernels = kernels
    this.#base = base
    this.#signal = signal
    signal?.addEventListener('abort', this.#stop)
  }

  async begin(window: SegmentWindow): Promise<void> {
    this.#end()
    this.#image = await imageOf(this.#kernels.images, this.#base, window, this.#signal)
    this.#decoder = new PagesDecoder(this.#kernels, this.#image.regions, this.#image, DEFAULT_DECODE_LIMITS.chunkBytes)
    this.#sequence = 0
    this.#nextPage = 0
  }

  /** Decodes and verifies the pages of the next frame. */
  async decode(bytes: Uint8Array): Promise<{ readonly bytes: Uint8Array; readonly hash: Uint8Array }> {
    if (this.#decoder === undefined) throw corrupt('pages outside of a segment')
    const frame = openFrame(bytes, this.#sequence++, DEFAULT_DECODE_LIMITS, this.#kernels.hash)
    if (frame.kind !== FRAME_KINDS.pages) throw corrupt(`a frame of kind ${frame.kind} instead of pages`)
    const decoded = await this.#decoder.decode(frame, undefined).catch((error: unknown) => {
      this.#signal?.throwIfAborted()
      throw error
    })
    const { length } = decoded.pages
    if (length === 0 || decoded.pages[0] !== this.#nextPage || decoded.pages[length - 1] !== this.#nextPage + length - 1)
      throw corrupt('pages that do not follow those before them')
    this.#nextPage += length
    return { bytes: decoded.bytes, hash: frame.check }
  }

  [Symbol.dispose](): void {
    this.#signal?.removeEventListener('abort', this.#stop)
    this.#end()
  }

  readonly #stop = (): void => this.#decoder?.close()

  #end(): void {
    this.#decoder?.close()
    this.#image?.close()
    this.#decoder = undefined
    this.#image = undefined
  }
}

/** How much of the base is read and added to the image at a time. */
const PART_BYTES = 16 << 20
const LAYOUT = numberPages([{ pageBytes: PAGE_BYTES, lengthBytes: WINDOW_BYTES, maxLengthBytes: WINDOW_BYTES }])

/** Makes an image of the whole pages of this part of a base. Both sides start a segment with it. The caller closes it. */
export async function imageOf(
  images: PageImages,
  base: DeltaBase,
  { windowOffset, windowBytes }: SegmentWindow,
  signal: AbortSignal | undefined,
): Promise<PageImage> {
  const image = images.create(LAYOUT)
  const batch = images.batch(image)
  try {
    for (let at = 0; at < windowBytes; at += PART_BYTES) {
      signal?.throwIfAborted()
      const bytes = await base.read(windowOffset + at, Math.min(PART_BYTES, windowBytes - at))
      const pages = Uint32Array.from({ length: bytes.length / PAGE_BYTES }, (_, index) => at / PAGE_BYTES + index)
      const options = { zeros: true, duplicates: false, delta: false, changedPages: pages.length }
      await batch.take({ region: 0, pageBytes: PAGE_BYTES, pages, bytes }, options)
      await batch.pack({ method: 0, level: 0, spareBytes: 0 })
    }
    // The image is also listed as a place to search. A page may be overwritten before the page arrives that its old content has moved to.
    return image.fork(LAYOUT, [image])
  } finally {
    batch.close()
    image.close()
  }
}
