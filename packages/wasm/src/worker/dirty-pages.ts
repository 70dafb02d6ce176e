import { PAGE_BYTES, pageRange, union } from '@dwcp/base/moves'
import type { Hash } from '@dwcp/native-rdma/hash'
import type { DirtyTracker } from '@dwcp/native-rdma/memory'
import type { EngineMemory } from '../module/engine-types.js'
import type { PageTracker, ProgramMemory } from '../module/program-memory.js'

type Reader = 'export' | 'checkpoint'

const HASH_BYTES = 16
const NO_PAGES = new Uint32Array(0)

/** A memory can have only one tracker. This shares it between an export and checkpoints, so that each learns of every written page. */
export class DirtyPages {
  readonly #memory: ProgramMemory
  readonly #wanted: DirtyTracker['backend'] | undefined
  readonly #unread = new Map<Reader, Uint32Array>()
  #tracker: PageTracker | undefined

  constructor(memory: ProgramMemory, backend: DirtyTracker['backend'] | undefined) {
    this.#memory = memory
    this.#wanted = backend
  }

  get backend(): DirtyTracker['backend'] | undefined {
    return this.#tracker?.backend
  }

  open(reader: Reader): void {
    this.#distribute()
    this.#tracker ??= this.#memory.track(this.#wanted)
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

/** The pages whose hashes are not the `known` ones. Pages without a known hash are left out. */
export function differingPages(memory: EngineMemory, hash: Hash, known: Uint8Array): Uint32Array {
  const count = Math.min(memory.buffer.byteLength / PAGE_BYTES, known.length / HASH_BYTES)
  const present = Buffer.from(hash.hashPages(new Uint8Array(memory.buffer, 0, count * PAGE_BYTES), PAGE_BYTES))
  return pageRange(0, count).filter((page) => {
    const at = page * HASH_BYTES
    return present.compare(known, at, at + HASH_BYTES, at, at + HASH_BYTES) !== 0
  })
}
