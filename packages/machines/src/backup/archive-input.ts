import { type FileHandle, open } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { DwcpError, type FileHash, type PageSource, type StoredBytes } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { createFileHash, type FileExtent, fileSource, hasFileHashes } from '@dwcp/native-rdma/internal/pipe'

type HashStream = ReturnType<Awaited<ReturnType<typeof loadHash>>['stream']>

/** Records of zeros are short and come in thousands, so a file is read by at least so much. */
const AHEAD_BYTES = 4096

/** The bytes of an archive, from its beginning on. */
export interface ArchiveInput {
  hasMore(): Promise<boolean>
  /** The bytes are valid until the next call. */
  read(length: number): Promise<Buffer>
  /** The XXH3-128 of all that was read or passed over. Call it once. */
  digest(): Promise<Uint8Array>
  close(): Promise<void>
}

/** Reads the file of the bytes if they have one and the addon can hash it, and otherwise their stream. */
export async function openInput(bytes: StoredBytes): Promise<ArchiveInput> {
  if (bytes.filePath === undefined || !hasFileHashes()) return new StreamInput(bytes, (await loadHash()).stream())
  const file = await open(bytes.filePath, 'r')
  try {
    return new FileInput(file, (await file.stat()).size)
  } catch (error) {
    await file.close()
    throw error
  }
}

/** A file whose bytes need not pass through JavaScript. */
export class FileInput implements ArchiveInput {
  readonly #file: FileHandle
  readonly #sizeBytes: number
  readonly #hash: FileHash
  #atBytes = 0
  /** What was read last, and where it ends in the file. */
  #ahead: { readonly bytes: Buffer; readonly endBytes: number } = { bytes: Buffer.alloc(0), endBytes: 0 }

  constructor(file: FileHandle, sizeBytes: number) {
    this.#file = file
    this.#sizeBytes = sizeBytes
    this.#hash = createFileHash(file.fd, { algorithm: 'xxh3', refusal: invalid })
  }

  async hasMore(): Promise<boolean> {
    return this.#atBytes < this.#sizeBytes
  }

  async read(length: number): Promise<Buffer> {
    const atBytes = this.skip(length)
    if (this.#atBytes > this.#ahead.endBytes) {
      const bytes = Buffer.allocUnsafe(Math.min(Math.max(length, AHEAD_BYTES), this.#sizeBytes - atBytes))
      if ((await readInto(this.#file, atBytes, bytes)) < bytes.length) throw invalid('it is cut short')
      this.#ahead = { bytes, endBytes: atBytes + bytes.length }
    }
    const { bytes, endBytes } = this.#ahead
    return bytes.subarray(bytes.length - (endBytes - atBytes)).subarray(0, length)
  }

  /** Passes over bytes. @returns where they begin */
  skip(length: number): number {
    if (this.#atBytes + length > this.#sizeBytes) throw invalid('it is cut short')
    this.#atBytes += length
    return this.#atBytes - length
  }

  /** Reads pages that were passed over. */
  sourceOf(extents: readonly FileExtent[]): PageSource {
    return fileSource(this.#file.fd, extents, invalid)
  }

  /** Hashes what has been used so far, while that is still in the cache. */
  catchUp(): Promise<void> {
    return this.#hash.readTo(this.#atBytes)
  }

  async digest(): Promise<Uint8Array> {
    await this.catchUp()
    return this.#hash.digest()
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}

/** Cuts a stream into the lengths that are asked for, and hashes them. */
class StreamInput implements ArchiveInput {
  readonly #hash: HashStream
  readonly #source: AsyncIterator<Uint8Array>
  #rest: Buffer = Buffer.alloc(0)

  constructor(bytes: StoredBytes, hash: HashStream) {
    this.#source = bytes[Symbol.asyncIterator]()
    this.#hash = hash
  }

  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#source.next()
      if (done) return false
      this.#rest = Buffer.from(value.buffer, value.byteOffset, value.length)
    }
    return true
  }

  async read(length: number): Promise<Buffer> {
    const isWhole = (await this.hasMore()) && this.#rest.length >= length
    const bytes = isWhole ? this.#take(length) : Buffer.allocUnsafe(length)
    for (let filled = isWhole ? length : 0; filled < length; filled += this.#take(length - filled).copy(bytes, filled))
      if (!(await this.hasMore())) throw invalid('it is cut short')
    this.#hash.update(bytes)
    return bytes
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest()
  }

  async close(): Promise<void> {
    await this.#source.return?.()
  }

  #take(maxBytes: number): Buffer {
    const bytes = this.#rest.subarray(0, maxBytes)
    this.#rest = this.#rest.subarray(bytes.length)
    return bytes
  }
}

/** The error for an archive that cannot be used. */
export function invalid(why: string): DwcpError {
  return new DwcpError('ERR_MIGRATION_STATE_INVALID', `the archive of a machine is refused: ${why}`)
}
