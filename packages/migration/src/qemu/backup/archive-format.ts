// The archive of a machine, as a backup keeps it. docs/wire/backup.md describes the bytes.
import { DwcpError } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import type { DurableSettings } from '../../durable/durable-types.js'
import type { DiskRange } from '../stream/nbd-client.js'

type Bytes = AsyncIterable<Uint8Array>
type HashStream = ReturnType<Awaited<ReturnType<typeof loadHash>>['stream']>

/** A part of a file or a disk. One without bytes holds zeros. */
export interface Piece extends DiskRange {
  readonly bytes?: Uint8Array
}

/** Pieces of one disk, which is counted from 0. */
export interface Batch {
  readonly disk: number
  readonly pieces: readonly Piece[]
}

/** A file that a definition names. Its path is relative to the folder of definitions if it lies in there. */
export interface ArchivedFile {
  readonly path: string
  readonly sizeBytes: number
  readonly digest: string
}

/** A disk, by the name of its file. The archive has only what lies above its base. */
export interface ArchivedDisk {
  readonly name: string
  readonly sizeBytes: number
  readonly base?: { readonly path: string; readonly digest: string } | undefined
}

/** What an archive says before its content. */
export interface ArchiveHead {
  readonly machine: string
  readonly cpu: string
  readonly note?: string | undefined
  /** As in its definition. */
  readonly durable?: Partial<DurableSettings> | undefined
  readonly isFlat?: boolean | undefined
  readonly isOff: boolean
  /** The name under which QEMU records the writes that follow this archive. */
  readonly state?: string | undefined
  /** Set if the archive has only what was written since that state. */
  readonly since?: string | undefined
  readonly files: readonly ArchivedFile[]
  readonly disks: readonly ArchivedDisk[]
  readonly leftOut: readonly string[]
}

/** The length of the longest piece. */
export const PIECE_BYTES: number = 1 << 20
const MAGIC = 'DWCPmac1'
const MAX_HEAD_BYTES = 1 << 20
const RECORD = { end: 0, bytes: 1, zeros: 2 } as const
const RECORD_BYTES = 15
const DIGEST_BYTES = 16

const Size = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const Path = v.pipe(v.string(), v.regex(/^[^\0]+$/))
const Maybe = v.optional(v.string())
const Head = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    machine: v.string(),
    cpu: v.string(),
    note: Maybe,
    // A restore checks them.
    durable: v.optional(v.looseObject({})),
    isFlat: v.optional(v.boolean()),
    isOff: v.boolean(),
    state: Maybe,
    since: Maybe,
    files: v.array(v.object({ path: Path, sizeBytes: Size, digest: v.string() })),
    disks: v.array(
      v.object({
        name: v.pipe(v.string(), v.regex(/^[a-z][a-z0-9-]*\.qcow2$/)),
        sizeBytes: Size,
        base: v.optional(v.object({ path: Path, digest: v.string() })),
      }),
    ),
    leftOut: v.array(v.string()),
  }),
)

/**
 * Writes an archive: the files, and then the disks. A later piece of a disk overwrites an earlier one. Each buffer that it yields is new,
 * so the reader may keep it.
 */
export async function* writeArchive(
  head: ArchiveHead,
  piecesOfFile: (file: ArchivedFile) => AsyncIterable<readonly Piece[]>,
  batches: AsyncIterable<Batch>,
): Bytes {
  const hash = (await loadHash()).stream()
  const hashed = (parts: readonly Uint8Array[]): Buffer => {
    const bytes = Buffer.concat(parts)
    hash.update(bytes)
    return bytes
  }
  const text = Buffer.from(JSON.stringify(head))
  const length = Buffer.alloc(4)
  length.writeUInt32BE(text.length)
  yield hashed([Buffer.from(MAGIC), length, text])
  const records = (entry: number, pieces: readonly Piece[]): Buffer =>
    hashed(pieces.flatMap((piece) => [recordOf(entry, piece), ...(piece.bytes ? [piece.bytes] : [])]))
  for (const [entry, file] of head.files.entries())
    for await (const pieces of piecesOfFile(file)) if (pieces.length > 0) yield records(entry, pieces)
  for await (const { disk, pieces } of batches) if (pieces.length > 0) yield records(head.files.length + disk, pieces)
  yield hashed([Buffer.alloc(RECORD_BYTES)])
  yield Buffer.from(hash.digest())
}

function recordOf(entry: number, { bytes, lengthBytes, offsetBytes }: Piece): Buffer {
  const record = Buffer.alloc(RECORD_BYTES)
  record.writeUInt8(bytes ? RECORD.bytes : RECORD.zeros)
  record.writeUInt16BE(entry, 1)
  record.writeBigUInt64BE(BigInt(offsetBytes), 3)
  record.writeUInt32BE(lengthBytes, 11)
  return record
}

/** Reads an archive once, from its beginning to its end. All its methods throw `ERR_MIGRATION_STATE_INVALID`. */
export class ArchiveReader implements AsyncDisposable {
  readonly head: ArchiveHead
  readonly #input: ExactReader
  /** The record that was read too far. */
  #next: Buffer | undefined

  private constructor(head: ArchiveHead, input: ExactReader) {
    this.head = head
    this.#input = input
  }

  static async open(bytes: Bytes): Promise<ArchiveReader> {
    const input = new ExactReader(bytes, (await loadHash()).stream())
    try {
      const start = await input.read(MAGIC.length + 4)
      const length = start.readUInt32BE(MAGIC.length)
      if (start.toString('latin1', 0, MAGIC.length) !== MAGIC || length > MAX_HEAD_BYTES) throw invalid('it is none, or of a later version')
      const head = v.safeParse(Head, String(await input.read(length)))
      if (!head.success) throw invalid('its head is malformed')
      return new ArchiveReader(head.output, input)
    } catch (error) {
      await input.close()
      throw error
    }
  }

  /** Yields the pieces of a file of the head, and passes over those before it. A piece is valid until the next one. */
  async *piecesOf(file: ArchivedFile): AsyncGenerator<Piece, void, undefined> {
    const wanted = this.head.files.indexOf(file)
    for await (const { entry, piece } of this.#upTo(wanted)) if (entry === wanted) yield piece
  }

  /** Yields the pieces of all disks. */
  async *diskPieces(): AsyncGenerator<{ readonly disk: number; readonly piece: Piece }, void, undefined> {
    const first = this.head.files.length
    for await (const { entry, piece } of this.#upTo(Number.POSITIVE_INFINITY)) if (entry >= first) yield { disk: entry - first, piece }
  }

  async *#upTo(last: number): AsyncGenerator<{ readonly entry: number; readonly piece: Piece }, void, undefined> {
    const entries = [...this.head.files, ...this.head.disks]
    // It ends with the archive at the latest.
    for (;;) {
      const record = this.#next ?? Buffer.from(await this.#input.read(RECORD_BYTES))
      const [kind, entry] = [record.readUInt8(), record.readUInt16BE(1)]
      this.#next = kind === RECORD.end || entry > last ? record : undefined
      if (this.#next !== undefined) return
      const range = { offsetBytes: Number(record.readBigUInt64BE(3)), lengthBytes: record.readUInt32BE(11) }
      if (
        kind > RECORD.zeros ||
        range.lengthBytes > PIECE_BYTES ||
        range.offsetBytes + range.lengthBytes > (entries[entry]?.sizeBytes ?? -1)
      )
        throw invalid('a piece lies outside its file')
      const piece = kind === RECORD.bytes ? { ...range, bytes: await this.#input.read(range.lengthBytes) } : range
      yield { entry, piece }
    }
  }

  /** Reads the rest, and verifies all that was read. */
  async finish(): Promise<void> {
    for await (const _ of this.diskPieces()) continue
    const digest = Buffer.from(this.#input.hash.digest())
    if (!digest.equals(await this.#input.read(DIGEST_BYTES))) throw invalid('it does not have the digest that its end names')
    if (await this.#input.hasMore()) throw invalid('bytes follow its end')
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#input.close()
  }
}

/** Cuts a stream into the lengths that are asked for, and hashes them. */
class ExactReader {
  readonly hash: HashStream
  readonly #source: AsyncIterator<Uint8Array>
  #rest: Buffer = Buffer.alloc(0)

  constructor(bytes: Bytes, hash: HashStream) {
    this.#source = bytes[Symbol.asyncIterator]()
    this.hash = hash
  }

  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#source.next()
      if (done) return false
      this.#rest = Buffer.from(value.buffer, value.byteOffset, value.length)
    }
    return true
  }

  /** The bytes are valid until the next call. */
  async read(length: number): Promise<Buffer> {
    const isWhole = (await this.hasMore()) && this.#rest.length >= length
    const bytes = isWhole ? this.#take(length) : Buffer.allocUnsafe(length)
    for (let filled = isWhole ? length : 0; filled < length; filled += this.#take(length - filled).copy(bytes, filled))
      if (!(await this.hasMore())) throw invalid('it is cut short')
    this.hash.update(bytes)
    return bytes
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

function invalid(why: string): DwcpError {
  return new DwcpError('ERR_MIGRATION_STATE_INVALID', `the archive of a machine is refused: ${why}`)
}
