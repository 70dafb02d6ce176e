import type { Socket } from 'node:net'
import type { BaselineImage, LentMemory, PageSink, PageSource } from '@dwcp/interface'
import type { Addon } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'
import type { SinkHandle, SourceHandle } from '../addon/pipe-addon.js'
import { ownImage } from '../pages/page-image-native.js'
import { descriptorOf } from '../stream/socket-options.js'

const PAGE_BYTES = 4096
/** Descriptors are signed numbers of 32 bits. */
export const MAX_DESCRIPTOR: number = 2 ** 31 - 1

/** Makes the error of a source or a sink that has failed for a reason of its own, such as a full disk. */
export type Refusal = (reason: string) => Error

export const plainError: Refusal = (reason) => new Error(reason)

export class NativeSource implements PageSource {
  readonly end = 'source'
  /** Makes the native end for one run. */
  readonly open: (addon: Addon, pages: Uint32Array) => SourceHandle
  readonly refusal: Refusal
  /** Is told of the pages of each run of a copy. */
  readonly onRead: ((pages: Uint32Array) => void) | undefined

  constructor(open: NativeSource['open'], refusal: Refusal = plainError, onRead?: NativeSource['onRead']) {
    this.open = open
    this.onRead = onRead
    this.refusal = refusal
  }
}

export class NativeSink implements PageSink {
  readonly end = 'sink'
  /** Makes the native end for one run. */
  readonly open: (addon: Addon) => SinkHandle
  readonly refusal: Refusal
  /** Is told of the pages of each run. */
  readonly onWritten: ((pages: Uint32Array) => void) | undefined

  constructor(open: NativeSink['open'], refusal: Refusal = plainError, onWritten?: NativeSink['onWritten']) {
    this.open = open
    this.refusal = refusal
    this.onWritten = onWritten
  }
}

/** Reads a memory whose owner may be writing to it. Each page is hashed as it was copied. @public */
export function memorySource({ lent }: LentMemory): PageSource {
  checkInteger('lent', lent, 1, 2 ** 32 - 1)
  return new NativeSource((addon, pages) => addon.memorySource(lent, pages))
}

/** Writes each page to a memory, at its number times 4 KiB. @public */
export function memorySink({ lent, lengthBytes }: LentMemory): PageSink {
  checkInteger('lent', lent, 1, 2 ** 32 - 1)
  const endPage = endPageOf(lengthBytes)
  return new NativeSink((addon) => addon.memorySink(lent, endPage))
}

/** Reads the memory of another process, in which page 0 lies at `address`. That takes Linux, and the right to trace the process. @public */
export function processSource(pid: number, address: number): PageSource {
  checkInteger('pid', pid, 1, MAX_DESCRIPTOR)
  checkInteger('address', address, 0, Number.MAX_SAFE_INTEGER)
  return new NativeSource((addon, pages) => addon.processSource(pid, address, pages))
}

/** Says where a page lies in a file. The pages up to the next extent lie behind it. @public */
export interface FileExtent {
  readonly firstPage: number
  readonly offsetBytes: number
}

/** The part of a file that a sink writes to. @public */
export interface FilePart {
  /** Where the first page lies. */
  readonly offsetBytes: number
  readonly lengthBytes: number
  /** @defaultValue 0 */
  readonly firstPage?: number
  /** For a part that has gaps, where its later pages lie. @defaultValue each lies behind the one before it */
  readonly extents?: readonly FileExtent[]
  /** Whether the part has only zeros, and gets each page once. Pages of zeros are then left out, so holes stay. @defaultValue false */
  readonly isBlank?: boolean
}

/** Reads an open file. @param layout - The offset of page 0 in bytes, or the extents of the pages. @public */
export function fileSource(descriptor: number, layout: number | readonly FileExtent[], refusal?: Refusal): PageSource {
  const pairs = pairsOf(descriptor, typeof layout === 'number' ? [{ firstPage: 0, offsetBytes: layout }] : layout)
  return new NativeSource((addon, pages) => addon.fileSource(descriptor, pairs, pages), refusal)
}

/** Writes to a part of an open file. It syncs nothing. @public */
export function fileSink(descriptor: number, part: FilePart, refusal?: Refusal): PageSink {
  const { extents = [], firstPage = 0, isBlank = false, lengthBytes, offsetBytes } = part
  const pairs = pairsOf(descriptor, [{ firstPage, offsetBytes }, ...extents])
  if (typeof isBlank !== 'boolean') throw new TypeError('isBlank must be a boolean')
  const endPage = firstPage + endPageOf(lengthBytes)
  return new NativeSink((addon) => addon.fileSink(descriptor, pairs, endPage, isBlank), refusal)
}

/** Writes to the first region of a native image with pages of 4 KiB, which nobody else may use meanwhile. @public */
export function imageSink(image: BaselineImage): PageSink {
  const own = imageOf(image)
  return new NativeSink(
    (addon) => addon.imageSink(own.held),
    plainError,
    (pages) => own.grow(0, pages),
  )
}

/**
 * Reads a disk from a server of NBD.
 *
 * @param sockets - A connection for each thread. They are paused, have finished their handshakes without structured replies, and have no
 * request open.
 * @public
 */
export function nbdSource(sockets: readonly Socket[], refusal?: Refusal): PageSource {
  return new NativeSource((addon, pages) => addon.nbdSource(Int32Array.from(sockets, connected), pages), refusal)
}

/** Writes to a disk over such connections. Whole clusters of 64 KiB with only zeros get no room. It flushes nothing. @public */
export function nbdSink(sockets: readonly Socket[], lengthBytes: number, refusal?: Refusal): PageSink {
  const endPage = endPageOf(lengthBytes)
  return new NativeSink((addon) => addon.nbdSink(Int32Array.from(sockets, connected), endPage), refusal)
}

/** A socket that has closed gives -1, with which its run fails. */
export const connected = (socket: Socket): number => descriptorOf(socket) ?? -1

export function imageOf(image: BaselineImage): ReturnType<typeof ownImage> {
  const own = ownImage(image)
  if (own.regions[0]?.pageBytes !== PAGE_BYTES) throw new RangeError(`the first region of the image must have pages of ${PAGE_BYTES} bytes`)
  return own
}

function endPageOf(lengthBytes: number): number {
  checkInteger('lengthBytes', lengthBytes, 0, Number.MAX_SAFE_INTEGER)
  return Math.floor(lengthBytes / PAGE_BYTES)
}

function pairsOf(descriptor: number, extents: readonly FileExtent[]): Float64Array {
  for (const extent of extents) checkFile(descriptor, extent)
  return Float64Array.from(extents.flatMap(({ firstPage, offsetBytes }) => [firstPage, offsetBytes]))
}

function checkFile(descriptor: number, { firstPage, offsetBytes }: FileExtent): void {
  checkInteger('firstPage', firstPage, 0, 2 ** 32 - 1)
  checkInteger('descriptor', descriptor, 0, MAX_DESCRIPTOR)
  checkInteger('offsetBytes', offsetBytes, 0, Number.MAX_SAFE_INTEGER)
}
