import { type FileHandle, link, open, readdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { isSystemError, makeDirectory, messageOf, replaceFile, SerialQueue, syncDirectory, writeAgain, writeAll } from '@dwcp/base'
import type { Clock, Logger } from '@dwcp/interface'
import { stateError } from '../errors.js'
import { encodeFrames, encodeHeader, HEADER_BYTES, readRecords } from './record-file.js'

/** The records in memory that the file is a copy of. */
export interface RecordSource {
  /** The size of a snapshot. */
  readonly storedBytes: number
  snapshot(): readonly Uint8Array[]
  restore(record: Uint8Array): void
}

export interface RecordLogOptions {
  /** The fleet that logged errors name. */
  readonly fleet?: string
  readonly clock: Clock
  readonly logger: Logger
  /** A snapshot replaces the file when that is larger than two snapshots by this much. @defaultValue 1 MiB */
  readonly slackBytes?: number
}

/** Records that nobody waits for are written after this time, and a write that failed is repeated. */
const WRITE_DELAY_MS = 1000

/** Keeps records in one file: a snapshot, and the records that came after it. The file is created with the first record. */
export class RecordLog {
  readonly #directory: string
  readonly #path: string
  readonly #source: RecordSource
  readonly #options: RecordLogOptions
  readonly #writes = new SerialQueue()
  #nextWrite: Promise<void> | undefined
  #file: FileHandle | undefined
  /** Where the next frame goes. It is undefined if nothing can be appended, so that the next write must be a snapshot. */
  #endOffset: number | undefined
  /** The frames behind the synced part that were found at the start. After a failed sync, no later one would store them. */
  #unproven: { readonly offset: number; readonly lengthBytes: number } | undefined
  /** After a snapshot has failed, the next one waits until the file has this size. */
  #snapshotRetryBytes = 0
  #unwritten: Uint8Array[] = []
  #isDirty = false
  #isClosed = false
  #timer: Disposable | undefined
  #failure: string | undefined
  #damage: string | undefined

  constructor(directory: string, source: RecordSource, options: RecordLogOptions) {
    this.#directory = resolve(directory)
    this.#path = join(this.#directory, 'records')
    this.#source = source
    this.#options = options
  }

  /** Why records cannot be written now, or what was found damaged at the start. */
  get problem(): string | undefined {
    return this.#failure ?? this.#damage
  }

  /** Restores the stored records. @throws `ERR_ASS_STORAGE` */
  async load(): Promise<void> {
    try {
      // A process that was killed during a snapshot has left its temporary file.
      for (const name of await readdir(this.#directory)) if (name.endsWith('.part')) await rm(join(this.#directory, name))
      await using file = await open(this.#path, 'r')
      const { endOffset, syncedBytes } = await readRecords(file, (record) => this.#source.restore(record))
      // Frames behind the synced part may be only in the kernel's cache.
      this.#isDirty = endOffset !== syncedBytes
      if (syncedBytes === undefined || endOffset < syncedBytes) return await this.#keepDamaged(syncedBytes === undefined ? 0 : endOffset)
      this.#endOffset = endOffset
      this.#unproven = { offset: syncedBytes, lengthBytes: endOffset - syncedBytes }
    } catch (cause) {
      if (!isSystemError(cause, 'ENOENT'))
        throw stateError('ERR_ASS_STORAGE', `${this.#path} cannot be read: ${messageOf(cause)}`, { cause })
    }
  }

  append(record: Uint8Array): void {
    this.#unwritten.push(record)
    this.#writeLater()
  }

  /**
   * Resolves when all records are on stable storage. Calls that wait together share one sync.
   *
   * @throws `ERR_ASS_DISK_FULL`, `ERR_ASS_STORAGE`. The records are kept and written later.
   */
  persist(): Promise<void> {
    if (this.#isClosed) return Promise.reject(stateError('ERR_ASS_CLOSED', 'the state is closed'))
    this.#nextWrite ??= this.#writes.run(() => {
      this.#nextWrite = undefined
      return this.#isDirty ? this.#write() : undefined
    })
    return this.#nextWrite
  }

  /** Writes what is left. If that fails, the error is logged. */
  async close(): Promise<void> {
    const written = this.persist()
    this.#isClosed = true
    await written.catch(() => undefined)
    this.#timer?.[Symbol.dispose]()
    await this.#closeFile()
  }

  async #keepDamaged(offset: number): Promise<void> {
    const copy = `${this.#path}.damaged`
    await rm(copy, { force: true })
    const kept = await link(this.#path, copy).then(
      () => `is kept as ${copy}`,
      (error: unknown) => `cannot be kept (${messageOf(error)})`,
    )
    this.#damage = `${this.#path} is damaged at byte ${offset}, and ${kept}; what is missing comes back only if other nodes have it`
    this.#options.logger.error({ fleet: this.#options.fleet, path: this.#path, offset }, this.#damage)
  }

  #writeLater(): void {
    this.#isDirty = true
    this.#timer ??= this.#options.clock.after(WRITE_DELAY_MS, () => {
      this.#timer = undefined
      // #write has logged the error, and tries again.
      this.persist().catch(() => undefined)
    })
  }

  async #write(): Promise<void> {
    const { fleet, logger, slackBytes = 1024 ** 2 } = this.#options
    const records = this.#unwritten.splice(0)
    const addedBytes = records.reduce((sum, { length }) => sum + length, 0)
    const limitBytes = 2 * this.#source.storedBytes + slackBytes
    // This bounds the records that wait in memory while the disk is full.
    if (addedBytes > limitBytes) this.#endOffset = undefined
    const offset = this.#endOffset
    this.#isDirty = false
    try {
      if (offset === undefined) await this.#writeSnapshot()
      else if (offset + addedBytes <= Math.max(limitBytes, this.#snapshotRetryBytes)) await this.#appendAt(offset, records)
      else
        await this.#writeSnapshot().catch((error: unknown) => {
          if (this.#endOffset === undefined) throw error
          // A disk without room for a snapshot may still have room for these records.
          this.#snapshotRetryBytes = offset + addedBytes + slackBytes
          return this.#appendAt(offset, records)
        })
      this.#failure = undefined
    } catch (cause) {
      if (this.#endOffset !== undefined) this.#unwritten = [...records, ...this.#unwritten]
      this.#writeLater()
      await this.#closeFile()
      const isFull = isSystemError(cause, 'ENOSPC', 'EDQUOT')
      const reason = isFull ? 'the disk is full' : messageOf(cause)
      const message = `${this.#path} cannot be written: ${reason}; changes stay in this node's memory until that is fixed`
      if (this.#failure === undefined) logger.error({ fleet, path: this.#path }, message)
      this.#failure = message
      throw stateError(isFull ? 'ERR_ASS_DISK_FULL' : 'ERR_ASS_STORAGE', message, { cause, retryable: true })
    }
  }

  async #appendAt(offset: number, records: readonly Uint8Array[]): Promise<void> {
    if (this.#file === undefined) {
      this.#file = await open(this.#path, 'r+')
      // A crash or a failed write may have left part of a frame, or a new name that is not yet durable.
      await this.#file.truncate(offset)
      await syncDirectory(this.#directory)
    }
    if (this.#unproven) await writeAgain(this.#file, this.#unproven.offset, this.#unproven.lengthBytes)
    const endOffset = await writeFrames(this.#file, offset, records)
    await this.#file.datasync()
    this.#unproven = undefined
    this.#endOffset = endOffset
    // The header needs no sync of its own: an older one only claims less.
    await writeAll(this.#file, encodeHeader(endOffset), 0)
  }

  async #writeSnapshot(): Promise<void> {
    const records = this.#source.snapshot()
    await this.#closeFile()
    // An earlier process may have made the directory, and ended before its sync.
    if (this.#endOffset === undefined) await makeDirectory(this.#directory)
    let endOffset = 0
    const write = async (file: FileHandle): Promise<void> => {
      endOffset = await writeFrames(file, HEADER_BYTES, records)
      await writeAll(file, encodeHeader(endOffset), 0)
      // After an error from here on, it is not known which of the two files has the name.
      this.#endOffset = undefined
    }
    await replaceFile(this.#path, write, { mode: 0o600 })
    this.#endOffset = endOffset
    this.#unproven = undefined
    this.#snapshotRetryBytes = 0
  }

  async #closeFile(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }
}

async function writeFrames(file: FileHandle, offset: number, records: readonly Uint8Array[]): Promise<number> {
  let endOffset = offset
  for (const frame of encodeFrames(records)) {
    await writeAll(file, frame, endOffset)
    endOffset += frame.length
  }
  return endOffset
}
