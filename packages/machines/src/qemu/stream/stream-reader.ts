import type { Socket } from 'node:net'
import type { PagePipe, PageSource, Region } from '@dwcp/interface'
import { gatherPages, type PlacedPages, type QemuSource, qemuSource } from '@dwcp/native-rdma/internal/pipe'
import { PageBatch } from './page-batch.js'
import { SocketReader } from './socket-reader.js'
import {
  footerOf,
  layoutOf,
  PAGE_BYTES,
  PAGE_FLAG,
  type PagesChunk,
  type RamBlock,
  readHead,
  SECTION,
  type StreamHead,
  sectionAround,
  unknownInStream,
} from './stream-format.js'

/** The state of the devices is one opaque chunk, and decoders take up to 64 MiB. */
const MAX_DEVICE_BYTES = 60 << 20
/** This makes chunks of about 2 MiB. Their bytes must stay valid until two more have been taken. */
const GATHER = { bytes: 3 << 20, buffers: 3 } as const
const FOOTER_BYTES = 5
const ADDRESS_BYTES = 8
const SAME_BLOCK_ZERO = PAGE_FLAG.sameBlock | PAGE_FLAG.zero
const SAME_BLOCK_FULL = PAGE_FLAG.sameBlock | PAGE_FLAG.full

/**
 * Turns QEMU's migration stream into chunks: `head` first, then `section`, `gather` or `run` until `isAtDevices`, then `flush` and `devices`. It reads
 * only when it is asked to, so QEMU makes its passes as fast as the link carries them.
 */
export class StreamReader {
  /** Whether `section` has begun the last section of memory, or one of the others has finished it. QEMU has stopped its guest by then. */
  isAtDevices = false
  /** The target must get its bytes, with the list of blocks, as an opaque chunk before any page. */
  readonly head: StreamHead
  /** `gather` and `run` leave out the pages that this has. Set it before the first of them. */
  placed: PlacedPages | undefined
  readonly #input: SocketReader
  readonly #socket: Socket
  #batch: PageBatch | undefined
  #source: QemuSource | undefined
  readonly #buffers: Buffer[] = []
  #gathered = 0
  /** Set while a pipe has the stream: the type of the section that it was given. */
  #pipedSection: number | undefined
  /** Commands among the pages, which the target gets with the devices. */
  readonly #commands: Buffer[] = []
  #block: RamBlock | undefined
  #readPages = 0

  private constructor(socket: Socket, input: SocketReader, head: StreamHead) {
    this.#socket = socket
    this.#input = input
    this.head = head
  }

  static async open(socket: Socket, region: Region): Promise<StreamReader> {
    const input = new SocketReader(socket)
    return new StreamReader(socket, input, await readHead((length) => input.read(length), region))
  }

  /** Resolves when the next section has begun to come, or the stream has ended. A pipe that has the stream waits by itself. */
  async nextSection(): Promise<void> {
    if (this.#pipedSection === undefined) await this.#input.arrived(FOOTER_BYTES + 1)
  }

  /** Reads one section of memory, and yields the batches that it fills. */
  async *section(): AsyncGenerator<PagesChunk, void, undefined> {
    this.isAtDevices = (await this.#enterSection()) === SECTION.end
    const batch = (this.#batch ??= new PageBatch(this.head.pages))
    for (let next = this.#takePages(batch); next !== 'end'; next = this.#takePages(batch)) {
      if (next === 'full') yield* batch.take()
      else await this.#input.need(next)
    }
  }

  /** Sends the next pages through a pipe, which goes from section to section until its run is over. */
  run(pipe: PagePipe, options: { readonly until: AbortSignal; readonly packsWell?: boolean }): Promise<PagesChunk> {
    return this.#natively((source) => pipe.send(0, source, options))
  }

  /** Yields the next pages, if there are any. The addon reads them, so those that are left out cost this thread nothing. */
  async *gather(until: AbortSignal): AsyncGenerator<PagesChunk, void, undefined> {
    const chunk = await this.#natively((source) => this.read(source, { until }))
    if (chunk.pages.length > 0) yield chunk
  }

  /** Reads as many pages as a chunk takes, also from another source than the stream. */
  async read(source: PageSource, options: Parameters<typeof gatherPages>[2]): Promise<PagesChunk> {
    const buffer = (this.#buffers[this.#gathered % GATHER.buffers] ??= Buffer.allocUnsafeSlow(GATHER.bytes))
    const pages = await gatherPages(source, buffer, options)
    if (pages.length > 0) this.#gathered++
    return { kind: 'pages', region: 0, pages, bytes: buffer.subarray(0, pages.length * PAGE_BYTES) }
  }

  async #natively(read: (source: QemuSource) => Promise<PagesChunk>): Promise<PagesChunk> {
    const source = (this.#source ??= qemuSource(this.#socket, layoutOf(this.head), unknownInStream, this.placed))
    if (this.#pipedSection === undefined) {
      this.#pipedSection = await this.#enterSection()
      source.enter(this.#input.handOver(), this.#pipedSection === SECTION.end)
    }
    const chunk = await read(source)
    this.#readPages += chunk.pages.length
    const unused = source.leave()
    if (unused === undefined) return chunk
    this.#input.takeBack(unused)
    this.isAtDevices = this.#pipedSection === SECTION.end
    this.#pipedSection = undefined
    return chunk
  }

  /** The pages that may have had content when they were last read. */
  pagesWithContent(): Uint32Array {
    return this.#source?.pagesWithContent() ?? this.#batch?.sentPages() ?? new Uint32Array(0)
  }

  /** Returns the bytes of the pages with content that were read since the last call. */
  takeReadBytes(): number {
    const bytes = this.#readPages * PAGE_BYTES
    this.#readPages = 0
    return bytes
  }

  /** Yields the pages that have been read and have not filled a batch. */
  flush(): Iterable<PagesChunk> {
    return this.#batch?.take() ?? []
  }

  /** Reads to the end. The target must get the result as an opaque chunk after all pages. */
  async devices(): Promise<Buffer> {
    await this.#readFooter()
    const rest = await this.#input.rest(MAX_DEVICE_BYTES)
    if (rest === undefined) throw unknownInStream(`devices with more than ${MAX_DEVICE_BYTES} bytes of state`)
    return Buffer.concat([...this.#commands, ...sectionAround(SECTION.end, this.head.sectionId), rest])
  }

  /** Reads up to the first page of the next section of memory. @returns its type */
  async #enterSection(): Promise<number> {
    const input = this.#input
    await this.#readFooter()
    let type = (await input.read(1)).readUInt8()
    for (; type === SECTION.command; type = (await input.read(1)).readUInt8()) {
      const fields = await input.read(4)
      this.#commands.push(Buffer.concat([Uint8Array.of(type), fields, await input.read(fields.readUInt16BE(2))]))
    }
    if ((type !== SECTION.part && type !== SECTION.end) || !(await input.read(4)).equals(this.head.sectionId))
      throw unknownInStream(`a section of type ${type} among the pages`)
    return type
  }

  async #readFooter(): Promise<void> {
    if (!(await this.#input.read(FOOTER_BYTES)).equals(footerOf(this.head.sectionId))) throw unknownInStream('a section without its footer')
  }

  /** Takes pages for as long as they are there. @returns why it stopped, or how many bytes the next page needs */
  #takePages(batch: PageBatch): 'end' | 'full' | number {
    const input = this.#input
    while (!batch.isFull) {
      if (!input.has(ADDRESS_BYTES)) return ADDRESS_BYTES
      const flags = input.bytes.readUInt16BE(input.at + ADDRESS_BYTES - 2) & (PAGE_BYTES - 1)
      if (flags === PAGE_FLAG.endOfSection) {
        input.at += ADDRESS_BYTES
        return 'end'
      }
      const kind = flags & ~PAGE_FLAG.sameBlock
      if (kind !== PAGE_FLAG.zero && kind !== PAGE_FLAG.full) throw unknownInStream(`a page with the flags ${flags}`)
      const isNamed = kind === flags
      if (!input.has(ADDRESS_BYTES + 1)) return ADDRESS_BYTES + 1
      const contentAt = ADDRESS_BYTES + (isNamed ? 1 + input.bytes.readUInt8(input.at + ADDRESS_BYTES) : 0)
      const length = contentAt + (kind === PAGE_FLAG.zero ? 1 : PAGE_BYTES)
      if (!input.has(length)) return length
      const { bytes } = input
      if (isNamed) {
        const name = bytes.toString('latin1', input.at + ADDRESS_BYTES + 1, input.at + contentAt)
        this.#block = this.head.blocks.find((block) => block.name === name)
      }
      if (this.#block === undefined) throw unknownInStream('a page outside of its blocks')
      input.at = this.#takeRun(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), input.at, contentAt, this.#block, batch)
    }
    return 'full'
  }

  /**
   * Takes the page at `start`, and those of the same block that follow whole in `view`. Each move begins with cold code, so this
   * loop is kept free of rare cases: V8 would compile it again for each of them.
   *
   * @returns where the pages end
   */
  #takeRun(view: DataView, start: number, firstContentAt: number, { firstPage, pages }: RamBlock, batch: PageBatch): number {
    const lastStart = view.byteLength - ADDRESS_BYTES - PAGE_BYTES
    // Bounded by the length of the view.
    for (let at = start, contentAt = start + firstContentAt; ; contentAt = at + ADDRESS_BYTES) {
      const index = view.getUint32(at) * 2 ** 20 + view.getUint16(at + 4) * 16 + (view.getUint8(at + 6) >> 4)
      if (index >= pages) throw unknownInStream('a page outside of its blocks')
      if (view.getUint8(at + 7) & PAGE_FLAG.full) {
        batch.add(firstPage + index, new Uint8Array(view.buffer, view.byteOffset + contentAt, PAGE_BYTES))
        this.#readPages++
        at = contentAt + PAGE_BYTES
      } else {
        if (view.getUint8(contentAt) !== 0) throw unknownInStream('a page that is filled with another byte than zero')
        batch.addZeros(firstPage + index)
        at = contentAt + 1
      }
      const flags = at > lastStart || batch.isFull ? 0 : view.getUint16(at + 6) & (PAGE_BYTES - 1)
      if (flags !== SAME_BLOCK_ZERO && flags !== SAME_BLOCK_FULL) return at
    }
  }
}
