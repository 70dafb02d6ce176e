// The source's side of finding memory in the target's files. It gives the target a hint for each page. The target writes the pages that it
// finds to its QEMU, and replies with a keyed hash of each, its *name*. The source sends each page that is lacking or has another name.

import { randomBytes } from 'node:crypto'
import { open } from 'node:fs/promises'
import { setImmediate as nextTick } from 'node:timers/promises'
import { pageRange, protocolError } from '@dwcp/base/moves'
import type { ExportTarget, PageSource, StateChunk } from '@dwcp/interface'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { copyRuns, type MappedBlock, openPlacedPages, type PlacedPages } from '@dwcp/native-rdma/internal/pipe'
import { MAIN_BLOCK, PAGE_BYTES, type PagesChunk, type RamBlock } from '../../qemu/stream/stream-format.js'
import { hintsOf } from './hints.js'
import { encodeMessage, PLACE_KEY_BYTES } from './messages.js'
import { anonymousSharing, presentPages } from './present-pages.js'
import { bytesOf, numbersOf, type Reused, releaseRun } from './protocol.js'
import { PAGE_ORIGINS, type PageRun, parsePlaceReply } from './replies.js'
import { pageRateOf, SEARCH_THREADS, SearchBudget } from './search-budget.js'
import { hintsMessage } from './wanted-pages.js'

/** A guest's main memory, and a source that reads it from QEMU's process. */
export interface MainMemory {
  readonly block: RamBlock
  readonly mapped: MappedBlock
  readonly memory: PageSource
}

interface HashedPages {
  readonly pages: Uint32Array
  readonly hashes: Uint8Array
}

const STEP_PAGES = 1 << 15
/**
 * How many of the last pages with content are held back until the target has placed all. They are more than QEMU's socket holds, so its
 * first pass does not end earlier. Otherwise QEMU would count what is left too early, and one that cannot be held would stop its guest.
 */
const HELD_PAGES = 256
/** The most owed pages that are offered for one chunk, since the list is copied for it. */
const OWED_PAGES = 1 << 14

/** The pages of a guest's main memory that its target has found by itself. */
export class NamedMemory implements Disposable {
  readonly placed: PlacedPages
  /** How many pages the target has placed. Some of them may turn out to differ. */
  placedPages = 0
  /** Whether pages may be sent: the target has said which it lacks. */
  hasBegun = false
  readonly #key = randomBytes(PLACE_KEY_BYTES)
  readonly #block: RamBlock
  readonly #mapped: MappedBlock
  readonly #target: ExportTarget
  readonly #replies: ReturnType<Hash['stream']>
  readonly #memory: PageSource
  #next: Promise<Uint8Array> | undefined
  #heldFrom = 0
  #expectedPages = 0
  #owed: Uint32Array = new Uint32Array(0)
  #isConfirmed = false
  #hasEnded = false

  constructor(target: ExportTarget, { block, mapped, memory }: MainMemory, hash: Hash) {
    this.#target = target
    this.#replies = hash.stream()
    this.#block = block
    this.#mapped = mapped
    this.#memory = memory
    this.placed = openPlacedPages(block.firstPage + block.pages, this.#key)
  }

  /** Yields the hints, and then the message that starts the target's search. */
  async *begin(signal: AbortSignal): AsyncGenerator<StateChunk> {
    const bytesPerSecond = pageRateOf(this.#target)
    let last: readonly number[] = []
    let lastHinted = 0
    for await (const { hashes, pages } of this.#hashes(bytesPerSecond, signal)) {
      last = [...last, ...pages.subarray(-HELD_PAGES)].slice(-HELD_PAGES)
      yield encodeMessage(hintsMessage(pages, hintsOf(hashes), lastHinted))
      lastHinted = pages.at(-1) ?? lastHinted
      this.placed.expect(pages)
      this.#expectedPages += pages.length
    }
    this.#heldFrom = last[0] ?? 0
    // The pages of an earlier block could not be read again.
    if (this.#block.firstPage === 0) this.placed.holdFrom(this.#heldFrom)
    yield encodeMessage({ type: 'place', key: this.#key, bytesPerSecond })
  }

  /** Whether the target seems to have any of the pages. */
  get hasFound(): boolean {
    return this.placedPages > 0 || (this.hasBegun && !this.#hasEnded && this.#expectedPages > 0)
  }

  /**
   * Takes the replies that have come, waits for more while the reader does, and yields the pages that are owed. After the last reply it
   * yields the message that confirms them all, since a page that was placed without this side knowing would stay. Nothing may read with
   * `placed` meanwhile.
   *
   * @param send - Makes a chunk of the first of these pages. QEMU has given them, so it gives each again that has changed since. They can
   * therefore be read while the guest runs.
   * @param isDue - Whether to wait for the last reply.
   */
  async *follow(send: (memory: PageSource, pages: Uint32Array) => Promise<PagesChunk>, isDue: boolean): AsyncGenerator<StateChunk> {
    while (!this.#isConfirmed) {
      const waits = this.#owed.length === 0 && (isDue || this.placed.isAwaited())
      const next = this.#hasEnded ? undefined : (this.#next ??= this.#target.reply())
      const reply = next && (await (waits ? next : Promise.race([next, nextTick()])))
      if (reply !== undefined) this.#take(reply)
      else if (this.#owed.length > 0) {
        const chunk = await send(this.#memory, this.#owed.subarray(0, OWED_PAGES))
        this.#owed = this.#owed.subarray(chunk.pages.length)
        yield chunk
      } else if (this.#hasEnded) {
        this.#isConfirmed = true
        yield encodeMessage({ type: 'placed', digest: this.#replies.digest() })
      } else return
    }
  }

  /** Adds the pages that have been left out to the counts of the report. */
  count(reused: Reused): void {
    const [fromDisks = 0, fromBaseline = 0] = this.placed.counts()
    reused.memoryFromDisks = fromDisks * PAGE_BYTES
    reused.memoryFromBaseline = fromBaseline * PAGE_BYTES
  }

  [Symbol.dispose](): void {
    this.placed[Symbol.dispose]()
  }

  #take(bytes: Uint8Array): void {
    const reply = parsePlaceReply(bytes)
    this.#next = undefined
    if (reply.type === 'end') return this.#settle(true)
    this.#replies.update(bytes)
    if (reply.type === 'begun') return this.#settle(false)
    if (reply.type === 'lacking') return this.#withdraw(reply.runs)
    if (!this.placed.add(reply.pages, reply.names, PAGE_ORIGINS.indexOf(reply.origin)))
      throw protocolError('a reply names a page that was not asked for')
    this.placedPages += reply.pages.length
  }

  #withdraw(runs: Iterable<PageRun>): void {
    for (const { count, firstPage } of runs) {
      if (count > this.#expectedPages) throw protocolError('the target lacks more pages than it has hints for')
      this.placed.withdraw(pageRange(firstPage, count))
      this.#expectedPages -= count
    }
  }

  #settle(isLast: boolean): void {
    this.hasBegun = true
    this.#hasEnded = isLast
    this.placed.holdFrom(this.#heldFrom)
    const owed = this.placed.takeOwed(isLast)
    this.#owed = this.#owed.length === 0 ? owed : numbersOf(Buffer.concat([bytesOf(this.#owed), bytesOf(owed)])).sort()
  }

  /** Hashes the pages with content while the guest runs, for as long as that is much quicker than the link. */
  async *#hashes(bytesPerSecond: number, signal: AbortSignal): AsyncGenerator<HashedPages> {
    const { address, name, pid } = this.#mapped
    const { firstPage, pages: blockPages } = this.#block
    const [firstOfZeros, secondOfZeros] = numbersOf((await loadHash()).xxh3_128(new Uint8Array(PAGE_BYTES)))
    const sharing = name === MAIN_BLOCK ? anonymousSharing() : 'file'
    const budget = new SearchBudget(bytesPerSecond)
    try {
      await using map = await open(`/proc/${pid}/pagemap`)
      const entries = Buffer.alloc(8 * STEP_PAGES)
      for (let first = 0; first < blockPages && budget.isLeft; first += STEP_PAGES) {
        const { bytesRead } = await map.read(entries, 0, 8 * Math.min(STEP_PAGES, blockPages - first), 8 * (address / PAGE_BYTES + first))
        const pages = presentPages(entries.subarray(0, bytesRead), firstPage + first, sharing)
        for await (const run of copyRuns(this.#memory, undefined, { pages, runsBehind: true, signal })) {
          budget.spend(run.pages.length, (run.stageMs.end + run.stageMs.hash) / SEARCH_THREADS)
          budget.risk(run.pages.length)
          yield filtered(run, (one, other) => one !== firstOfZeros || other !== secondOfZeros)
          releaseRun(run)
        }
      }
    } catch {
      // The system may forbid reading another process. Its pages are then sent.
      signal.throwIfAborted()
    }
  }
}

/** Keeps the pages whose hashes `isKept` accepts by their first two words. Both arrays are changed. */
function filtered({ hashes, pages }: HashedPages, isKept: (first: number, second: number) => boolean): HashedPages {
  const words = new Uint32Array(hashes.buffer, hashes.byteOffset, 4 * pages.length)
  let kept = 0
  for (let index = 0; index < pages.length; index++) {
    const first = words[4 * index] ?? 0
    const second = words[4 * index + 1] ?? 0
    if (!isKept(first, second)) continue
    pages[kept] = pages[index] ?? 0
    words[4 * kept] = first
    words[4 * kept++ + 1] = second
  }
  return { pages: pages.subarray(0, kept), hashes: hashes.subarray(0, 16 * kept) }
}
