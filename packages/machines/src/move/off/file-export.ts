import { type FileHandle, open } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { pageRange, pipeAll } from '@dwcp/base/moves'
import type { ExportTarget, PagePipe, StateChunk } from '@dwcp/interface'
import { fileSource } from '@dwcp/native-rdma/internal/pipe'
import { type MappedRange, mapImage } from '../../disks/image-map.js'
import { machineError } from '../../errors.js'
import type { DiskRange } from '../../qemu/stream/nbd-client.js'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import { encodeMessage, type PlacedRange, type View } from '../reuse/messages.js'
import { bytesIn, inFile, type Reused } from '../reuse/protocol.js'
import { parseFileReply } from '../reuse/replies.js'
import { FILL_BYTES, joined, lackingOf } from '../reuse/seed-image.js'
import { VARIABLES } from './carried-files.js'

/** A file that travels, with its place in the list of files and in their region. */
export interface CarriedFile {
  readonly index: number
  readonly name: string
  readonly path: string
  readonly firstPage: number
  readonly lengthBytes: number
}

interface ExportParts {
  readonly pipe: PagePipe | undefined
  /** The target's replies. It is undefined if the target cannot compare, which then gets all pages in their order. */
  readonly target: ExportTarget | undefined
  readonly reused: Reused
  /** Is called with the bytes that were sent, or that the target had. */
  readonly onDone: (bytes: number) => void
}

type Chunks = AsyncGenerator<StateChunk, void, undefined>

const CHUNK_BYTES = 1 << 20
/** A pipe is given so many bytes at a time, which is as much as one of its runs can take. */
const PIPED_BYTES = 256 << 20
/** After so many bytes, the speed of comparing is known. */
const SAMPLE_BYTES = 128 << 20

/** Sends one file of a machine that is off. It leaves out the holes, and what the target finds in an old copy or a disk image. */
export class FileExport implements AsyncDisposable {
  readonly #carried: CarriedFile
  readonly #file: FileHandle
  readonly #parts: ExportParts
  /** The length without a short last page, which no pipe can carry. */
  readonly #wholeBytes: number
  /** A bit for each page that has been compared, and so is there or on its way. */
  readonly #compared: Uint8Array
  readonly #buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  #comparedBytes = 0
  #comparingMs = 0

  private constructor(carried: CarriedFile, file: FileHandle, parts: ExportParts) {
    this.#carried = carried
    this.#file = file
    this.#parts = parts
    this.#wholeBytes = carried.lengthBytes - (carried.lengthBytes % PAGE_BYTES)
    this.#compared = new Uint8Array(Math.ceil(this.#wholeBytes / PAGE_BYTES / 8))
  }

  static async open(carried: CarriedFile, parts: ExportParts): Promise<FileExport> {
    return new FileExport(carried, await open(carried.path, 'r'), parts)
  }

  async *chunks(): Chunks {
    const { lengthBytes, name, path } = this.#carried
    const { target } = this.#parts
    if (target !== undefined && name !== VARIABLES) yield* this.#compare(target, 'disk', this.#wholePagesOf(mapImage(path, 'qcow2')))
    if (target !== undefined) yield* this.#compare(target, 'file', this.#uncompared())
    const remaining = target === undefined ? [{ offsetBytes: 0, lengthBytes: this.#wholeBytes, fileOffsetBytes: 0 }] : this.#uncompared()
    for await (const ranges of batchesOf(remaining, PIPED_BYTES)) yield* this.#send(ranges)
    yield* this.#sendRead([{ offsetBytes: this.#wholeBytes, lengthBytes: lengthBytes - this.#wholeBytes }])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close()
  }

  /** The target copies each batch while the one before it is compared here. */
  async *#compare(target: ExportTarget, view: View, all: AsyncIterable<PlacedRange>): Chunks {
    yield encodeMessage({ type: 'file', index: this.#carried.index, view })
    if (!parseFileReply(await target.reply()).hasSeedImage) return
    let asked: readonly PlacedRange[] | undefined
    for await (const ranges of batchesOf(all, FILL_BYTES)) {
      yield encodeMessage({ type: 'copy', ranges })
      const previous = asked
      asked = ranges
      if (previous !== undefined && !(yield* this.#sendLacking(target, previous))) break
    }
    if (asked !== undefined) yield* this.#sendLacking(target, asked)
  }

  /** @returns whether comparing further is worth its time */
  async *#sendLacking(target: ExportTarget, ranges: readonly PlacedRange[]): AsyncGenerator<StateChunk, boolean, undefined> {
    const placesOf = (some: readonly DiskRange[]): DiskRange[] => some.flatMap((range) => inFile(ranges, range))
    const startedMs = performance.now()
    const { lacking, origin, sameBytes } = await lackingOf(ranges, await target.reply(), (some, into) => this.#read(placesOf(some), into))
    if (origin === undefined) return false
    this.#comparingMs += performance.now() - startedMs
    this.#comparedBytes += bytesIn(ranges)
    this.#parts.reused[origin] += sameBytes
    this.#parts.onDone(sameBytes)
    for (const { fileOffsetBytes, lengthBytes } of ranges)
      for (const page of pageRange(fileOffsetBytes / PAGE_BYTES, lengthBytes / PAGE_BYTES))
        this.#compared[page >>> 3] = (this.#compared[page >>> 3] ?? 0) | (1 << (page & 7))
    yield* this.#send(placesOf(lacking).sort((one, other) => one.offsetBytes - other.offsetBytes))
    return this.#comparedBytes < SAMPLE_BYTES || (1000 * this.#comparedBytes) / this.#comparingMs > (target.bytesPerSecond ?? 0)
  }

  /** The parts of the disk that are whole pages of its file. Any other part travels with the remainder of the file. */
  async *#wholePagesOf(all: AsyncIterable<MappedRange>): AsyncGenerator<PlacedRange> {
    for await (const { fileOffsetBytes, offsetBytes, ...range } of all) {
      if (fileOffsetBytes === undefined || fileOffsetBytes % PAGE_BYTES !== 0 || offsetBytes % PAGE_BYTES !== 0) continue
      const lengthBytes = Math.min(range.lengthBytes - (range.lengthBytes % PAGE_BYTES), this.#wholeBytes - fileOffsetBytes)
      if (lengthBytes > 0) yield { offsetBytes, lengthBytes, fileOffsetBytes }
    }
  }

  /** The whole pages of the file that have data, and have not been compared. */
  async *#uncompared(): AsyncGenerator<PlacedRange> {
    const isCompared = (page: number): boolean => ((this.#compared[page >>> 3] ?? 0) & (1 << (page & 7))) !== 0
    let page = 0
    for await (const { lengthBytes, offsetBytes } of mapImage(this.#carried.path, 'raw')) {
      const endPage = Math.ceil(Math.min(offsetBytes + lengthBytes, this.#wholeBytes) / PAGE_BYTES)
      for (page = Math.max(page, Math.floor(offsetBytes / PAGE_BYTES)); page < endPage;) {
        const first = page
        const isLeft = !isCompared(first)
        while (page < endPage && isCompared(page) !== isLeft) page++
        if (isLeft) yield { offsetBytes: first * PAGE_BYTES, lengthBytes: (page - first) * PAGE_BYTES, fileOffsetBytes: first * PAGE_BYTES }
      }
    }
  }

  /** @param ranges - Whole pages of the file, in their order. */
  async *#send(ranges: readonly DiskRange[]): Chunks {
    const { onDone, pipe } = this.#parts
    if (pipe === undefined) return yield* this.#sendRead(ranges)
    const { firstPage, path } = this.#carried
    const refusal = (reason: string): Error => machineError('ERR_MACHINE_DISKS', `${path} cannot be sent: ${reason}`)
    for await (const chunk of pipeAll(
      pipe,
      0,
      fileSource(this.#file.fd, [{ firstPage, offsetBytes: 0 }], refusal),
      this.#pagesOf(ranges),
    )) {
      onDone(chunk.pages.length * PAGE_BYTES)
      yield chunk
    }
  }

  async *#sendRead(all: readonly DiskRange[]): Chunks {
    for await (const ranges of batchesOf(
      all.map((range) => ({ ...range, fileOffsetBytes: range.offsetBytes })),
      CHUNK_BYTES,
    )) {
      await this.#read(ranges, this.#buffer)
      const pages = this.#pagesOf(ranges)
      this.#parts.onDone(bytesIn(ranges))
      yield { kind: 'pages', region: 0, pages, bytes: this.#buffer.fill(0, bytesIn(ranges)).subarray(0, pages.length * PAGE_BYTES) }
    }
  }

  async #read(ranges: readonly DiskRange[], into: Buffer): Promise<void> {
    let at = 0
    for (const { lengthBytes, offsetBytes } of joined(ranges))
      if ((await readInto(this.#file, offsetBytes, into.subarray(at, (at += lengthBytes)))) !== lengthBytes)
        throw machineError('ERR_MACHINE_DISKS', `${this.#carried.path} has changed while it was sent`)
  }

  #pagesOf(ranges: readonly DiskRange[]): Uint32Array {
    const pages: number[] = []
    for (const { lengthBytes, offsetBytes } of ranges)
      for (let at = offsetBytes; at < offsetBytes + lengthBytes; at += PAGE_BYTES) pages.push(this.#carried.firstPage + at / PAGE_BYTES)
    return Uint32Array.from(pages)
  }
}

/** Cuts and gathers ranges into batches of `maxBytes`. Only the last one is shorter. */
async function* batchesOf(
  all: AsyncIterable<PlacedRange> | Iterable<PlacedRange>,
  maxBytes: number,
): AsyncGenerator<readonly PlacedRange[]> {
  const batch: PlacedRange[] = []
  let freeBytes = maxBytes
  for await (const range of all) {
    for (let at = 0; at < range.lengthBytes;) {
      const lengthBytes = Math.min(range.lengthBytes - at, freeBytes)
      batch.push({ offsetBytes: range.offsetBytes + at, lengthBytes, fileOffsetBytes: range.fileOffsetBytes + at })
      at += lengthBytes
      freeBytes -= lengthBytes
      if (freeBytes > 0) continue
      yield batch.splice(0)
      freeBytes = maxBytes
    }
  }
  if (batch.length > 0) yield batch
}
