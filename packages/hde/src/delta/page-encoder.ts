import { ByteWriter } from '@dwcp/base'
import type { DeltaKernels } from '../kernels.js'
import { EncoderCounters } from '../state/encoder-counters.js'
import { LISTED_BYTES } from '../state/limits.js'
import { PagesEncoder } from '../state/pages-encoder.js'
import { PROFILES, type Profile } from '../state/profiles.js'
import type { DeltaBase } from './base.js'
import { type EncodedBlock, encodeBlock } from './block.js'
import { PAGE_BYTES, WINDOW_BYTES } from './bounds.js'
import { framed, framedInPieces, HASH_BYTES, KINDS } from './format.js'
import { type DeltaLevel, LEVELS } from './levels.js'
import { imageOf } from './page-decoder.js'

/** The zstd level of pages at `small`. Three pairs of guests' memories took 6 to 10 % fewer bytes than at 3, and less time than blocks. */
const SMALL_LEVEL = 12
const PAGE_PROFILES: Readonly<Record<DeltaLevel, Profile>> = {
  fast: PROFILES.hybrid,
  balanced: PROFILES.internet,
  small: { ...PROFILES.internet, levelFull: SMALL_LEVEL, levelDelta: SMALL_LEVEL },
}

/** Encodes an object by the pages of its base, one segment at a time. The bytes after its last whole page become a block. */
export async function* encodePages(
  kernels: DeltaKernels,
  object: DeltaBase,
  base: DeltaBase,
  level: DeltaLevel,
  signal: AbortSignal | undefined,
): AsyncGenerator<EncodedBlock, void, undefined> {
  const end = pagesEnd(object)
  for (let offset = 0; offset < end; offset += WINDOW_BYTES) yield* encodeSegment(kernels, object, base, offset, level, signal)
  if (end === object.lengthBytes) return
  const rest = await object.read(end, object.lengthBytes - end)
  const place = { lengthBytes: rest.length, windowOffset: 0, windowBytes: 0, position: 0 }
  yield encodeBlock(kernels, rest, new Uint8Array(), place, LEVELS[level], signal)
}

/** Returns the end of the last whole page. */
function pagesEnd({ lengthBytes }: DeltaBase): number {
  return lengthBytes - (lengthBytes % PAGE_BYTES)
}

async function* encodeSegment(
  kernels: DeltaKernels,
  object: DeltaBase,
  base: DeltaBase,
  offset: number,
  level: DeltaLevel,
  signal: AbortSignal | undefined,
): AsyncGenerator<EncodedBlock, void, undefined> {
  const end = Math.min(pagesEnd(object), offset + WINDOW_BYTES)
  const baseEnd = pagesEnd(base)
  const windowOffset = Math.min(offset, baseEnd)
  const window = { windowOffset, windowBytes: Math.min(WINDOW_BYTES, baseEnd - windowOffset) }
  const image = await imageOf(kernels.images, base, window, signal)
  const counters = new EncoderCounters()
  const encoder = new PagesEncoder({
    kernels,
    profile: () => PAGE_PROFILES[level],
    image,
    counters,
    hasBaseline: true,
    costChoice: undefined,
  })
  const stop = (): void => encoder.close()
  signal?.addEventListener('abort', stop)
  try {
    const head = new ByteWriter().u8(KINDS.segment).varint(window.windowOffset).varint(window.windowBytes)
    let begin = [framed(head.finish(), [])]
    let sequence = 0
    let literalsBefore = 0
    for (let at = offset; at < end;) {
      const bytes = await object.read(at, Math.min(LISTED_BYTES, end - at))
      for (let done = 0; done < bytes.length;) {
        signal?.throwIfAborted()
        const rest = bytes.subarray(done)
        const first = (at + done - offset) / PAGE_BYTES
        const pages = Uint32Array.from({ length: rest.length / PAGE_BYTES }, (_, index) => first + index)
        const { frame, count } = await encoder.encode({ region: 0, pageBytes: PAGE_BYTES, pages, bytes: rest }, sequence++)
        const pieces = [...begin, ...framedInPieces(Uint8Array.of(KINDS.pages), [frame])]
        const wireBytes = pieces.reduce((sum, piece) => sum + piece.length, 0)
        const lengthBytes = count * PAGE_BYTES
        const literalBytes = counters.stats().pages.full * PAGE_BYTES - literalsBefore
        literalsBefore += literalBytes
        yield { pieces, wireBytes, hash: frame.slice(-HASH_BYTES), lengthBytes, literalBytes, patchBytes: 0 }
        begin = []
        done += lengthBytes
      }
      at += bytes.length
    }
  } catch (error) {
    signal?.throwIfAborted()
    throw error
  } finally {
    signal?.removeEventListener('abort', stop)
    encoder.close()
    image.close()
  }
}
