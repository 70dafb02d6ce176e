import type { Socket } from 'node:net'
import { DwcpError, type PageSink, type Region } from '@dwcp/interface'
import { type MappedBlock, pipeBackend, qemuSink, scatterPages, whenAllowed } from '@dwcp/native-rdma/internal/pipe'
import {
  layoutOf,
  MAIN_BLOCK,
  PAGE_BYTES,
  PAGE_FLAG,
  type RamBlock,
  readHead,
  SECTION,
  type StreamHead,
  sectionAround,
} from './stream-format.js'

/** Pages are written in sections of up to this size. One holds a whole batch, so that QEMU loads it while the next is decoded. */
const SECTION_PAGES = 512
/** The address, the longest name of a block, and the content. */
const MAX_RECORD_BYTES = 8 + 256 + PAGE_BYTES
const ZERO_RECORD_BYTES = 9

/** The memory of the QEMU that loads a stream. */
export interface TargetMemory {
  readonly region: Region
  /** Whether the main memory is known to hold only zeros. That is not so if it is a file. */
  readonly isNew: boolean
  /** Where QEMU has the main memory, and its size there. */
  readonly main?: (MappedBlock & { readonly lengthBytes: number }) | undefined
}

/** Turns chunks into a migration stream that means the same as the source's: `open` with the head, then `pages` or `sink`, then `end`. */
export class StreamWriter {
  readonly #socket: Socket
  readonly #head: StreamHead
  /** One is on its way while the other is filled. */
  #buffers: readonly [Buffer, Buffer] = [newSection(), newSection()]
  #written: Promise<void> = Promise.resolve()
  /** Present while pages may be written past the stream, which ends once that has carried some that QEMU could load later. */
  #main: MappedBlock | undefined

  private constructor(socket: Socket, head: StreamHead) {
    this.#socket = socket
    this.#head = head
  }

  /** The source leaves zeros out, so this clears the blocks first: QEMU has loaded firmware into some of them. */
  static async open(socket: Socket, headBytes: Uint8Array, { isNew, main, region }: TargetMemory): Promise<StreamWriter> {
    const bytes = Buffer.from(headBytes)
    let at = 0
    const head = await readHead(async (length) => {
      at += length
      if (at > bytes.length) throw new DwcpError('ERR_MIGRATION_STATE_INVALID', 'the list of memory blocks is cut off')
      return bytes.subarray(at - length, at)
    }, region)
    const writer = new StreamWriter(socket, head)
    // The source names the size, and QEMU may not have compared it with its own yet.
    const fits = head.blocks.every(({ name, pages }) => name !== MAIN_BLOCK || pages * PAGE_BYTES === main?.lengthBytes)
    if (isNew && main?.name === MAIN_BLOCK && fits && pipeBackend().kind === 'native') writer.#main = whenAllowed(main)
    await writer.#write(head.bytes)
    for (const block of head.blocks) if (!isNew || block.name !== MAIN_BLOCK) await writer.#clear(block)
    return writer
  }

  /** The pages must ascend. `bytes` is no longer read when this resolves. */
  async pages(pages: Uint32Array, bytes: Uint8Array): Promise<void> {
    const beside = this.besideStream()
    if (beside === undefined) return this.#stream(pages, bytes)
    const indexOf = (page: number): number => pages.findLastIndex((each) => each < page) + 1
    const partOf = (first: number, end: number) =>
      [pages.subarray(first, end), bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES)] as const
    const first = indexOf(beside.block.firstPage)
    const end = indexOf(beside.block.firstPage + beside.block.pages)
    await this.#stream(...partOf(0, first))
    await scatterPages(beside.sink, ...partOf(first, end))
    await this.#stream(...partOf(end, pages.length))
  }

  async #stream(pages: Uint32Array, bytes: Uint8Array): Promise<void> {
    for (let first = 0; first < pages.length; first += SECTION_PAGES) {
      await this.#section((out, start) => {
        let at = start
        let block: RamBlock | undefined
        for (let index = first; index < Math.min(pages.length, first + SECTION_PAGES); index++) {
          const page = pages[index] ?? 0
          const isSame = block !== undefined && page < block.firstPage + block.pages
          if (block === undefined || !isSame) block = this.#blockOf(page)
          at = writeAddress(out, at, block, page - block.firstPage, PAGE_FLAG.full | (isSame ? PAGE_FLAG.sameBlock : 0))
          out.set(new Uint8Array(bytes.buffer, bytes.byteOffset + index * PAGE_BYTES, PAGE_BYTES), at)
          at += PAGE_BYTES
        }
        return at
      })
    }
  }

  /** Makes all further pages go through the stream. */
  useOnlyStream(): void {
    this.#main = undefined
  }

  /** Returns where a pipe writes its next run. Nothing else may be written during that. */
  async sink(): Promise<PageSink> {
    await this.#written
    return qemuSink(this.#socket, layoutOf(this.#head), this.#main)
  }

  /** Returns where the pages of the main memory can be written, while that is possible beside the stream. */
  besideStream(): { readonly sink: PageSink; readonly block: RamBlock } | undefined {
    const block = this.#head.blocks.find(({ name }) => name === this.#main?.name)
    return block && { sink: qemuSink(this.#socket, layoutOf(this.#head), this.#main), block }
  }

  /** Resolves when the socket has taken all pages so far. */
  drained(): Promise<void> {
    return this.#written
  }

  /** Writes the state of the devices, which ends the stream. */
  async end(devices: Uint8Array): Promise<void> {
    await this.#write(devices)
    await this.#written
    this.#socket.end()
  }

  async #clear(block: RamBlock): Promise<void> {
    const most = Math.floor((SECTION_PAGES * PAGE_BYTES) / ZERO_RECORD_BYTES)
    for (let first = 0; first < block.pages; first += most) {
      await this.#section((out, start) => {
        let at = start
        for (let index = first; index < Math.min(block.pages, first + most); index++)
          at = out.writeUInt8(0, writeAddress(out, at, block, index, PAGE_FLAG.zero | (index > first ? PAGE_FLAG.sameBlock : 0)))
        return at
      })
    }
  }

  /** @param fill - Writes the records from `start` on, and returns their end. */
  #section(fill: (out: Buffer, start: number) => number): Promise<void> {
    const [out, other] = this.#buffers
    this.#buffers = [other, out]
    const [before, after] = sectionAround(SECTION.part, this.#head.sectionId)
    const end = fill(out, before.copy(out))
    return this.#write(out.subarray(0, end + after.copy(out, end)))
  }

  /** Resolves when the write before this one is done. */
  #write(bytes: Uint8Array): Promise<void> {
    const former = this.#written
    this.#written = new Promise((resolve, reject) => this.#socket.write(bytes, (error) => (error ? reject(error) : resolve())))
    // The next call reports a failure.
    this.#written.catch(() => undefined)
    return former
  }

  #blockOf(page: number): RamBlock {
    const found = this.#head.blocks.find((block) => page < block.firstPage + block.pages)
    if (found === undefined) throw new DwcpError('ERR_MIGRATION_STATE_INVALID', `page ${page} lies outside of the memory blocks`)
    return found
  }
}

function newSection(): Buffer {
  return Buffer.allocUnsafeSlow((SECTION_PAGES + 1) * MAX_RECORD_BYTES)
}

function writeAddress(out: Buffer, at: number, block: RamBlock, index: number, flags: number): number {
  // Buffer's own methods check their arguments, which costs more than the page's copy while the code is cold.
  const end = at + 8
  out[at] = out[at + 1] = 0
  out[at + 2] = index >>> 28
  out[at + 3] = index >>> 20
  out[at + 4] = index >>> 12
  out[at + 5] = index >>> 4
  out[at + 6] = (index << 4) | (flags >> 8)
  out[at + 7] = flags
  if (flags & PAGE_FLAG.sameBlock) return end
  return end + 1 + out.write(block.name, out.writeUInt8(block.name.length, end), 'latin1')
}
