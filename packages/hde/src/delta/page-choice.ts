import { PAGE_KIND_CODES, scanPages } from '@dwcp/native-rdma/internal/codec'
import type { DeltaKernels } from '../kernels.js'
import { bytesBase, type DeltaBase } from './base.js'
import { encodeBlock } from './block.js'
import { PAGE_BYTES } from './bounds.js'
import { LEVELS } from './levels.js'
import { encodePages } from './page-encoder.js'

/** A sample has this many stretches. Their distances vary, so that they do not fall in step with a pattern that repeats in the memory. */
const STRETCHES = 32
const STRETCH_PAGES = 128
const GOLDEN_RATIO = 0.618034
/** Shorter objects are not encoded as pages, because they gain too little for a format that older decoders refuse. */
const MIN_PAGES = STRETCHES * STRETCH_PAGES
/**
 * At least this share of the sampled pages must be empty or unchanged. Files whose content has moved have hardly any such pages, so the
 * sample need not be encoded to exclude them.
 */
const MIN_KNOWN_RATIO = 0.25
/**
 * The largest ratio, for the sample, of its bytes as pages to its bytes as a block. It was 0.81 to 0.97 for six pairs of guests' memories
 * (0.87 to 0.97 for the whole memories), and 1.35 to 2.2 for three disk images and a release. One of the disks had 4.5 as a whole, because
 * content had moved there from outside of the sample.
 */
const MAX_RATIO = 1.1

/** Encodes a sample both ways, and tells whether it takes fewer bytes as pages than as a block. This holds for similar memory images. */
export async function takesFewerBytesAsPages(
  kernels: DeltaKernels,
  object: DeltaBase,
  base: DeltaBase,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const pages = Math.floor(Math.min(object.lengthBytes, base.lengthBytes) / PAGE_BYTES)
  if (pages < MIN_PAGES) return false
  const now = await sampleOf(object, pages)
  const old = await sampleOf(base, pages)
  const known = scanPages(now, old, PAGE_BYTES).reduce((sum, kind) => sum + (kind === PAGE_KIND_CODES.words ? 0 : 1), 0)
  if (known < MIN_KNOWN_RATIO * MIN_PAGES) return false
  let pagesBytes = 0
  for await (const { wireBytes } of encodePages(kernels, bytesBase(now), bytesBase(old), 'balanced', signal)) pagesBytes += wireBytes
  const place = { lengthBytes: now.length, windowOffset: 0, windowBytes: old.length, position: 0 }
  const { wireBytes } = await encodeBlock(kernels, now, old, place, LEVELS.balanced, signal)
  return pagesBytes < MAX_RATIO * wireBytes
}

async function sampleOf(content: DeltaBase, pages: number): Promise<Uint8Array> {
  const step = pages / STRETCHES
  const places = Array.from({ length: STRETCHES }, (_, index) => {
    const shift = ((index * GOLDEN_RATIO) % 1) * (step - STRETCH_PAGES)
    return Math.floor(index * step + shift) * PAGE_BYTES
  })
  return Buffer.concat(await Promise.all(places.map((place) => content.read(place, STRETCH_PAGES * PAGE_BYTES))))
}
