// The source's side of naming memory. It gives the target a hint for each page, and learns which pages the target has put in place.

import { randomBytes } from 'node:crypto'
import { open } from 'node:fs/promises'
import { ByteWriter } from '@dwcp/base'
import type { ExportTarget, StateChunk } from '@dwcp/interface'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { copyRuns, type MappedBlock, openPlacedPages, type PlacedPages, processSource } from '@dwcp/native-rdma/pipe'
import { protocolError } from '../../replication/messages.js'
import { hintsOf } from '../hints.js'
import { MAIN_BLOCK, PAGE_BYTES, type RamBlock } from '../stream/stream-format.js'
import { LOOKING_THREADS, LookingBudget } from './looking-budget.js'
import { noteOf, numbersOf, type Reused } from './notes.js'
import { REPLY } from './place-memory.js'
import { encodeHints } from './wanted-pages.js'

/** A link that has not been measured is taken for one on which packing no longer pays. */
const UNPACKED_BYTES_PER_SECOND = 400e6
/** A slower link carries pages at about this multiple of its rate. */
const PACKING_RATIO = 2
const STEP_PAGES = 1 << 15
/** The bits in the last byte of an entry of `pagemap` that say that a page is in memory, or in swap. */
const HAS_CONTENT = 0xc0
/** In anonymous memory, only the kernel's huge page of zeros has this last byte. All that QEMU has only read is mapped to it. */
const HUGE_ZEROS = 0xa0
const KEY_BYTES = 16
const REPLIED_BYTES = 4 + 16

/** The pages of a guest's main memory that its target has found by itself. */
export class NamedMemory implements Disposable {
  readonly placed: PlacedPages
  /** How many pages the target has placed. Some of them may turn out to differ. */
  placedPages = 0
  readonly #key = randomBytes(KEY_BYTES)
  readonly #block: RamBlock
  readonly #mapped: MappedBlock
  readonly #target: ExportTarget
  readonly #replies: ReturnType<Hash['stream']>
  #hasEnded = false

  constructor(target: ExportTarget, { block, mapped }: { readonly block: RamBlock; readonly mapped: MappedBlock }, hash: Hash) {
    this.#target = target
    this.#replies = hash.stream()
    this.#block = block
    this.#mapped = mapped
    this.placed = openPlacedPages(block.firstPage + block.pages, this.#key)
  }

  /** Yields the hints, and has the target begin. */
  async *begin(signal: AbortSignal): AsyncGenerator<StateChunk> {
    const linkRate = this.#target.bytesPerSecond ?? UNPACKED_BYTES_PER_SECOND
    const bytesPerSecond = Math.max(linkRate, Math.min(PACKING_RATIO * linkRate, UNPACKED_BYTES_PER_SECOND))
    let after = 0
    for await (const { hashes, pages } of this.#hashes(bytesPerSecond, signal)) {
      yield noteOf('hints', ...encodeHints(pages, hintsOf(hashes), after))
      after = pages.at(-1) ?? after
    }
    yield noteOf('place', this.#key, new ByteWriter().float64(bytesPerSecond).finish())
  }

  /** Whether a page has been left out so far. */
  get hasLeftOut(): boolean {
    return this.placed.counts().some((count) => count > 0)
  }

  /** Takes replies until further pages are settled. Nothing may read with `placed` meanwhile. */
  async takeReplies(): Promise<void> {
    while (!this.#hasEnded) {
      const reply = await this.#target.reply()
      const [kind = REPLY.end] = reply
      const count = (reply.length - 1) / REPLIED_BYTES
      this.#hasEnded = kind === REPLY.end
      if (this.#hasEnded) return this.placed.settle(2 ** 32)
      this.#replies.update(reply)
      if (kind === REPLY.reached && reply.length === 5) return this.placed.settle((numbersOf(reply.subarray(1))[0] ?? 0) + 1)
      if (kind > REPLY.baseline || !Number.isInteger(count)) throw protocolError('a reply with the names of pages is malformed')
      this.placed.add(numbersOf(reply.subarray(1, 1 + 4 * count)), reply.subarray(1 + 4 * count), kind)
      this.placedPages += count
    }
  }

  /** Waits for the last reply, and gives the note that confirms them. A page that was placed without this side knowing would stay. */
  async confirm(): Promise<StateChunk> {
    while (!this.#hasEnded) await this.takeReplies()
    return noteOf('placed', this.#replies.digest())
  }

  /** Adds the pages that have been left out. */
  count(reused: Reused): void {
    const [fromDisks = 0, fromBaseline = 0] = this.placed.counts()
    reused.memoryFromDisks = fromDisks * PAGE_BYTES
    reused.memoryFromBaseline = fromBaseline * PAGE_BYTES
  }

  [Symbol.dispose](): void {
    this.placed[Symbol.dispose]()
  }

  /** Hashes the pages with content while the guest runs, for as long as that is much quicker than the link. */
  async *#hashes(
    bytesPerSecond: number,
    signal: AbortSignal,
  ): AsyncGenerator<{ readonly pages: Uint32Array; readonly hashes: Uint8Array }> {
    const { address, name, pid } = this.#mapped
    const { firstPage, pages: blockPages } = this.#block
    const zeros = numbersOf((await loadHash()).xxh3_128(new Uint8Array(PAGE_BYTES)))
    const source = processSource(pid, address - firstPage * PAGE_BYTES)
    const budget = new LookingBudget(bytesPerSecond)
    try {
      await using map = await open(`/proc/${pid}/pagemap`)
      const entries = Buffer.alloc(8 * STEP_PAGES)
      for (let first = 0; first < blockPages && budget.isLeft; first += STEP_PAGES) {
        const { bytesRead } = await map.read(entries, 0, 8 * Math.min(STEP_PAGES, blockPages - first), 8 * (address / PAGE_BYTES + first))
        const pages = presentPages(entries.subarray(0, bytesRead), firstPage + first, name === MAIN_BLOCK ? HUGE_ZEROS : 0)
        for await (const run of copyRuns(source, undefined, { pages, isUrgent: true, signal })) {
          budget.spend(run.pages.length, (run.stageMs.end + run.stageMs.hash) / LOOKING_THREADS)
          budget.risk(run.pages.length)
          yield withoutZeros(run.pages, numbersOf(run.hashes), zeros)
        }
      }
    } catch {
      // The system may forbid reading another process. Its pages are then sent.
      signal.throwIfAborted()
    }
  }
}

function presentPages(entries: Uint8Array, firstPage: number, leftOut: number): Uint32Array {
  const pages = new Uint32Array(entries.length >> 3)
  let count = 0
  for (let index = 0; index < pages.length; index++) {
    const flags = entries[8 * index + 7] ?? 0
    if (flags & HAS_CONTENT && flags !== leftOut) pages[count++] = firstPage + index
  }
  return pages.subarray(0, count)
}

function withoutZeros(
  pages: Uint32Array,
  hashes: Uint32Array,
  zeros: Uint32Array,
): { readonly pages: Uint32Array; readonly hashes: Uint8Array } {
  let kept = 0
  for (let index = 0; index < pages.length; index++) {
    if (hashes[4 * index] === zeros[0] && hashes[4 * index + 1] === zeros[1]) continue
    pages[kept] = pages[index] ?? 0
    hashes[4 * kept] = hashes[4 * index] ?? 0
    hashes[4 * kept++ + 1] = hashes[4 * index + 1] ?? 0
  }
  return { pages: pages.subarray(0, kept), hashes: new Uint8Array(hashes.buffer, 0, 16 * kept) }
}
