import { type FileHandle, open } from 'node:fs/promises'
import { AsyncQueue, writeAll } from '@dwcp/base'
import { fileRefusal } from '@dwcp/base/moves'
import type { PageSink } from '@dwcp/interface'
import { fileSink } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import type { MessageOf, View } from '../reuse/messages.js'
import { bytesIn, inFile, invalid } from '../reuse/protocol.js'
import { encodeFileReply, encodeFillReply } from '../reuse/replies.js'
import { FILL_BYTES, NO_SEED_IMAGE, type OpenSeedImage, openSeedImage, type Piece, type SeedImage } from '../reuse/seed-image.js'
import { pagesOf } from './off-machine.js'

/** A file that arrives. */
export interface StagedFile {
  /** Where it is written, and where it belongs once all has been verified. */
  readonly staged: string
  readonly path: string
  readonly lengthBytes: number
  readonly seedImages: Readonly<Record<View, readonly SeedImage[]>>
}

interface Part extends StagedFile {
  readonly file: FileHandle
  readonly firstPage: number
  /** Whether the pages that have yet to come are zeros here. */
  isBlank: boolean
}

/** Runs of zeros of this length stay holes, so that a sparse file stays so. */
const HOLE = Buffer.alloc(16 * PAGE_BYTES)
/** Files are flushed after this much, so that no single flush keeps the source waiting for long. */
const FLUSH_BYTES = 256 << 20

/** Writes the files of a machine that is off, from its pages and from what this node has. */
export class StagedFiles {
  readonly replies: AsyncQueue<Uint8Array> = new AsyncQueue({ max: 1 << 20, sizeOf: (reply) => reply.length })
  readonly #parts: Part[] = []
  readonly #ended = new AbortController()
  /** The file that the last `file` message has named. A source that sends none sends all pages in their order. */
  #named: Part | undefined
  #seedImage: OpenSeedImage | undefined
  #nextPage = 0
  #pages = 0
  #unflushedBytes = 0

  get all(): readonly StagedFile[] {
    return this.#parts
  }

  /** Whether the source has come to the end of its last file. */
  get isComplete(): boolean {
    return this.#named === undefined ? this.#nextPage === this.#pages : this.#named === this.#parts.at(-1)
  }

  async add(staged: StagedFile): Promise<void> {
    const file = await open(staged.staged, 'wx')
    this.#parts.push({ ...staged, file, firstPage: this.#pages, isBlank: true })
    this.#pages += pagesOf(staged.lengthBytes)
    await file.truncate(staged.lengthBytes)
  }

  /** A run stays within one file. */
  sink(): PageSink {
    const part = this.#named ?? this.#parts.find((each) => this.#nextPage < each.firstPage + pagesOf(each.lengthBytes))
    if (part === undefined) throw invalid('its pages are not those of its files')
    const { file, firstPage, isBlank, lengthBytes } = part
    return fileSink(file.fd, { firstPage, offsetBytes: 0, lengthBytes, isBlank }, fileRefusal)
  }

  async write({ bytes, pages, placed }: PagesChunk): Promise<void> {
    const named = this.#named
    const isMisplaced = (page: number, index: number): boolean =>
      named === undefined ? page !== this.#nextPage + index : page < named.firstPage || page >= named.firstPage + pagesOf(named.lengthBytes)
    if (pages.some(isMisplaced)) throw invalid('its pages are out of order')
    this.#nextPage += pages.length
    for (let first = 0, end = 1; placed === undefined && first < pages.length; first = end++) {
      const page = pages[first] ?? 0
      while (pages[end] === page + end - first) end++
      for (const part of this.#parts) await writeRun(part, page, bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES))
    }
    await this.#count(pages.length * PAGE_BYTES)
  }

  async answer(message: MessageOf<'file' | 'copy'>): Promise<void> {
    this.replies.push(await (message.type === 'file' ? this.#selectFile(message) : this.#copy(message)))
    await this.replies.waitForRoom()
  }

  async sync(): Promise<void> {
    this.#unflushedBytes = 0
    await Promise.all(this.#parts.map(({ file }) => file.sync()))
  }

  async closeSeedImage(): Promise<void> {
    await this.#seedImage?.[Symbol.asyncDispose]()
    this.#seedImage = undefined
  }

  /** Ends what {@link answer} waits for. */
  abort(): void {
    this.#ended.abort()
    this.replies.fail(this.#ended.signal.reason)
  }

  async close(): Promise<void> {
    await this.closeSeedImage()
    await Promise.all(this.#parts.splice(0).map(({ file }) => file.close()))
  }

  async #selectFile({ index, view }: MessageOf<'file'>): Promise<Uint8Array> {
    const part = this.#parts[index]
    if (part === undefined) throw invalid('it names a file that it does not have')
    this.#named = part
    await this.closeSeedImage()
    this.#seedImage = await openSeedImage(part.seedImages[view], this.#ended.signal)
    return encodeFileReply({ hasSeedImage: this.#seedImage !== undefined })
  }

  async #copy({ ranges }: MessageOf<'copy'>): Promise<Uint8Array> {
    const part = this.#named
    if (part === undefined) throw invalid('it asks for blocks before it names their file')
    if (ranges.some(({ fileOffsetBytes, lengthBytes }) => fileOffsetBytes + lengthBytes > part.lengthBytes))
      throw invalid('its ranges lie outside of its files')
    if (bytesIn(ranges) > FILL_BYTES) throw invalid('it asks for too many blocks at once')
    const write = async (pieces: readonly Piece[]): Promise<void> => {
      part.isBlank = false
      for (const piece of pieces) {
        let at = 0
        for (const { lengthBytes, offsetBytes } of inFile(ranges, piece))
          await writeAll(part.file, piece.bytes.subarray(at, (at += lengthBytes)), offsetBytes)
        await this.#count(at)
      }
    }
    return encodeFillReply((await this.#seedImage?.copy(ranges, write)) ?? NO_SEED_IMAGE)
  }

  async #count(writtenBytes: number): Promise<void> {
    this.#unflushedBytes += writtenBytes
    if (this.#unflushedBytes >= FLUSH_BYTES) await this.sync()
  }
}

/** Writes those of some neighbouring pages that belong to a file. */
async function writeRun({ file, firstPage, isBlank, lengthBytes }: Part, page: number, bytes: Uint8Array): Promise<void> {
  // The position in the file of the first byte, which may lie before or after it.
  const shift = (page - firstPage) * PAGE_BYTES
  const end = Math.min(bytes.length, lengthBytes - shift)
  const isHole = (at: number): boolean => isBlank && HOLE.equals(bytes.subarray(at, at + HOLE.length))
  for (let from = Math.max(0, -shift), to = from; from < end; from = to) {
    const isSkipped = isHole(from)
    do to = Math.min(end, to + HOLE.length)
    while (to < end && isHole(to) === isSkipped)
    if (!isSkipped) await writeAll(file, bytes.subarray(from, to), shift + from)
  }
}
