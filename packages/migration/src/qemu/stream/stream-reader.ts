import type { Socket } from 'node:net'
import type { Region } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { PageBatch } from './page-batch.js'
import { SocketReader } from './socket-reader.js'
import {
  footerOf,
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
const FOOTER_BYTES = 5
const ADDRESS_BYTES = 8
const SAME_BLOCK_ZERO = PAGE_FLAG.sameBlock | PAGE_FLAG.zero
const SAME_BLOCK_FULL = PAGE_FLAG.sameBlock | PAGE_FLAG.full

/**
 * Turns QEMU's migration stream into chunks: `head` first, then `section` until `isAtDevices`, then `flush` and `devices`. It reads only
 * when it is asked to, so QEMU makes its passes as fast as the link carries them.
 */
export class StreamReader {
  /** Whether the last section of memory has begun. QEMU has stopped its guest by then. */
  isAtDevices = false
  /** The target must get its bytes, with the list of blocks, as an opaque chunk before any page. */
  readonly head: StreamHead
  readonly #input: SocketReader
  readonly #batch: PageBatch
  /** Commands among the pages, which the target gets with the devices. */
  readonly #commands: Buffer[] = []
  #block: RamBlock | undefined
  #readPages = 0

  private constructor(input: SocketReader, head: StreamHead, batch: PageBatch) {
    this.#input = input
    this.head = head
    this.#batch = batch
  }

  /** @param hash - With it, the chunks have a `copy` in the place of their bytes (`ExportControl.takesCopies`). */
  static async open(socket: Socket, region: Region, hash?: Hash): Promise<StreamReader> {
    const input = new SocketReader(socket)
    const head = await readHead((length) => input.read(length), region)
    return new StreamReader(input, head, new PageBatch(head.pages, hash))
  }

  /** Resolves when the next section has begun to come, or the stream has ended. */
  nextSection(): Promise<void> {
    return this.#input.arrived(FOOTER_BYTES + 1)
  }

  /** Reads one section of memory, and yields the batches that it fills. */
  async *section(): AsyncGenerator<PagesChunk, void, undefined> {
    const input = this.#input
    await this.#readFooter()
    let type = (await input.read(1)).readUInt8()
    for (; type === SECTION.command; type = (await input.read(1)).readUInt8()) {
      const fields = await input.read(4)
      this.#commands.push(Buffer.concat([Uint8Array.of(type), fields, await input.read(fields.readUInt16BE(2))]))
    }
    if ((type !== SECTION.part && type !== SECTION.end) || !(await input.read(4)).equals(this.head.sectionId))
      throw unknownInStream(`a section of type ${type} among the pages`)
    this.isAtDevices = type === SECTION.end
    for (let next = this.#takePages(); next !== 'end'; next = this.#takePages()) {
      if (next === 'full') yield* this.#batch.take()
      else await input.need(next)
    }
  }

  /** Returns the bytes of the pages with content that were read since the last call. */
  takeReadBytes(): number {
    const bytes = this.#readPages * PAGE_BYTES
    this.#readPages = 0
    return bytes
  }

  /** Yields the pages that have been read and have not filled a batch. */
  flush(): Iterable<PagesChunk> {
    return this.#batch.take()
  }

  /** Reads to the end. The target must get the result as an opaque chunk after all pages. */
  async devices(): Promise<Buffer> {
    await this.#readFooter()
    const rest = await this.#input.rest(MAX_DEVICE_BYTES)
    if (rest === undefined) throw unknownInStream(`devices with more than ${MAX_DEVICE_BYTES} bytes of state`)
    return Buffer.concat([...this.#commands, ...sectionAround(SECTION.end, this.head.sectionId), rest])
  }

  async #readFooter(): Promise<void> {
    if (!(await this.#input.read(FOOTER_BYTES)).equals(footerOf(this.head.sectionId))) throw unknownInStream('a section without its footer')
  }

  /** Takes pages for as long as they are there. @returns why it stopped, or how many bytes the next page needs */
  #takePages(): 'end' | 'full' | number {
    const input = this.#input
    while (!this.#batch.isFull) {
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
      input.at = this.#takeRun(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), input.at, contentAt, this.#block)
    }
    return 'full'
  }

  /**
   * Takes the page at `start`, and those of the same block that follow whole in `view`. Each move begins with cold code, so this
   * loop is kept free of rare cases: V8 would compile it again for each of them.
   *
   * @returns where the pages end
   */
  #takeRun(view: DataView, start: number, firstContentAt: number, { firstPage, pages }: RamBlock): number {
    const batch = this.#batch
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
