import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { type Disk, type Disks, isFull } from './disk.js'
import { putRecord, type RecordContent, recordBytes } from './record.js'
import { putSegmentHeader, SEGMENT_HEADER_BYTES } from './segment.js'
import { type FormerSegment, segmentName } from './segment-files.js'

/** A new segment is filled with zeros in pieces of this size, so that a commit never waits for more. */
const PIECE_BYTES = 1 << 20
export const LEAST_SEGMENT_BYTES = 4096

export interface LogRecord {
  readonly log: number
  readonly sequence: number
  readonly content: RecordContent
}

/** Writes the current segment. Once it is half full, the next one is prepared, so that no write waits for its allocation. */
export class SegmentWriter {
  /** How much of the current segment is synced. It is 0 while that is not known. */
  syncedBytes = 0
  readonly #disk: Disk
  readonly #aside: Disk
  readonly #directory: string
  readonly #segmentBytes: number
  #number: number
  #endBytes: number
  #check: number
  #seed = 0
  #file: number | undefined
  /** 0 while there is no segment that may be written. */
  #lengthBytes = 0
  /** The length of the next segment, once it is prepared. */
  #next: Promise<number> | undefined

  constructor({ aside, thread }: Disks, directory: string, segmentBytes: number, former: FormerSegment) {
    this.#disk = thread
    this.#aside = aside
    this.#directory = directory
    this.#segmentBytes = segmentBytes
    this.#number = former.number
    this.#endBytes = former.endBytes
    this.#check = former.check
  }

  get number(): number {
    return this.#number
  }

  /** Forgets the segment that was prepared, since its file may be gone. */
  async unprepare(): Promise<void> {
    await this.#next?.catch(() => undefined)
    this.#next = undefined
  }

  hasRoom(bytes: number): boolean {
    return this.#file !== undefined && this.#endBytes + bytes <= this.#lengthBytes
  }

  /**
   * Makes sure that the next segment has room for so many bytes. An error here does not affect anything that was written.
   *
   * @param freesSpace - Whether files can be deleted after the write. Only then, or if the log has no segment, may a short one take the
   * last space of a disk.
   */
  async prepare(bytes: number, freesSpace: boolean): Promise<void> {
    const neededBytes = SEGMENT_HEADER_BYTES + bytes
    const leastBytes = Math.max(neededBytes, freesSpace || this.#lengthBytes === 0 ? LEAST_SEGMENT_BYTES : this.#segmentBytes)
    const create = (lengthBytes: number = Math.max(leastBytes, this.#segmentBytes)): Promise<number> =>
      this.#create(lengthBytes).catch((error: unknown) => {
        if (!isFull(error) || lengthBytes === leastBytes) throw error
        return create(Math.max(leastBytes, Math.ceil(lengthBytes / 4)))
      })
    try {
      // An earlier attempt may have failed on a full disk that has space again now.
      const lengthBytes = (await this.#next?.catch(() => undefined)) ?? (await create())
      this.#next = Promise.resolve(lengthBytes >= neededBytes ? lengthBytes : await create())
    } catch (error) {
      this.#next = undefined
      throw error
    }
  }

  /** Moves to the next segment, which begins with the heads of all logs. If the disk is full, this can be prepared and tried again. */
  async advance(heads: readonly LogRecord[], mayLackLogs: boolean): Promise<void> {
    const lengthBytes = await this.#next
    if (lengthBytes === undefined) throw new Error('no segment was prepared')
    const formerFile = this.#file
    const formerEndBytes = this.#endBytes
    const formerCheck = this.#check
    const partial = this.#pathOfNext
    this.#number += 1
    this.syncedBytes = 0
    this.#seed = randomBytes(4).readUInt32LE()
    this.#endBytes = 0
    const start = this.#encode(heads, SEGMENT_HEADER_BYTES)
    const { length: startBytes } = start
    putSegmentHeader(start, { number: this.#number, seed: this.#seed, startBytes, mayLackLogs, formerEndBytes, formerCheck })
    // The next segment may have its name even if this fails. It says where this one ends, so nothing more may be added here.
    this.#lengthBytes = 0
    this.#next = undefined
    let file: number | undefined
    try {
      file = await this.#disk.run([['open', partial]])
      await this.#disk.run([
        ['write', file, start, 0],
        ['sync', file],
        ['rename', partial, join(this.#directory, segmentName(this.#number))],
        ['syncDirectory', this.#directory],
      ])
    } catch (error) {
      this.#number -= 1
      this.#endBytes = formerEndBytes
      this.#check = formerCheck
      if (file !== undefined && isFull(error)) await this.#disk.run([['close', file]])
      throw error
    }
    this.#file = file
    this.syncedBytes = start.length
    this.#lengthBytes = lengthBytes
    if (formerFile === undefined) return
    await this.#disk.run([['truncate', formerFile, formerEndBytes]]).catch((error: unknown) => {
      if (!isFull(error)) throw error
    })
    await this.#disk.run([['close', formerFile]])
  }

  /**
   * Writes records. Resolves when they are on disk. A file system that copies on write needs space even to replace the zeros. If it has
   * none, call {@link SegmentWriter.cutOff}.
   */
  async append(records: readonly LogRecord[]): Promise<void> {
    if (this.#file === undefined) throw new Error('there is no segment to write to')
    const atBytes = this.#endBytes
    const check = this.#check
    try {
      await this.#disk.run([
        ['write', this.#file, this.#encode(records, 0), atBytes],
        ['sync', this.#file],
      ])
    } catch (error) {
      this.#endBytes = atBytes
      this.#check = check
      this.#lengthBytes = 0
      throw error
    }
    this.syncedBytes = this.#endBytes
    if (this.#next || this.#endBytes < this.#lengthBytes / 2) return
    this.#next = this.#create(this.#segmentBytes)
    // `prepare` handles the error when the segment is needed.
    this.#next.catch(() => undefined)
  }

  /** Removes what a failed append has left. The log goes on in a new segment, so it never relies on pages whose sync has failed. */
  async cutOff(): Promise<void> {
    if (this.#file === undefined) return
    await this.#disk.run([
      ['truncate', this.#file, this.#endBytes],
      ['sync', this.#file],
    ])
  }

  /** Deletes the prepared segment. The {@link Disk} closes the open files. */
  async close(): Promise<void> {
    await this.#next?.catch(() => undefined)
    await this.#disk.run([['remove', this.#pathOfNext]])
  }

  get #pathOfNext(): string {
    return join(this.#directory, `${segmentName(this.#number + 1)}.new`)
  }

  /** Encodes one batch, with `beforeBytes` free bytes before the first record. */
  #encode(records: readonly LogRecord[], beforeBytes: number): Buffer<ArrayBuffer> {
    const bytes = records.reduce((sum, { content }) => sum + recordBytes(content), beforeBytes)
    // The memory is transferred to a thread, so it must not come from Buffer's pool.
    const batch = Buffer.from(new ArrayBuffer(bytes))
    const seed = this.#seed
    const startBytes = this.#endBytes
    let at = beforeBytes
    let lastAt = 0
    for (const { content, log, sequence } of records) {
      lastAt = at
      at = putRecord(batch, at, content, { log, sequence, seed, startBytes, batchBytes: startBytes + beforeBytes })
    }
    this.#check = records.length > 0 ? batch.readUInt32LE(lastAt) : 0
    this.#endBytes += bytes
    return batch
  }

  async #create(lengthBytes: number): Promise<number> {
    const path = this.#pathOfNext
    const file = await this.#aside.run([['create', path]])
    try {
      for (let at = 0; at < lengthBytes; at += PIECE_BYTES) {
        await this.#aside.run([['write', file, new Uint8Array(Math.min(PIECE_BYTES, lengthBytes - at)), at]])
      }
      await this.#aside.run([
        ['sync', file],
        ['close', file],
      ])
      return lengthBytes
    } catch (error) {
      // The incomplete file would take space that others need.
      await this.#aside.run([
        ['close', file],
        ['remove', path],
      ])
      throw error
    }
  }
}
