import { access, type FileHandle, open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ByteWriter, disposeOnError, isRecord, isSystemError, readFileLimited, renameOver, syncDirectory, writeAll } from '@dwcp/base'
import { decodeBounded } from '@dwcp/interface/internal'
import type { Hash } from '@dwcp/native-rdma/hash'
import { decode, encode } from '@msgpack/msgpack'

/** Identifies the object of a journal entry. Another object under the same key starts a new entry. */
export interface JournalHead {
  readonly peer: string
  readonly key: string
  readonly lengthBytes: number
  readonly blockBytes: number
  /** The path of the finished file; '' if the application has opened the file. */
  readonly path: string
  /** The path of the incomplete file; '' if the application has opened the file, which is never renamed or deleted. */
  readonly draft: string
}

/** A block that is in the incomplete file. With the number {@link WHOLE}: all blocks are, and the file is about to be renamed. */
export interface JournalRecord {
  readonly block: number
  readonly digest: Uint8Array
}

export const WHOLE = 0xffff_ffff
const RECORD_BYTES = 24
/** This holds eleven million blocks. */
const MAX_JOURNAL_BYTES = 256 << 20
const DIGEST_BYTES = 16
const CHECK_BYTES = 4
const MAGIC = Buffer.from('AMSJ1')
const PREAMBLE_BYTES = MAGIC.byteLength + 4
const HEAD_BYTES_MAX = 65_536

function encodeJournalHead(head: JournalHead, hash: Hash): Buffer {
  const body = encode(head)
  const whole = new ByteWriter().raw(MAGIC).u32(body.byteLength).raw(body).finish()
  return Buffer.concat([whole, hash.xxh3_128(whole)])
}

function encodeJournalRecord({ block, digest }: JournalRecord, hash: Hash): Buffer {
  const record = Buffer.alloc(RECORD_BYTES)
  record.writeUInt32BE(block, 0)
  record.set(digest, 4)
  record.set(checkOf(record, hash), RECORD_BYTES - CHECK_BYTES)
  return record
}

/** Reads an entry up to the first damaged record: the process may have died while it wrote one. */
export function decodeJournal(
  bytes: Buffer,
  hash: Hash,
): { readonly head: JournalHead; readonly records: readonly JournalRecord[]; readonly lengthBytes: number } | undefined {
  if (bytes.byteLength < PREAMBLE_BYTES || MAGIC.compare(bytes, 0, MAGIC.byteLength) !== 0) return undefined
  const bodyBytes = bytes.readUInt32BE(MAGIC.byteLength)
  const headEnd = PREAMBLE_BYTES + bodyBytes
  if (bodyBytes > HEAD_BYTES_MAX || bytes.byteLength < headEnd + DIGEST_BYTES) return undefined
  if (bytes.compare(hash.xxh3_128(bytes.subarray(0, headEnd)), 0, DIGEST_BYTES, headEnd, headEnd + DIGEST_BYTES) !== 0) return undefined
  const head = headOf(decodeBounded(bytes.subarray(PREAMBLE_BYTES, headEnd), decode))
  if (!head) return undefined
  const records: JournalRecord[] = []
  let offset = headEnd + DIGEST_BYTES
  for (; offset + RECORD_BYTES <= bytes.byteLength; offset += RECORD_BYTES) {
    const record = bytes.subarray(offset, offset + RECORD_BYTES)
    if (record.compare(checkOf(record, hash), 0, CHECK_BYTES, RECORD_BYTES - CHECK_BYTES) !== 0) break
    records.push({ block: record.readUInt32BE(0), digest: record.subarray(4, 4 + DIGEST_BYTES) })
  }
  return { head, records, lengthBytes: offset }
}

const checkOf = (record: Uint8Array, hash: Hash): Uint8Array =>
  hash.xxh3_128(record.subarray(0, RECORD_BYTES - CHECK_BYTES)).subarray(0, CHECK_BYTES)

function headOf(value: unknown): JournalHead | undefined {
  if (!isRecord(value)) return undefined
  const { peer, key, lengthBytes, blockBytes, path, draft } = value
  if (typeof peer !== 'string' || typeof key !== 'string' || typeof path !== 'string' || typeof draft !== 'string') return undefined
  return typeof lengthBytes === 'number' && typeof blockBytes === 'number' ? { peer, key, lengthBytes, blockBytes, path, draft } : undefined
}

const BATCH_RECORDS = 4096
const IDENTITY = ['peer', 'key', 'path', 'lengthBytes', 'blockBytes'] as const

/** The journal entry of one object. Only one transfer at a time has it open. */
export class JournalEntry {
  readonly head: JournalHead
  /** The digests of the blocks that are in the file, according to the journal. */
  readonly blocks: ReadonlyMap<number, Uint8Array>
  /** The digest of the object, if it was completed. */
  readonly whole: Uint8Array | undefined
  readonly #path: string
  readonly #hash: Hash
  readonly #file: FileHandle
  #waiting: Buffer[] = []
  #writing: Promise<void> = Promise.resolve()
  #isWriting = false
  #position: number

  /** Opens the entry if it is about that object; otherwise begins a new one. */
  static async open(path: string, wanted: JournalHead, hash: Hash): Promise<JournalEntry> {
    const found = decodeJournal(await readIfThere(path), hash)
    if (!found || IDENTITY.some((field) => found.head[field] !== wanted[field])) {
      if (found) await rm(found.head.draft, { force: true })
      return JournalEntry.#begin(path, wanted, hash)
    }
    const blocks = new Map<number, Uint8Array>()
    let whole: Uint8Array | undefined
    for (const { block, digest } of found.records) {
      if (block === WHOLE) whole = digest
      else blocks.set(block, digest)
    }
    // The process died before it renamed the complete file, so the file is treated as an incomplete one.
    if (whole && (await isThere(found.head.draft))) whole = undefined
    const file = await open(path, 'r+')
    await disposeOnError(file, () => file.truncate(found.lengthBytes))
    return new JournalEntry(path, hash, file, { head: found.head, blocks, whole }, found.lengthBytes)
  }

  static async #begin(path: string, head: JournalHead, hash: Hash): Promise<JournalEntry> {
    const bytes = encodeJournalHead(head, hash)
    const file = await open(path, 'w', 0o600)
    await disposeOnError(file, async () => {
      await writeAll(file, bytes)
      // The entry must be on disk before its incomplete file exists: nobody would delete a file that no entry names.
      await file.sync()
      await syncDirectory(dirname(path))
    })
    return new JournalEntry(path, hash, file, { head, blocks: new Map(), whole: undefined }, bytes.byteLength)
  }

  private constructor(
    path: string,
    hash: Hash,
    file: FileHandle,
    { head, blocks, whole }: Pick<JournalEntry, 'head' | 'blocks' | 'whole'>,
    position: number,
  ) {
    this.#path = path
    this.#hash = hash
    this.#file = file
    this.head = head
    this.blocks = blocks
    this.whole = whole
    this.#position = position
  }

  /** Records a block that was written. It does not wait for the disk: {@link JournalEntry.close} throws the error if this fails. */
  add(record: JournalRecord): void {
    this.#waiting.push(encodeJournalRecord(record, this.#hash))
    if (this.#isWriting) return
    this.#isWriting = true
    this.#writing = this.#write().finally(() => {
      this.#isWriting = false
    })
    this.#writing.catch(() => undefined)
  }

  /** Removes all blocks from the entry. */
  async restart(): Promise<void> {
    const lengthBytes = encodeJournalHead(this.head, this.#hash).byteLength
    await this.#file.truncate(lengthBytes)
    this.#position = lengthBytes
  }

  /** Records that the file is complete and on disk. It is renamed after this. */
  async becomesWhole(digest: Uint8Array): Promise<void> {
    this.add({ block: WHOLE, digest })
    await this.#writing
    await this.#file.sync()
  }

  /** Replaces the entry's records, after the object was completed. Nothing can be added afterwards. */
  async shorten(records: Iterable<JournalRecord>): Promise<void> {
    const next = `${this.#path}.next`
    await using file = await open(next, 'w', 0o600)
    let batch = [encodeJournalHead(this.head, this.#hash)]
    for (const record of records) {
      batch.push(encodeJournalRecord(record, this.#hash))
      // There may be millions of records, and other work has to run in between.
      if (batch.length < BATCH_RECORDS) continue
      await file.appendFile(Buffer.concat(batch))
      batch = []
    }
    await file.appendFile(Buffer.concat(batch))
    await file.sync()
    // Windows replaces no file that is open.
    await this.close()
    await renameOver(next, this.#path)
    await syncDirectory(dirname(this.#path))
  }

  /** Deletes the entry and its incomplete file, whose content is wrong. */
  async discard(): Promise<void> {
    await rm(this.head.draft, { force: true })
    await rm(this.#path, { force: true })
  }

  async close(): Promise<void> {
    try {
      await this.#writing
    } finally {
      await this.#file.close()
    }
  }

  async #write(): Promise<void> {
    while (this.#waiting.length > 0) {
      const bytes = Buffer.concat(this.#waiting)
      this.#waiting = []
      const { bytesWritten } = await this.#file.write(bytes, 0, bytes.byteLength, this.#position)
      if (bytesWritten < bytes.byteLength)
        throw new Error(`the journal took ${bytesWritten} of ${bytes.byteLength} bytes: is the disk full?`)
      this.#position += bytesWritten
    }
  }
}

export async function readIfThere(path: string): Promise<Buffer> {
  try {
    return await readFileLimited(path, { maxBytes: MAX_JOURNAL_BYTES })
  } catch (error) {
    // A transfer without its journal only begins anew.
    if (isSystemError(error, 'ENOENT') || error instanceof RangeError) return Buffer.alloc(0)
    throw error
  }
}

const isThere = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  )
