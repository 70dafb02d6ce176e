import type { BigIntStats } from 'node:fs'
import { type FileHandle, open, stat } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { isUint8Array } from 'node:util/types'
import { checkIterable, checkObject, disposeOnError, readInto, system, wrongType } from '@dwcp/base'
import type { ByteSource } from '@dwcp/interface'
import { checkOptions } from '../check-options.js'
import { amstError } from '../errors.js'

/**
 * Bytes that can be read at any offset, and more than once. Only such a source can be resumed. {@link fileSource} makes one from a file.
 * @public
 */
export interface BlockSource {
  readonly lengthBytes: number
  /** Returns exactly that range. Do not change the bytes afterwards, because the session keeps them until they are sent. */
  read(offset: number, lengthBytes: number): Promise<Uint8Array> | Uint8Array
  /** Called after every byte was read. It throws if the source has changed meanwhile. */
  check?(): Promise<void>
  /** Called when nothing more will be read. */
  close?(): Promise<void>
}

/**
 * What can be sent: bytes, a {@link BlockSource}, a stream with its length if that is known, a Node `Readable` without an encoding, or any
 * async iterable of bytes. @public
 */
export type SendSource = ByteSource | BlockSource | AsyncIterable<Uint8Array>

/** Bytes that can be read only once, in order. */
export type StreamSource = Exclude<ByteSource, Uint8Array>

/** The iterators that a transfer has read from. Unlike a stream, a generator does not say that it has nothing left. */
const usedIterators = new WeakSet<object>()

/** @throws TypeError */
export function checkSource(source: SendSource): void {
  if (isUint8Array(source)) return
  if (typeof source !== 'object' || source === null) throw wrongType('source', 'a Uint8Array, a stream or a block source', source)
  if (isBlockSource(source)) return checkObject('source', source, 'read')
  const stream = 'stream' in source ? source.stream : source
  checkIterable('source', stream)
  if (isConsumed(stream)) throw new TypeError('the source has been read already, and would arrive without its bytes: open it again')
}

/** Begins to read a stream. If it is its own iterator, no later transfer takes it. */
export function iteratorOf({ stream }: StreamSource): AsyncIterator<Uint8Array> {
  const iterator = stream[Symbol.asyncIterator]()
  usedIterators.add(iterator)
  return iterator
}

/** A stream that has failed is left to tell its own error. */
function isConsumed(stream: AsyncIterable<Uint8Array>): boolean {
  if (stream instanceof Readable) return stream.readableEnded && stream.readableDidRead
  if (!(stream instanceof ReadableStream)) return usedIterators.has(stream)
  // Node's own checks also take web streams, though its types do not say so.
  const is = (check: 'isDisturbed' | 'isErrored' | 'isReadable'): boolean =>
    Reflect.apply(Reflect.get(Readable, check), Readable, [stream]) === true
  return is('isDisturbed') && !is('isReadable') && !is('isErrored')
}

/** Turns any source into one of the two kinds that the session handles. */
export function sourceOf(source: SendSource): BlockSource | StreamSource {
  checkSource(source)
  if (isUint8Array(source))
    return { lengthBytes: source.byteLength, read: (offset, lengthBytes) => source.subarray(offset, offset + lengthBytes) }
  return isBlockSource(source) || 'stream' in source ? source : { stream: source }
}

/** Whether a source can be read at any offset. A Node stream has a `read` method too, but no `lengthBytes`. */
export const isBlockSource = (source: BlockSource | StreamSource | AsyncIterable<Uint8Array>): source is BlockSource =>
  'read' in source && 'lengthBytes' in source

/** The part of a file to send. @public */
export interface FileSourceOptions {
  /** Where the part begins, in bytes. @defaultValue 0 */
  readonly offset?: number
  /** The length of the part. @defaultValue everything after `offset` */
  readonly lengthBytes?: number
}

/**
 * Makes a source for `session.send` from a regular file, or a part of one. Use it for one transfer at a time. The file is opened at the
 * first read, and closed when the object has ended.
 *
 * If the file changes between this call and the last read, `send` rejects with `ERR_AMST_SOURCE_CHANGED`. To detect that, the file's
 * device, inode, size and times are compared before the first read and after the last, and blocks that are read twice must be equal.
 * Writes through a memory map, or within one tick of the file system's clock (1 to 10 ms on Linux) of this call, can go unnoticed.
 *
 * @throws `RangeError` if the part is not inside the file, `TypeError` if it is no regular file, or the system's error.
 * @public
 */
export async function fileSource(path: string, options: FileSourceOptions = {}): Promise<BlockSource> {
  checkOptions(options)
  const found = await stat(path, { bigint: true })
  if (!found.isFile()) throw new TypeError(`${path} is no regular file`)
  const sizeBytes = Number(found.size)
  const start = options.offset ?? 0
  const lengthBytes = options.lengthBytes ?? sizeBytes - start
  if (!isPosition(start) || !isPosition(lengthBytes) || start + lengthBytes > sizeBytes)
    throw new RangeError(`${lengthBytes} bytes from ${start} on are not inside ${path}, which has ${sizeBytes}`)
  let opened: Promise<FileHandle> | undefined
  const file = (): Promise<FileHandle> => {
    opened ??= openUnchanged(path, found)
    return opened
  }
  return {
    lengthBytes,
    read: async (offset, bytes) => readWhole(await file(), start + offset, bytes, path),
    check: async () => checkUnchanged(found, await (await file()).stat({ bigint: true }), path),
    close: async () => {
      const former = opened
      opened = undefined
      await (await former)?.close()
    },
  }
}

/** Makes a source from a file that the caller has opened and will close. `found` are its attributes, and `name` is for messages. */
export const openFileSource = (file: FileHandle, found: BigIntStats, name: string): BlockSource => ({
  lengthBytes: Number(found.size),
  read: (offset, bytes) => readWhole(file, offset, bytes, name),
  check: async () => checkUnchanged(found, await file.stat({ bigint: true }), name),
})

async function openUnchanged(path: string, found: BigIntStats): Promise<FileHandle> {
  const file = await open(path, 'r')
  await disposeOnError(file, async () => checkUnchanged(found, await file.stat({ bigint: true }), path))
  return file
}

async function readWhole(file: FileHandle, position: number, lengthBytes: number, path: string): Promise<Uint8Array> {
  // Each read needs a new buffer, because the session keeps it until it is sent.
  const bytes = Buffer.allocUnsafeSlow(lengthBytes)
  if ((await readInto(file, position, bytes)) < lengthBytes) throw changed(path)
  return bytes
}

const IDENTITY = ['ino', 'size', 'mtimeNs', 'ctimeNs'] as const

/** Whether both are of the same file, and nobody has written to it in between. */
export const isUnchanged = (found: BigIntStats, now: BigIntStats): boolean =>
  // On Windows, some versions of Node report another device for a path than for the open file.
  IDENTITY.every((field) => found[field] === now[field]) && (found.dev === now.dev || system().hasWindowsNames)

function checkUnchanged(found: BigIntStats, now: BigIntStats, path: string): void {
  if (!isUnchanged(found, now)) throw changed(path)
}

const changed = (path: string): Error =>
  amstError('ERR_AMST_SOURCE_CHANGED', `${path} changed while it was sent: send it again once nobody writes to it`, { retryable: true })

const isPosition = (value: number): boolean => Number.isSafeInteger(value) && value >= 0
