// QEMU's migration stream with one channel, as docs/internals/wire/machines.md describes it. All numbers are big-endian.
import { DwcpError, type Region, type StateChunk } from '@dwcp/interface'
import type { QemuLayout } from '@dwcp/native-rdma/internal/pipe'

export type PagesChunk = Extract<StateChunk, { kind: 'pages' }>

/** The length of a page of memory, and of the pieces in which disks are sent. */
export const PAGE_BYTES = 4096
/** The block that QEMU makes of `-m`. */
export const MAIN_BLOCK = 'pc.ram'
export const SECTION = { start: 1, part: 2, end: 3, configuration: 7, command: 8, footer: 0x7e } as const
/** These lie in the low 12 bits of the address of a page. */
export const PAGE_FLAG = { zero: 2, full: 8, endOfSection: 0x10, sameBlock: 0x20 } as const
/** The message on the return path without which QEMU does not end its stream. */
export const GOODBYE: Uint8Array = Uint8Array.of(0, 1, 0, 4, 0, 0, 0, 0)

const MAGIC = '5145564d00000003'
const RAM_VERSION = 4
/** These commands open and try the return path. The source's reader answers in the target's place, so they are left out. */
const RETURN_PATH_COMMANDS: readonly number[] = [1, 2]
const MAX_HEAD_BYTES = 1 << 20

/** A block of memory, such as the main memory or the ROM of a device. The blocks lie one after the other in region 0. */
export interface RamBlock {
  readonly name: string
  readonly firstPage: number
  readonly pages: number
}

/** The beginning of a stream, up to the end of its list of blocks. */
export interface StreamHead {
  readonly bytes: Buffer
  /** The four bytes by which later sections of memory refer to the first one. */
  readonly sectionId: Buffer
  readonly blocks: readonly RamBlock[]
  readonly pages: number
}

/** Describes memory or a disk of this length to the engine. */
export function regionOf(lengthBytes: number): Region {
  return { pageBytes: PAGE_BYTES, lengthBytes, maxLengthBytes: lengthBytes }
}

export function unknownInStream(what: string): DwcpError {
  return new DwcpError('ERR_MIGRATION_UNSUPPORTED', `the migration stream of QEMU has ${what}, which this version does not know`)
}

/** Reads the head, but not the footer of its last section: QEMU may hold that back until the next section. */
export async function readHead(read: (length: number) => Promise<Buffer>, region: Region): Promise<StreamHead> {
  const kept: Buffer[] = []
  let headBytes = 0
  const keep = async (length: number): Promise<Buffer> => {
    headBytes += length
    if (headBytes > MAX_HEAD_BYTES) throw unknownInStream(`a head of more than ${MAX_HEAD_BYTES} bytes`)
    const bytes = await read(length)
    kept.push(bytes)
    return bytes
  }
  const keepName = async (): Promise<string> => (await keep((await keep(1)).readUInt8())).toString('latin1')
  const keepPages = async (): Promise<number> => Number((await keep(8)).readBigUInt64BE() / BigInt(PAGE_BYTES))
  if ((await keep(8)).toString('hex') !== MAGIC) throw unknownInStream('a beginning')
  for (let type = (await keep(1)).readUInt8(); type !== SECTION.start; type = (await keep(1)).readUInt8()) {
    if (type !== SECTION.configuration && type !== SECTION.command) throw unknownInStream(`a section of type ${type}`)
    const fields = await keep(4)
    await keep(type === SECTION.command ? fields.readUInt16BE(2) : fields.readUInt32BE())
    if (type === SECTION.command && RETURN_PATH_COMMANDS.includes(fields.readUInt16BE())) kept.length -= 3
  }
  const sectionId = Buffer.from(await keep(4))
  const section = await keepName()
  if (section !== 'ram' || (await keep(8)).readUInt32BE(4) !== RAM_VERSION) throw unknownInStream(`the section ${JSON.stringify(section)}`)
  const pages = await keepPages()
  if (pages * PAGE_BYTES > region.lengthBytes) throw unknownInStream(`more memory than the ${region.lengthBytes} bytes that were announced`)
  const blocks: RamBlock[] = []
  let firstPage = 0
  while (firstPage < pages) {
    const block = { name: await keepName(), firstPage, pages: await keepPages() }
    blocks.push(block)
    firstPage += block.pages
  }
  if (firstPage !== pages || (await keep(8)).readBigUInt64BE() !== BigInt(PAGE_FLAG.endOfSection))
    throw unknownInStream('more than names and lengths in its list of blocks')
  return { bytes: Buffer.concat([...kept, footerOf(sectionId)]), sectionId, blocks, pages }
}

/** Describes the sections of memory to a pipe. */
export function layoutOf({ blocks, sectionId }: StreamHead): QemuLayout {
  return { blocks, sectionId: sectionId.readUInt32BE() }
}

export function footerOf(sectionId: Buffer): Buffer {
  return Buffer.concat([Uint8Array.of(SECTION.footer), sectionId])
}

/** The bytes before and after the pages of a section of memory. */
export function sectionAround(type: number, sectionId: Buffer): readonly [Buffer, Buffer] {
  const endOfSection = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, PAGE_FLAG.endOfSection)
  return [Buffer.concat([Uint8Array.of(type), sectionId]), Buffer.concat([endOfSection, footerOf(sectionId)])]
}
