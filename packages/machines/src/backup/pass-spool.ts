import { type FileHandle, open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { writeAll } from '@dwcp/base'
import { copyRuns, type FileExtent, fileSink, fileSource } from '@dwcp/native-rdma/internal/pipe'
import { DiskRoom } from '../disks/disk-room.js'
import { machineError } from '../errors.js'
import { PAGE_BYTES } from '../qemu/stream/stream-format.js'
import { type PipedPieces, pipeRefusal } from './archive-file.js'
import type { Batch, Piece, Pieces } from './archive-format.js'

/** Keeps the batches of a backup's later passes in a local file, so that the guest never waits for the backup's reader. */
export class PassSpool implements AsyncDisposable {
  readonly #path: string
  readonly #file: FileHandle
  readonly #kept: { readonly disk: number; readonly read: () => Promise<Pieces> }[] = []
  #lengthBytes = 0

  private constructor(path: string, file: FileHandle) {
    this.#path = path
    this.#file = file
  }

  static async open(path: string): Promise<PassSpool> {
    const file = await open(path, 'w+', 0o600)
    // The file needs no name, so it takes no room after a crash.
    await rm(path)
    return new PassSpool(path, file)
  }

  /** @param copying - Its `threads` are those that the source of piped pages can serve. */
  async add({ disk, pieces }: Batch, copying: { readonly threads: number; readonly signal: AbortSignal }): Promise<void> {
    // The account cannot see a file without a name grow, so each batch has its own reservation.
    using room = new DiskRoom('what the guest has written while its disks were read', dirname(this.#path))
    const lengthBytes =
      'source' in pieces ? pieces.pages.length * PAGE_BYTES : pieces.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0)
    if (lengthBytes > 0) await room.reserveBesideGuests(lengthBytes, this.#lengthBytes)
    this.#kept.push({ disk, read: await ('source' in pieces ? this.#addPiped(pieces, copying) : this.#addPieces(pieces)) })
  }

  /** Yields the batches in the order in which they were added. */
  async *batches(): AsyncGenerator<Batch, void, undefined> {
    for (const { disk, read } of this.#kept) yield { disk, pieces: await read() }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close()
  }

  async #addPiped({ source, ...rest }: PipedPieces, copying: Parameters<PassSpool['add']>[1]): Promise<() => Promise<Pieces>> {
    const { pages } = rest
    const offsetBytes = this.#take(pages.length * PAGE_BYTES)
    const extents: FileExtent[] = []
    for (const [index, page] of pages.entries())
      if (pages[index - 1] !== page - 1) extents.push({ firstPage: page, offsetBytes: offsetBytes + index * PAGE_BYTES })
    const firstPage = pages[0] ?? 0
    const part = { firstPage, offsetBytes, extents, lengthBytes: ((pages.at(-1) ?? 0) + 1 - firstPage) * PAGE_BYTES }
    for await (const _ of copyRuns(source, fileSink(this.#file.fd, part, pipeRefusal), { ...copying, pages }));
    return async () => ({ ...rest, source: fileSource(this.#file.fd, extents, pipeRefusal) })
  }

  async #addPieces(pieces: readonly Piece[]): Promise<() => Promise<Pieces>> {
    const content = Buffer.concat(pieces.flatMap(({ bytes }) => (bytes ? [bytes] : [])))
    const { length } = content
    const position = this.#take(length)
    await writeAll(this.#file, content, position)
    const ranges = pieces.map(({ bytes, ...range }) => ({ range, hasBytes: bytes !== undefined }))
    return () => this.#readPieces(ranges, position, length)
  }

  async #readPieces(ranges: readonly { range: Piece; hasBytes: boolean }[], position: number, length: number): Promise<Pieces> {
    const buffer = Buffer.allocUnsafe(length)
    const { bytesRead } = await this.#file.read(buffer, 0, length, position)
    if (bytesRead !== length) throw machineError('ERR_MACHINE_DISKS', `${this.#path} is shorter than what was written to it`)
    let at = 0
    return ranges.map(({ hasBytes, range }) => {
      if (!hasBytes) return range
      at += range.lengthBytes
      return { ...range, bytes: buffer.subarray(at - range.lengthBytes, at) }
    })
  }

  /** @returns where so many further bytes go */
  #take(lengthBytes: number): number {
    this.#lengthBytes += lengthBytes
    return this.#lengthBytes - lengthBytes
  }
}
