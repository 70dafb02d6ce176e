import { createHash, type Hash, randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { access, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { KeyedSerialQueue, makeDirectory, renameOver } from '@dwcp/base'
import { type Clock, DwcpError, type WorkloadImage } from '@dwcp/interface'
import { withDigest } from './image.js'
import { appendPiece, writePieces } from './image-file.js'

/** A part of a file that is named by its SHA-256. */
export interface Piece {
  readonly digest: string
  readonly lengthBytes: number
  readonly offset: number
  readonly bytes: Uint8Array
}

interface Upload {
  readonly lengthBytes: number
  receivedBytes: number
  /** The digest of what has arrived, so that the last piece of a large file takes no longer than any other. */
  readonly hash: Hash
  /** How many starts are reading it. */
  readers: number
  expiry?: Disposable
}

/** A file is kept this long after its last use, so that an upload can go on and a start can be repeated. */
const KEEP_MS = 600_000

/** The images that callers or nodes have lately sent to this node. A file counts only when all of it has the digest that names it. */
export class HeldImages implements AsyncDisposable {
  readonly #directory: string
  readonly #clock: Clock
  readonly #maxImages: number
  readonly #uploads = new Map<string, Upload>()
  readonly #turns = new KeyedSerialQueue<string>()
  /** Settles when the files of an earlier process are removed. */
  readonly #cleared: Promise<void>

  constructor(directory: string, clock: Clock, maxImages: number) {
    this.#directory = directory
    this.#clock = clock
    this.#maxImages = maxImages
    this.#cleared = this.#remove('')
  }

  /** Takes a piece if it is the next one. @returns how many bytes the node has, which is where the next piece begins */
  take({ bytes, digest, lengthBytes, offset }: Piece): Promise<number> {
    return this.#turns.run(digest, async () => {
      if (offset + bytes.length > lengthBytes) throw new RangeError(`this piece ends after the ${lengthBytes} bytes of the image`)
      const upload = this.#uploads.get(digest) ?? (await this.#begin(lengthBytes))
      this.#keep(digest, upload)
      if (upload.lengthBytes !== lengthBytes) throw new RangeError(`the upload of this digest has ${upload.lengthBytes} bytes in all`)
      if (offset !== upload.receivedBytes || bytes.length === 0) return upload.receivedBytes
      try {
        await using file = await open(join(this.#directory, digest), offset === 0 ? 'w' : 'r+', 0o600)
        await appendPiece(file, bytes, offset, this.#directory)
        upload.hash.update(bytes)
        const found = offset + bytes.length < lengthBytes ? digest : upload.hash.digest('hex')
        if (found !== digest) throw new DwcpError('ERR_CORE_NO_IMAGE', `what has arrived has the SHA-256 ${found}, not ${digest}`)
      } catch (error) {
        await this.#drop(digest)
        throw error
      }
      upload.receivedBytes += bytes.length
      return upload.receivedBytes
    })
  }

  /** Takes a whole image, and names it after what has arrived. */
  async receive(pieces: AsyncIterable<Uint8Array>, closing: AbortSignal): Promise<void> {
    await this.#prepare()
    const name = `${randomUUID()}.part`
    const hash = createHash('sha256')
    try {
      await using file = await open(join(this.#directory, name), 'wx', 0o600)
      const lengthBytes = await writePieces(file, pieces, this.#directory, hash)
      const digest = hash.digest('hex')
      await this.#turns.run(digest, async () => {
        const upload = this.#uploads.get(digest) ?? (await this.#begin(lengthBytes))
        await renameOver(join(this.#directory, name), join(this.#directory, digest))
        closing.throwIfAborted()
        upload.receivedBytes = lengthBytes
        this.#keep(digest, upload)
      })
    } finally {
      await this.#remove(name)
    }
  }

  /** How many bytes of an upload have arrived. */
  receivedBytesOf(digest: string): number {
    return this.#uploads.get(digest)?.receivedBytes ?? 0
  }

  /** Whether all of an upload has arrived. */
  has(digest: string): boolean {
    const upload = this.#uploads.get(digest)
    return upload !== undefined && upload.receivedBytes === upload.lengthBytes
  }

  /** Calls `use` with a whole upload, which is kept meanwhile. @throws `ERR_CORE_NO_IMAGE` */
  async read<Result>(digest: string, use: (image: WorkloadImage) => Promise<Result>): Promise<Result> {
    const upload = this.#uploads.get(digest)
    const missing = new DwcpError('ERR_CORE_NO_IMAGE', `this node does not have all of the image ${digest}: send it with image.upload`)
    if (upload === undefined || !this.has(digest)) throw missing
    upload.readers++
    try {
      // Somebody may have deleted the file, and then it must be sent again.
      await access(join(this.#directory, digest)).catch(() => this.#drop(digest).then(() => Promise.reject(missing)))
      return await use(this.#imageOf(digest, upload))
    } finally {
      upload.readers--
    }
  }

  /** Deletes an image unless it is being read. */
  release(digest: string): Promise<void> {
    return this.#turns.run(digest, async () => (this.#uploads.get(digest)?.readers === 0 ? this.#drop(digest) : undefined))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { expiry } of this.#uploads.values()) expiry?.[Symbol.dispose]()
    await this.#remove('')
  }

  async #prepare(): Promise<void> {
    await this.#cleared
    await makeDirectory(this.#directory, 0o700)
  }

  async #begin(lengthBytes: number): Promise<Upload> {
    await this.#prepare()
    const [oldest] = this.#uploads.size < this.#maxImages ? [] : ([...this.#uploads].find(([, { readers }]) => readers === 0) ?? [])
    if (oldest !== undefined) await this.release(oldest)
    return { lengthBytes, receivedBytes: 0, hash: createHash('sha256'), readers: 0 }
  }

  /** Makes an upload the newest. */
  #keep(digest: string, upload: Upload): void {
    upload.expiry?.[Symbol.dispose]()
    const expire = async (): Promise<void> => (upload.readers > 0 ? this.#keep(digest, upload) : this.#drop(digest))
    upload.expiry = this.#clock.after(KEEP_MS, () => void this.#turns.run(digest, expire))
    this.#uploads.delete(digest)
    this.#uploads.set(digest, upload)
  }

  #drop(digest: string): Promise<void> {
    this.#uploads.get(digest)?.expiry?.[Symbol.dispose]()
    this.#uploads.delete(digest)
    return this.#remove(digest)
  }

  #imageOf(digest: string, { lengthBytes }: Upload): WorkloadImage {
    const path = join(this.#directory, digest)
    return withDigest({ lengthBytes, path, stream: () => createReadStream(path, { highWaterMark: 1 << 20 }) }, digest)
  }

  /** What cannot be removed now is removed at the next start. */
  #remove(name: string): Promise<void> {
    return rm(join(this.#directory, name), { recursive: true, force: true }).catch(() => undefined)
  }
}
