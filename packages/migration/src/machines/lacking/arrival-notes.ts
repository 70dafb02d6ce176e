import { AsyncQueue } from '@dwcp/base'
import type { PageSink, StateChunk } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { DiskImport } from '../disks/disk-import.js'
import { PAGE_BYTES } from '../stream/stream-format.js'
import { HINT_BYTES, writeHints } from './hints.js'
import { invalid, readNote } from './notes.js'
import { placeMemory } from './place-memory.js'
import type { Shelf } from './shelves.js'
import { WantedPages } from './wanted-pages.js'

interface NoteParts {
  readonly disks: DiskImport
  readonly memoryBytes: number
  /** Puts all that has been written to the disks into their files, and lists the files in which pages may lie. */
  readonly shelves: () => Promise<readonly Shelf[]>
  /** Where the pages of the memory go. */
  readonly sink: () => Promise<PageSink>
  readonly signal: AbortSignal
}

const KEY_BYTES = 16
const NO_MORE_NAMES = Uint8Array.of(0xff)

/** Acts on the notes that come with a running machine, and replies to them. */
export class ArrivalNotes {
  readonly replies: AsyncQueue<Uint8Array> = new AsyncQueue({ max: 1 << 20, sizeOf: (reply) => reply.length })
  readonly #hints: Uint8Array[] = []
  #hintedBytes = 0
  /** The digest of the replies with names, until the source has confirmed it. */
  #unconfirmed: Uint8Array | undefined

  /** Whether the source knows of each page that this node has placed. */
  get isConfirmed(): boolean {
    return this.#unconfirmed === undefined
  }

  /** @returns false for a chunk that is no note */
  async take(chunk: StateChunk, parts: NoteParts): Promise<boolean> {
    const { from, word } = readNote(chunk) ?? {}
    if (from === undefined) return false
    if (word === 'fill') await this.#reply(await parts.disks.fill(from))
    else if (word === 'zeros') await parts.disks.clear(from)
    else if (word === 'hints') {
      this.#hintedBytes += (from.leftBytes / (4 + HINT_BYTES)) * PAGE_BYTES
      if (this.#hintedBytes > parts.memoryBytes) throw invalid('it has more hints than pages')
      this.#hints.push(new Uint8Array(from.rest()))
    } else if (word === 'place') await this.#place(new Uint8Array(from.take(KEY_BYTES)), from.float64(), parts)
    else if (this.#unconfirmed !== undefined && Buffer.compare(this.#unconfirmed, from.rest()) === 0) this.#unconfirmed = undefined
    else throw invalid('its source has heard of other pages than this node has placed')
    return true
  }

  async #place(key: Uint8Array, bytesPerSecond: number, parts: NoteParts): Promise<void> {
    const { signal } = parts
    const wanted = new WantedPages(this.#hints.splice(0))
    const [shelves, sink, hash] = await Promise.all([parts.shelves(), parts.sink(), loadHash()])
    await writeHints()
    const digest = hash.stream()
    for await (const reply of placeMemory({ wanted, shelves, sink, key, bytesPerSecond, signal })) {
      digest.update(reply)
      await this.#reply(reply)
    }
    this.#unconfirmed = digest.digest()
    await this.#reply(NO_MORE_NAMES)
  }

  #reply(bytes: Uint8Array): Promise<void> {
    this.replies.push(bytes)
    return this.replies.waitForRoom()
  }
}
