import { PAGE_BYTES } from '@dwcp/base/moves'
import type { CarriedRun } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { invalidState } from '../../errors.js'
import { programDigest } from '../../module/shared-modules.js'
import { createPageTree, type PageTree } from '../../page-tree.js'
import { type CheckpointPart, MAX_MEMORY_BYTES } from './checkpoint-format.js'
import type { PipedPart } from './piped-pages.js'

const HASH_BYTES = 16

/** The digest of a memory, kept up to date from the pages of its checkpoints. */
export class MemoryDigest {
  readonly #tree: PageTree
  #pages = 0

  constructor(hash: Hash) {
    this.#tree = createPageTree(hash, [{ pageBytes: PAGE_BYTES, lengthBytes: 0, maxLengthBytes: MAX_MEMORY_BYTES }])
  }

  update(pages: Uint32Array, bytes: Uint8Array): void {
    this.#tree.update(0, pages, bytes)
    this.#pages = Math.max(this.#pages, (pages.at(-1) ?? -1) + 1)
  }

  /** Does the same for pages that were hashed elsewhere. */
  set(pages: Uint32Array, hashes: Uint8Array): void {
    this.#tree.set(0, pages, hashes)
    this.#pages = Math.max(this.#pages, (pages.at(-1) ?? -1) + 1)
  }

  /** Returns a part that updates this digest while its pages are carried. */
  watch(part: PipedPart): PipedPart {
    return { ...part, carry: (sink) => this.#follow(part.carry(sink)) }
  }

  get hashes(): Uint8Array {
    return this.#tree.hashes(0)
  }

  /** Begins with the hashes of pages that another tree has. */
  begin(hashes: Uint8Array): this {
    this.#tree.begin(0, hashes)
    this.#pages = hashes.length / HASH_BYTES
    return this
  }

  of(memoryBytes: number): string {
    const pages = memoryBytes / PAGE_BYTES
    // The tree's shape must not depend on whether the zeros at the end of the memory were given.
    if (this.#pages < pages) this.update(Uint32Array.of(pages - 1), new Uint8Array(PAGE_BYTES))
    return this.#tree.root()
  }

  /** Passes a checkpoint on. Its state follows only if a module and a whole memory in it have the digests that it names. */
  async *verify(parts: AsyncIterable<CheckpointPart>): AsyncGenerator<CheckpointPart> {
    let program: string | undefined
    let isWhole = true
    for await (const part of parts) {
      if (part.kind === 'base') isWhole = false
      if (part.kind === 'module') program = programDigest(part.module)
      if (part.kind === 'pages' && isWhole && program !== undefined) this.update(part.pages, part.bytes)
      if (part.kind === 'state' && program !== undefined) {
        if (part.state.program !== program) throw invalidState('the module does not have the digest that its checkpoint names')
        if (isWhole && part.state.memoryDigest !== this.of(part.state.memoryBytes))
          throw invalidState('the memory does not have the digest that its checkpoint names')
      }
      if (part.kind === 'piped' && !isWhole) throw invalidState('only a whole checkpoint may come through a pipe')
      yield part.kind === 'piped' ? this.watch(part) : part
    }
  }

  async *#follow(runs: AsyncIterable<CarriedRun>): AsyncGenerator<CarriedRun> {
    for await (const run of runs) {
      this.set(run.pages, run.hashes)
      yield run
    }
  }
}
