import { type DirtyTracker, trackDirtyPages } from '@dwcp/native-rdma/memory'
import type { EngineMemory } from '../module/engine-types.js'
import { union } from '../page-lists.js'
import { PAGE_BYTES } from './state-digest.js'

type Reader = 'export' | 'checkpoint'

const NO_PAGES = new Uint32Array(0)

/** A memory can have only one tracker. This shares it between an export and checkpoints, so that each learns of every written page. */
export class DirtyPages {
  readonly #memory: EngineMemory
  readonly #wanted: DirtyTracker['backend'] | undefined
  readonly #unread = new Map<Reader, Uint32Array>()
  #tracker: DirtyTracker | undefined

  constructor(memory: EngineMemory, backend: DirtyTracker['backend'] | undefined) {
    this.#memory = memory
    this.#wanted = backend
  }

  get backend(): DirtyTracker['backend'] | undefined {
    return this.#tracker?.backend
  }

  open(reader: Reader): void {
    this.#distribute()
    this.#tracker ??= trackDirtyPages(() => this.#memory.buffer, this.#wanted === undefined ? {} : { backend: this.#wanted })
    this.#unread.set(reader, NO_PAGES)
  }

  /** The pages that were written since this reader's last call. */
  collect(reader: Reader): Uint32Array {
    this.#distribute()
    const pages = this.#unread.get(reader)
    if (pages !== undefined) this.#unread.set(reader, NO_PAGES)
    return pages ?? NO_PAGES
  }

  close(reader: Reader): void {
    this.#unread.delete(reader)
    if (this.#unread.size > 0) return
    this.#tracker?.close()
    this.#tracker = undefined
  }

  #distribute(): void {
    const written = this.#tracker?.collect() ?? NO_PAGES
    for (const [reader, pages] of this.#unread) this.#unread.set(reader, union(pages, written))
  }
}

/** Copies pages into the front of `into`, and returns that part. */
export function copyOut(
  memory: EngineMemory,
  pages: Uint32Array,
  into: ArrayBuffer = new ArrayBuffer(pages.length * PAGE_BYTES),
): Uint8Array {
  const source = new Uint8Array(memory.buffer)
  const bytes = new Uint8Array(into, 0, pages.length * PAGE_BYTES)
  for (const [index, page] of pages.entries()) bytes.set(source.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES), index * PAGE_BYTES)
  return bytes
}
