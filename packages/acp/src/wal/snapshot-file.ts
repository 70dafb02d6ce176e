import { type FileHandle, open, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { codeOf, readInto } from '@dwcp/base'
import { inPieces } from '../wire/frames.js'
import type { Disk } from './disk.js'
import { type StoredState, walError } from './wal.js'

const MAGIC = 'DWCPSNP1'
const HEADER_BYTES = 24
/** States are written, read and checked in pieces of this size, so that they never block a thread for long. */
const PIECE_BYTES = 1 << 20
/** A state is synced after so many pieces. Otherwise commits, which use the same disk, could have to wait for a gigabyte. */
const SYNC_PIECES = 8

export const snapshotName = (file: number): string => `${String(file).padStart(12, '0')}.snapshot`

/** The stored states of a directory's logs, each in a file of its own. */
export class SnapshotFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #files = new WeakMap<StoredState, number>()
  #last: number

  /** @param last - The highest file number that was ever used. */
  constructor(disk: Disk, directory: string, last: number) {
    this.#disk = disk
    this.#directory = directory
    this.#last = last
  }

  /** Stores a state. Resolves when it is on disk. If that fails, the incomplete file is deleted if possible. */
  async store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    this.#last += 1
    const file = this.#last
    const path = this.#pathOf(file)
    let lengthBytes: number
    try {
      lengthBytes = await writeSnapshot(this.#disk, `${path}.new`, file, pieces)
    } catch (error) {
      await this.#disk.run([['remove', `${path}.new`]])
      throw error
    }
    await this.#disk.run([
      ['rename', `${path}.new`, path],
      ['syncDirectory', this.#directory],
    ])
    return this.#stateOf(file, lengthBytes)
  }

  /** Finds a stored state, and reads it once to check it. Undefined if it is missing or damaged. */
  async find(file: number): Promise<StoredState | undefined> {
    let lengthBytes = 0
    try {
      for await (const piece of readSnapshot(this.#pathOf(file), file, Buffer.alloc(PIECE_BYTES))) lengthBytes += piece.length
    } catch (error) {
      if (['ENOENT', 'ERR_ACP_DAMAGED'].includes(codeOf(error))) return undefined
      throw error
    }
    return this.#stateOf(file, lengthBytes)
  }

  /** The file number of a state. @throws TypeError for a state of another directory. */
  fileOf(state: StoredState): number {
    const file = this.#files.get(state)
    if (file === undefined) throw new TypeError('this state was not stored here')
    return file
  }

  #stateOf(file: number, lengthBytes: number): StoredState {
    const state = {
      lengthBytes,
      read: (options?: { readonly lends?: boolean }) =>
        readSnapshot(this.#pathOf(file), file, options?.lends ? Buffer.alloc(Math.min(lengthBytes, PIECE_BYTES)) : undefined),
      requireFile: async () => {
        const { mtimeMs, size } = await stat(this.#pathOf(file))
        if (size !== HEADER_BYTES + lengthBytes) throw walError('ERR_ACP_DAMAGED', `${this.#pathOf(file)} is not as it was written`)
        return mtimeMs
      },
      discard: async () => void (await this.#disk.run([['remove', this.#pathOf(file)]])),
    }
    this.#files.set(state, file)
    return state
  }

  #pathOf(file: number): string {
    return join(this.#directory, snapshotName(file))
  }
}

/**
 * Pieces in shared memory need no copy. But a thread keeps each such buffer that it has seen for a long time, so a disk has only one, and
 * states that are written at the same time go in copies.
 */
const sharedPieces = new WeakMap<Disk, { readonly bytes: Uint8Array; isFree: boolean }>()

/** Writes a state into a file. It takes effect once the caller has renamed the file. @returns the state's length. */
export async function writeSnapshot(disk: Disk, path: string, file: number, pieces: AsyncIterable<Uint8Array>): Promise<number> {
  const target = await disk.run([['create', path]])
  const own = sharedPieces.get(disk) ?? { bytes: new Uint8Array(new SharedArrayBuffer(PIECE_BYTES)), isFree: true }
  sharedPieces.set(disk, own)
  const isShared = own.isFree
  own.isFree = false
  try {
    let lengthBytes = 0
    let check = 0
    let count = 0
    for await (const filled of inPieces(pieces, isShared ? own.bytes : new Uint8Array(PIECE_BYTES))) {
      const piece = isShared ? filled : filled.slice()
      const at = HEADER_BYTES + lengthBytes
      lengthBytes += piece.length
      check = crc32(piece, check)
      count += 1
      await disk.run([['write', target, piece, at], ...(count % SYNC_PIECES === 0 ? [['sync', target] as const] : [])])
    }
    const header = Buffer.alloc(HEADER_BYTES)
    header.write(MAGIC, 'latin1')
    header.writeUIntLE(lengthBytes, 12, 6)
    // The number tells if another file has taken this one's place.
    header.writeUIntLE(file, 18, 6)
    header.writeUInt32LE(crc32(header.subarray(12), check), 8)
    await disk.run([
      ['write', target, header, 0],
      ['sync', target],
    ])
    return lengthBytes
  } finally {
    if (isShared) own.isFree = true
    await disk.run([['close', target]])
  }
}

/**
 * Reads a state.
 *
 * @param reused - Memory for all pieces, each of which is then valid until the next one.
 * @throws `ERR_ACP_DAMAGED` if it is damaged, which may show only at its end; errors of the file system.
 */
export async function* readSnapshot(path: string, number: number, reused?: Buffer): AsyncGenerator<Uint8Array, void, undefined> {
  const damaged = (): Error => walError('ERR_ACP_DAMAGED', `${path} is not as it was written`)
  await using file = await open(path)
  const header = await readFully(file, Buffer.alloc(HEADER_BYTES), 0)
  if (header.length < HEADER_BYTES || header.toString('latin1', 0, 8) !== MAGIC) throw damaged()
  const lengthBytes = header.readUIntLE(12, 6)
  if (header.readUIntLE(18, 6) !== number || (await file.stat()).size !== HEADER_BYTES + lengthBytes) throw damaged()
  let check = 0
  for (let at = 0; at < lengthBytes; at += PIECE_BYTES) {
    const pieceBytes = Math.min(PIECE_BYTES, lengthBytes - at)
    const piece = await readFully(file, reused?.subarray(0, pieceBytes) ?? Buffer.alloc(pieceBytes), HEADER_BYTES + at)
    check = crc32(piece, check)
    yield piece
  }
  if (header.readUInt32LE(8) !== crc32(header.subarray(12, HEADER_BYTES), check)) throw damaged()
}

/** Fills `bytes`. The result is shorter if the file ends before. */
async function readFully(file: FileHandle, bytes: Buffer, atBytes: number): Promise<Buffer> {
  return bytes.subarray(0, await readInto(file, atBytes, bytes))
}
