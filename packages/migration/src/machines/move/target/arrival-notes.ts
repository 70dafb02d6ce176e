import { AsyncQueue } from '@dwcp/base'
import type { PageSink, StateChunk } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { ReferredPages } from '@dwcp/native-rdma/pipe'
import { PAGE_BYTES } from '../../stream/stream-format.js'
import type { StreamWriter } from '../../stream/stream-writer.js'
import { HINT_BYTES, writeHints } from '../reuse/hints.js'
import { invalid, readNote } from '../reuse/notes.js'
import type { PageSourceFile } from '../reuse/page-source-file.js'
import { placeMemory, REPLY } from '../reuse/place-memory.js'
import { takeReferences, tellMissed } from '../reuse/refer-memory.js'
import { WantedPages } from '../reuse/wanted-pages.js'
import type { DiskImport } from './disk-import.js'

interface NoteParts {
  readonly disks: DiskImport
  readonly memoryBytes: number
  /** Puts all that has been written to the disks into their files, and lists those. */
  readonly diskFiles: () => Promise<readonly string[]>
  /** Does the same, and lists all files in which pages may lie. */
  readonly sourceFiles: () => Promise<readonly PageSourceFile[]>
  readonly writer: () => StreamWriter
  readonly signal: AbortSignal
}

const KEY_BYTES = 16

/** Acts on the notes that come with a running machine, and replies to them. */
export class ArrivalNotes {
  readonly replies: AsyncQueue<Uint8Array> = new AsyncQueue({ max: 1 << 20, sizeOf: (reply) => reply.length })
  readonly #hints: Uint8Array[] = []
  #hintedBytes = 0
  /** Resolves to the digest of the replies with names. It is present until the source has confirmed that. */
  #placing: Promise<Uint8Array> | undefined
  #referred: ReferredPages | undefined

  /** Throws unless each page that this node has taken from its files is known to be the source's, or has been replaced. */
  requireSettled(): void {
    if (this.#placing !== undefined) throw invalid('its source has not confirmed the pages that this node has placed')
    const missing = this.#referred?.missingPages ?? 0
    if (missing > 0) throw invalid(`its source has not sent ${missing} pages that this node has missed on its disks`)
  }

  /** Returns where a pipe writes the memory, given QEMU's sink. */
  sinkFor(qemu: PageSink): PageSink {
    return this.#referred?.resolving(qemu) ?? qemu
  }

  /** Call this when no further chunk is taken. It resolves when no page is being placed. */
  async close(): Promise<void> {
    this.#referred?.[Symbol.dispose]()
    await this.#placing?.catch(() => undefined)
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
    else if (word === 'refer') {
      if (this.#referred) throw invalid('its references begin twice')
      this.#referred = await takeReferences(from, await parts.diskFiles(), parts.memoryBytes)
    } else if (word === 'missed') {
      if (!this.#referred) throw invalid('its references end before they have begun')
      // The source sends pages before it has read all replies, so this must not wait for room.
      for (const reply of tellMissed(this.#referred)) this.replies.push(reply)
      this.replies.end()
    } else if (this.#placing !== undefined && Buffer.compare(await this.#placing, from.rest()) === 0) this.#placing = undefined
    else throw invalid('its source has heard of other pages than this node has placed')
    return true
  }

  async #place(key: Uint8Array, bytesPerSecond: number, parts: NoteParts): Promise<void> {
    const wanted = new WantedPages(this.#hints.splice(0))
    const beside = parts.writer().besideStream()
    const { firstPage = 0, pages = Number.POSITIVE_INFINITY } = beside?.block ?? {}
    if (this.#placing || (wanted.pages[0] ?? firstPage) < firstPage || (wanted.pages.at(-1) ?? 0) >= firstPage + pages)
      throw invalid('its hints do not fit its memory')
    const place = async (): Promise<Uint8Array> => {
      const [sourceFiles, hash] = await Promise.all([parts.sourceFiles(), loadHash(), writeHints()])
      const sink = beside?.sink ?? (await parts.writer().sink())
      const digest = hash.stream()
      for await (const reply of placeMemory({ wanted, sourceFiles, sink, key, bytesPerSecond, signal: parts.signal })) {
        // This node takes no page meanwhile, so the source should send none before the end.
        if (beside === undefined && reply[0] === REPLY.begun) continue
        digest.update(reply)
        this.replies.push(reply)
        // A source that has begun early reads no reply while its pages wait here. The replies are smaller than `wanted`.
        if (beside !== undefined) await this.replies.waitForRoom()
      }
      this.replies.push(Uint8Array.of(REPLY.end))
      this.replies.end()
      return digest.digest()
    }
    this.#placing = place()
    // The source sends no page that may still be placed, so the two never meet. But they cannot share QEMU's stream.
    if (beside === undefined) await this.#placing
    else this.#placing.catch((error: unknown) => this.replies.fail(error))
  }

  #reply(bytes: Uint8Array): Promise<void> {
    this.replies.push(bytes)
    return this.replies.waitForRoom()
  }
}
