import { isUint8Array } from 'node:util/types'
import { checkBorrowable } from '../addon/check-arguments.js'
import type { LentMemory, PageFrame } from './page-image-types.js'

/** How a page is described in a frame, numbered as in docs/internals/wire/hde.md. */
export const PAGE_OUTCOMES = { zero: 0, unchanged: 1, duplicate: 2, delta: 3, full: 4 } as const

/** How the changed pages of a frame are packed, numbered as in docs/internals/wire/hde.md. */
export const PACK_METHODS = { raw: 0, lz4: 1, zstd: 2, pageDelta: 3 } as const

/** Throws if the pages of this frame would be written past the end of the memory. */
export function requireRoom(memory: Uint8Array | LentMemory | undefined, { pages, pageBytes }: PageFrame): void {
  if (memory === undefined) return
  const isBytes = isUint8Array(memory)
  if (isBytes) checkBorrowable({ memory })
  const end = ((pages.at(-1) ?? -1) + 1) * pageBytes
  const lengthBytes = isBytes ? memory.length : memory.lengthBytes
  if (lengthBytes < end) throw new RangeError(`the memory has ${lengthBytes} bytes, but the pages end at ${end}`)
}
