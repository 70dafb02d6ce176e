import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { finished, type Writable } from 'node:stream'
import { asError, disposeOnError, readInto, renameOver, syncDirectory, writeAll } from '@dwcp/base'

/** Stores bytes at given offsets. `write` must resolve only when the bytes are stored, and must not use their buffer afterwards. @public */
export interface RangeSink {
  write(offset: number, bytes: Uint8Array): Promise<void> | void
}

/**
 * Where an object is saved: a path; an open file, which is written from offset 0 and neither truncated nor closed; a Node stream, which is
 * ended when the object is complete and destroyed if it fails; or a {@link RangeSink}, which gets ranges in any order. @public
 */
export type Sink = string | FileHandle | Writable | RangeSink

/** A sink that is being written to. It ends with either `commit` or `abandon`. */
export interface OpenSink {
  /** Whether blocks may be written in any order. */
  readonly takesBlocks: boolean
  write(offset: number, bytes: Uint8Array): Promise<void> | void
  /** Finishes the sink, after all bytes were written and verified. */
  commit(): Promise<void>
  abandon(reason: unknown): Promise<void>
}

export async function openSink(sink: Sink, mode: number): Promise<OpenSink> {
  if (typeof sink === 'string') return PartialFile.open(partialPath(sink), sink, mode)
  if ('datasync' in sink) return new OpenFile(sink)
  if ('writableEnded' in sink) return streamSink(sink)
  return {
    takesBlocks: true,
    write: (offset, bytes) => sink.write(offset, bytes),
    commit: async () => undefined,
    abandon: async () => undefined,
  }
}

function streamSink(stream: Writable): OpenSink {
  // The callbacks get the same error. Without a listener the event would end the process.
  stream.on('error', () => undefined)
  return {
    takesBlocks: false,
    write: (_offset, bytes) =>
      new Promise((resolve, reject) => {
        stream.write(bytes, (error) => (error ? reject(error) : resolve()))
      }),
    commit: () =>
      new Promise((resolve, reject) => {
        finished(stream, { readable: false }, (error) => (error ? reject(error) : resolve()))
        stream.end()
      }),
    abandon: async (reason) => {
      stream.destroy(asError(reason))
    },
  }
}

/** A file that the application has opened and will close. Objects are written straight into it. */
export class OpenFile implements OpenSink {
  readonly takesBlocks = true
  protected readonly file: FileHandle

  constructor(file: FileHandle) {
    this.file = file
  }

  /** Wraps a file that must also be readable, to continue a transfer. @throws `EBADF` if it is not, before anything is written. */
  static async readable(file: FileHandle): Promise<OpenFile> {
    await file.read(Buffer.alloc(1), 0, 1, 0)
    return new OpenFile(file)
  }

  write(offset: number, bytes: Uint8Array): Promise<void> {
    return writeAll(this.file, bytes, offset)
  }

  /** Fills `bytes` from the file. @returns how many bytes could be read. */
  read(offset: number, bytes: Uint8Array): Promise<number> {
    return readInto(this.file, offset, bytes)
  }

  /** Puts the file's data on disk. @param lastCall - Called after that, and before the file gets its name if it has none yet. */
  async commit(lastCall: () => Promise<void> = async () => undefined): Promise<void> {
    await this.file.datasync()
    await lastCall()
  }

  async close(): Promise<void> {
    // The application closes its file itself.
  }

  async abandon(): Promise<void> {
    // What was written stays, because the file belongs to the application.
  }
}

const NAME_BYTES_MAX = 255

/** Returns a temporary path in the same directory, where a rename is atomic. It contains the file's name unless that is too long. */
export function partialPath(path: string): string {
  const ending = `.${randomBytes(8).toString('hex')}.part`
  return Buffer.byteLength(basename(path)) + ending.length > NAME_BYTES_MAX ? join(dirname(path), ending) : `${path}${ending}`
}

/** A file that gets its name only when it is complete and on disk. Until then no other user can read it. */
export class PartialFile extends OpenFile {
  readonly #draft: string
  readonly #path: string
  readonly #mode: number
  /**
   * The end of a file that was empty when it was opened; otherwise undefined. Zeros need not be written to such a file: holes read as
   * zeros.
   */
  #writtenEnd: number | undefined

  /** Opens the file, and keeps what it already contains. */
  static async open(draft: string, path: string, mode: number): Promise<PartialFile> {
    const file = await open(draft, constants.O_RDWR | constants.O_CREAT, 0o600)
    return disposeOnError(file, async () => new PartialFile(file, draft, path, mode, (await file.stat()).size === 0))
  }

  private constructor(file: FileHandle, draft: string, path: string, mode: number, isFresh: boolean) {
    super(file)
    this.#draft = draft
    this.#path = path
    this.#mode = mode
    this.#writtenEnd = isFresh ? 0 : undefined
  }

  override async write(offset: number, bytes: Uint8Array): Promise<void> {
    if (this.#writtenEnd === undefined) return super.write(offset, bytes)
    const end = Math.max(this.#writtenEnd, offset + bytes.byteLength)
    if (!isZero(bytes)) await super.write(offset, bytes)
    else if (end > this.#writtenEnd) await this.file.truncate(end)
    this.#writtenEnd = end
  }

  override async commit(lastCall: () => Promise<void> = async () => undefined): Promise<void> {
    await this.file.chmod(this.#mode)
    await this.file.sync()
    await lastCall()
    await this.file.close()
    await renameOver(this.#draft, this.#path)
    await syncDirectory(dirname(this.#path))
  }

  override async close(): Promise<void> {
    // Closing twice does no harm: commit() may have closed the file.
    await this.file.close()
  }

  override async abandon(): Promise<void> {
    await this.close()
    await rm(this.#draft, { force: true })
  }
}

const ZEROS = Buffer.alloc(65_536)

function isZero(bytes: Uint8Array): boolean {
  for (let offset = 0; offset < bytes.byteLength; offset += ZEROS.byteLength) {
    const part = bytes.subarray(offset, offset + ZEROS.byteLength)
    if (ZEROS.compare(part, 0, part.byteLength, 0, part.byteLength) !== 0) return false
  }
  return true
}
