// The archive of a machine, as a backup keeps it. docs/internals/wire/backup.md describes the bytes.
import { withoutUndefined } from '@dwcp/base'
import { PAGE_BYTES, PIPED_PAGES } from '@dwcp/base/moves'
import type { ArchiveBytes, ArchiveReport, DurableSettings, RunSender, Snapshot, StoredBytes } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { type FileExtent, hasFileHashes } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import type { DiskRange } from '../qemu/stream/nbd-client.js'
import { ARCHIVE_THREADS, type ArchiveStep, type PipedPieces, sendSteps, writeSteps } from './archive-file.js'
import { type ArchiveInput, FileInput, invalid, openInput } from './archive-input.js'

/** A part of a file or a disk. One without bytes holds zeros. */
export interface Piece extends DiskRange {
  readonly bytes?: Uint8Array
  /** Takes back what the snapshots before this one have there, so that the base shows again. Only a stored snapshot has such pieces. */
  readonly isUnwritten?: boolean
}

/** A piece of a disk, with the offset of its bytes in the archive in place of those. */
export interface PlacedPiece extends Omit<Piece, 'bytes'> {
  readonly atBytes?: number
}

/** What is read of a file or a disk in one step. */
export type Pieces = readonly Piece[] | PipedPieces

/** Tells those who read for an archive what they may give it. */
export interface ArchiveWriting {
  /** The threads of the pipe that takes {@link PipedPieces}, or 0 if there is none. It is set before the first piece is asked for. */
  threads: number
  readonly signal?: AbortSignal
}

/** Pieces of one disk, which is counted from 0. */
export interface Batch {
  readonly disk: number
  readonly pieces: Pieces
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
  readonly mac?: string | undefined
  readonly isOff: boolean
  /** The name under which QEMU records the writes that follow this archive. */
  readonly state?: string | undefined
  /** Set if the archive has only what was written since that state. */
  readonly since?: string | undefined
  readonly files: readonly ArchivedFile[]
  readonly disks: readonly ArchivedDisk[]
  readonly leftOut: readonly string[]
  /** Set in a stored snapshot. */
  readonly snapshot?: Pick<Snapshot, 'workload' | 'description' | 'takenMs' | 'identity'> | undefined
  /** The bytes of all its pieces, if they were known beforehand. */
  readonly contentBytes?: number | undefined
}

/** The length of the longest piece. */
export const PIECE_BYTES: number = 1 << 20
const MAGIC = 'DWCPmac1'
const MAX_HEAD_BYTES = 1 << 20
const RECORD = { end: 0, bytes: 1, zeros: 2, unwritten: 3 } as const
const RECORD_BYTES = 15
const DIGEST_BYTES = 16
const HASH_STEP_BYTES = 64 << 20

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
    mac: Maybe,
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
    snapshot: v.optional(v.object({ workload: v.string(), description: Maybe, takenMs: Size, identity: v.string() })),
    contentBytes: v.optional(Size),
  }),
)

/** Adds the numbers of a range's pages to a list. @returns false, and adds none, unless it has whole pages that a pipe can number */
export function addPages(pages: number[], { lengthBytes, offsetBytes }: DiskRange): boolean {
  const firstPage = offsetBytes / PAGE_BYTES
  const endPage = (offsetBytes + lengthBytes) / PAGE_BYTES
  if (!Number.isInteger(firstPage) || !Number.isInteger(endPage) || endPage === firstPage || endPage >= 2 ** 32) return false
  for (let page = firstPage; page < endPage; page++) pages.push(page)
  return true
}

/** What a backup has to know of a head. */
export function reportOf({ isOff, leftOut, since, state }: ArchiveHead): ArchiveReport {
  return { isOff, leftOut, ...withoutUndefined({ since, state }) }
}

/**
 * Writes an archive: the files, and then the disks. A later piece of a disk overwrites an earlier one. Each buffer that it yields is new,
 * so the reader may keep it.
 */
export function writeArchive(
  head: ArchiveHead,
  piecesOfFile: (file: ArchivedFile) => AsyncIterable<Pieces>,
  batches: AsyncIterable<Batch>,
  writing: ArchiveWriting = { threads: 0 },
): ArchiveBytes {
  async function* steps(): AsyncGenerator<ArchiveStep> {
    const text = Buffer.from(JSON.stringify(head))
    const length = Buffer.alloc(4)
    length.writeUInt32BE(text.length)
    yield Buffer.concat([Buffer.from(MAGIC), length, text])
    for (const [entry, file] of head.files.entries()) for await (const pieces of piecesOfFile(file)) yield* recordsOf(entry, pieces)
    for await (const { disk, pieces } of batches) yield* recordsOf(head.files.length + disk, pieces)
    yield Buffer.alloc(RECORD_BYTES)
  }
  async function* stream(): AsyncGenerator<Uint8Array> {
    const hash = (await loadHash()).stream()
    for await (const step of steps()) {
      if ('source' in step) throw new TypeError('pages that were left to a pipe need one')
      hash.update(step)
      yield step
    }
    yield Buffer.from(hash.digest())
  }
  const writeTo = (path: string): AsyncIterable<number> => {
    writing.threads = ARCHIVE_THREADS
    return writeSteps(path, steps(), writing.signal)
  }
  const sendThrough = (pipe: RunSender): AsyncIterable<Uint8Array> => {
    writing.threads = pipe.threads
    return sendSteps(steps(), pipe)
  }
  const bytes = stream()
  return { [Symbol.asyncIterator]: () => bytes, report: reportOf(head), ...(hasFileHashes() && { writeTo, sendThrough }) }
}

function* recordsOf(entry: number, pieces: Pieces): Generator<ArchiveStep> {
  if ('source' in pieces) yield { ...pieces, entry }
  else if (pieces.length > 0)
    yield Buffer.concat(pieces.flatMap((piece) => [recordOf(entry, piece), ...(piece.bytes ? [piece.bytes] : [])]))
}

function recordOf(entry: number, { bytes, isUnwritten, lengthBytes, offsetBytes }: Piece): Buffer {
  const record = Buffer.alloc(RECORD_BYTES)
  record.writeUInt8(bytes ? RECORD.bytes : isUnwritten ? RECORD.unwritten : RECORD.zeros)
  record.writeUInt16BE(entry, 1)
  record.writeBigUInt64BE(BigInt(offsetBytes), 3)
  record.writeUInt32BE(lengthBytes, 11)
  return record
}

function rangeOf(record: Buffer, entry: { readonly sizeBytes: number } | undefined, lastKind: number): DiskRange {
  const range = { offsetBytes: Number(record.readBigUInt64BE(3)), lengthBytes: record.readUInt32BE(11) }
  if (record.readUInt8() > lastKind || range.lengthBytes > PIECE_BYTES || range.offsetBytes + range.lengthBytes > (entry?.sizeBytes ?? -1))
    throw invalid('a piece lies outside its file')
  return range
}

/** Writes pages in the place of their pieces. It is called in the order of the archive, between the pieces that are yielded. */
type Carry = (index: number, pieces: PipedPieces) => Promise<void>

/** Reads an archive once, from its beginning to its end. All its methods throw `ERR_MIGRATION_STATE_INVALID`. */
export class ArchiveReader implements AsyncDisposable {
  readonly head: ArchiveHead
  readonly #input: ArchiveInput
  /** The record that was read too far. */
  #next: Buffer | undefined
  readonly #headBytes: number

  private constructor(head: ArchiveHead, input: ArchiveInput, headBytes: number) {
    this.#headBytes = headBytes
    this.head = head
    this.#input = input
  }

  static async open(bytes: StoredBytes): Promise<ArchiveReader> {
    const input = await openInput(bytes)
    try {
      const start = await input.read(MAGIC.length + 4)
      const length = start.readUInt32BE(MAGIC.length)
      if (start.toString('latin1', 0, MAGIC.length) !== MAGIC || length > MAX_HEAD_BYTES) throw invalid('it is none, or of a later version')
      const head = v.safeParse(Head, String(await input.read(length)))
      if (!head.success) throw invalid('its head is malformed')
      return new ArchiveReader(head.output, input, start.length + length)
    } catch (error) {
      await input.close()
      throw error
    }
  }

  /** Yields the pieces of a file of the head, and passes over those before it. A piece is valid until the next one. */
  async *piecesOf(file: ArchivedFile, carry?: Carry): AsyncGenerator<Piece, void, undefined> {
    const wanted = this.head.files.indexOf(file)
    for await (const { piece } of this.#between(wanted, wanted, carry)) yield piece
  }

  /** Yields the pieces of all disks. If the archive is in a file, `carry` gets those that have whole pages. */
  async *diskPieces(carry?: Carry): AsyncGenerator<{ readonly disk: number; readonly piece: Piece }, void, undefined> {
    for await (const { index, piece } of this.#between(this.head.files.length, Number.POSITIVE_INFINITY, carry))
      yield { disk: index, piece }
  }

  /** Yields where the pieces of a stored snapshot are. Call it before any other method. */
  async *placedPieces(): AsyncGenerator<{ readonly disk: number; readonly piece: PlacedPiece }, void, undefined> {
    let hashedBytes = 0
    // It ends with the archive at the latest.
    for (let atBytes = this.#headBytes + RECORD_BYTES; ; atBytes += RECORD_BYTES) {
      const record = Buffer.from(await this.#input.read(RECORD_BYTES))
      const kind = record.readUInt8()
      if (kind === RECORD.end) return void (this.#next = record)
      const disk = record.readUInt16BE(1)
      const range = rangeOf(record, this.head.disks[disk], RECORD.unwritten)
      yield { disk, piece: kind === RECORD.bytes ? { ...range, atBytes } : { ...range, isUnwritten: kind === RECORD.unwritten } }
      if (kind !== RECORD.bytes) continue
      await this.#skip(range.lengthBytes)
      atBytes += range.lengthBytes
      // Hashing all at the end could not be interrupted.
      if (!(this.#input instanceof FileInput) || atBytes - hashedBytes < HASH_STEP_BYTES) continue
      await this.#input.catchUp()
      hashedBytes = atBytes
    }
  }

  async #skip(lengthBytes: number): Promise<void> {
    await (this.#input instanceof FileInput ? this.#input.skip(lengthBytes) : this.#input.read(lengthBytes))
  }

  /** Reads the records up to those of the entry `last`. Indexes count from the entry `first`, and earlier ones are passed over. */
  async *#between(first: number, last: number, carry?: Carry): AsyncGenerator<{ readonly index: number; readonly piece: Piece }> {
    const entries = [...this.head.files, ...this.head.disks]
    const file = this.#input instanceof FileInput ? this.#input : undefined
    const extents: FileExtent[] = []
    const pages: number[] = []
    let gatheredEntry = 0
    const flush = async (): Promise<void> => {
      if (file === undefined || pages.length === 0) return
      await carry?.(gatheredEntry - first, { source: file.sourceOf(extents.splice(0)), pages: Uint32Array.from(pages.splice(0)) })
      await file.catchUp()
    }
    // It ends with the archive at the latest.
    for (;;) {
      const record = this.#next ?? Buffer.from(await this.#input.read(RECORD_BYTES))
      const kind = record.readUInt8()
      const entry = record.readUInt16BE(1)
      this.#next = kind === RECORD.end || entry > last ? record : undefined
      if (this.#next !== undefined) return await flush()
      const range = rangeOf(record, entries[entry], RECORD.zeros)
      if (entry < first) {
        if (kind === RECORD.bytes) await this.#skip(range.lengthBytes)
        continue
      }
      const firstPage = range.offsetBytes / PAGE_BYTES
      if (entry !== gatheredEntry || firstPage <= (pages.at(-1) ?? -1) || pages.length >= PIPED_PAGES) await flush()
      gatheredEntry = entry
      if (file !== undefined && carry !== undefined && kind === RECORD.bytes && addPages(pages, range)) {
        extents.push({ firstPage, offsetBytes: file.skip(range.lengthBytes) })
        continue
      }
      await flush()
      yield { index: entry - first, piece: kind === RECORD.bytes ? { ...range, bytes: await this.#input.read(range.lengthBytes) } : range }
    }
  }

  /** Reads the rest, and verifies all that was read. */
  async finish(): Promise<void> {
    for await (const _ of this.#between(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)) continue
    const digest = Buffer.from(await this.#input.digest())
    if (!digest.equals(await this.#input.read(DIGEST_BYTES))) throw invalid('it does not have the digest that its end names')
    if (await this.#input.hasMore()) throw invalid('bytes follow its end')
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#input.close()
  }
}
