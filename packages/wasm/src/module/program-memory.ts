import { PAGE_BYTES } from '@dwcp/base/moves'
import { type DirtyTracker, trackDirtyPages } from '@dwcp/native-rdma/memory'
import type { EngineMemory } from './engine-types.js'
import { WASM_PAGE_BYTES } from './module-check.js'

/** The unit in which a shard keeps its memory, and in which the heap of a class is read. */
export const BLOCK_BYTES: number = 2 * PAGE_BYTES

/** Finds the written pages. A memory that notes its writes itself needs no `backend`. */
export type PageTracker = Pick<DirtyTracker, 'collect' | 'close'> & Partial<Pick<DirtyTracker, 'backend'>>

/** The memory of a program as checkpoints, moves and digests see it. */
export interface ProgramMemory {
  readonly lengthBytes: number
  /** Is absent if the memory is not in one piece. */
  readonly flat?: EngineMemory
  /** Grows it to at least this length, in steps of 64 KiB. Throws RangeError past the maximum. */
  growTo(lengthBytes: number): void
  /** Writes pages that lie inside it. Their numbers ascend. */
  write(pages: Uint32Array, bytes: Uint8Array): void
  /** Copies pages into the front of `into`, and returns that part. */
  read(pages: Uint32Array, into: ArrayBuffer): Uint8Array
  /** It can have only one tracker at a time. */
  track(backend: DirtyTracker['backend'] | undefined): PageTracker
}

/** The memory of a module's one instance. */
export function flatMemory(memory: EngineMemory): ProgramMemory {
  return {
    flat: memory,
    get lengthBytes() {
      return memory.buffer.byteLength
    },
    growTo(lengthBytes) {
      const missing = Math.ceil((lengthBytes - memory.buffer.byteLength) / WASM_PAGE_BYTES)
      if (missing > 0) memory.grow(missing)
    },
    write(pages, bytes) {
      const target = new Uint8Array(memory.buffer)
      for (const [index, page] of pages.entries())
        target.set(bytes.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES), page * PAGE_BYTES)
    },
    read(pages, into) {
      const source = new Uint8Array(memory.buffer)
      const bytes = new Uint8Array(into, 0, pages.length * PAGE_BYTES)
      for (const [index, page] of pages.entries())
        bytes.set(source.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES), index * PAGE_BYTES)
      return bytes
    },
    track: (backend) => trackDirtyPages(() => memory.buffer, backend === undefined ? {} : { backend }),
  }
}
