import { AsyncQueue } from '@dwcp/base'
import type { StateChunk } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { PAGE_BYTES } from '../../stream/stream-format.js'
import type { StreamWriter } from '../../stream/stream-writer.js'
import { HINT_BYTES, writeHints } from '../reuse/hints.js'
import { invalid, readNote } from '../reuse/notes.js'
import type { PageSourceFile } from '../reuse/page-source-file.js'
import { placeMemory, REPLY } from '../reuse/place-memory.js'
import { WantedPages } from '../reuse/wanted-pages.js'
import type { DiskImport } from './disk-import.js'

interface NoteParts {
  readonly disks: DiskImport
  readonly memoryBytes: number
  /** Puts all that has been written to the disks into their files, and lists the files in which pages may lie. */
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

  /** Whether the source knows of each page that this node has placed. */
  get isConfirmed(): boolean {
    return this.#placing === undefined
  }

  /** Resolves when no page is being placed. */
  async idle(): Promise<void> {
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
    else if (this.#placing !== undefined && Buffer.compare(await this.#placing, from.rest()) === 0) this.#placing = undefined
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
