// The format is described in docs/internals/wire/state-disk.md.
import type { FileHandle } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { ByteReader, ByteWriter } from '@dwcp/base'
import { stateError } from '../errors.js'

export interface FileContent {
  /** The offset behind the last frame that could be read. */
  readonly endOffset: number
  /** How much of the file is known to have been synced. It is undefined if the header is damaged. */
  readonly syncedBytes: number | undefined
}

export const HEADER_BYTES = 20
/** "DWST" */
const MAGIC = 0x44575354
const VERSION = 1
const FRAME_HEAD_BYTES = 8
/** Records share frames of about this size, so that loading computes few checksums. */
const FRAME_BYTES = 64 * 1024
const READ_BYTES = 1024 ** 2

const unreadable = (reason: string): Error => stateError('ERR_ASS_STORAGE', reason)

export function encodeHeader(syncedBytes: number): Uint8Array {
  const to = new ByteWriter().u32(MAGIC).u32(VERSION).u64(syncedBytes)
  return to.u32(crc32(to.view())).finish()
}

export function* encodeFrames(records: readonly Uint8Array[]): Generator<Uint8Array, void, undefined> {
  let to: ByteWriter | undefined
  for (const [at, record] of records.entries()) {
    to ??= new ByteWriter().u32(0).u32(0)
    to.varint(record.length).raw(record)
    if (to.length < FRAME_BYTES && at < records.length - 1) continue
    const frame = to.finish()
    const head = new DataView(frame.buffer, frame.byteOffset)
    head.setUint32(4, frame.length - FRAME_HEAD_BYTES)
    head.setUint32(0, crc32(frame.subarray(4)))
    to = undefined
    yield frame
  }
}

/** Reads records up to the first frame that is incomplete or has a wrong checksum. Later records could depend on the ones in it. */
export async function readRecords(file: FileHandle, onRecord: (record: Uint8Array) => void): Promise<FileContent> {
  const { size } = await file.stat()
  const syncedBytes = decodeHeader(await readAt(file, 0, HEADER_BYTES))
  let endOffset = HEADER_BYTES
  let unread: Buffer = Buffer.alloc(0)
  const readOn = (neededBytes: number): Promise<Buffer> =>
    readAt(file, endOffset, Math.min(Math.max(neededBytes, READ_BYTES), size - endOffset))
  while (endOffset + FRAME_HEAD_BYTES <= size) {
    if (unread.length < FRAME_HEAD_BYTES) unread = await readOn(FRAME_HEAD_BYTES)
    const frameBytes = FRAME_HEAD_BYTES + unread.readUInt32BE(4)
    if (endOffset + frameBytes > size) break
    if (unread.length < frameBytes) unread = await readOn(frameBytes)
    if (unread.readUInt32BE(0) !== crc32(unread.subarray(4, frameBytes))) break
    const from = new ByteReader(new Uint8Array(unread.buffer, unread.byteOffset, frameBytes), unreadable, FRAME_HEAD_BYTES)
    while (!from.isAtEnd) onRecord(from.take(from.varint()))
    endOffset += frameBytes
    unread = unread.subarray(frameBytes)
  }
  return { endOffset, syncedBytes }
}

async function readAt(file: FileHandle, position: number, lengthBytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(lengthBytes), 0, lengthBytes, position)
  return buffer.subarray(0, bytesRead)
}

function decodeHeader(bytes: Uint8Array): number | undefined {
  if (bytes.length < HEADER_BYTES) return undefined
  const checked = bytes.subarray(0, -4)
  if (new ByteReader(bytes, unreadable, checked.length).u32() !== crc32(checked)) return undefined
  const from = new ByteReader(checked, unreadable)
  if (from.u32() !== MAGIC || from.u32() !== VERSION) throw unreadable('a later version of DWCP has written it: use that version')
  return from.u64()
}
