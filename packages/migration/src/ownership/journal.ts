import { type FileHandle, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import {
  checkString,
  disposeOnError,
  isSystemError,
  makeDirectory,
  messageOf,
  readFileLimited,
  renameOver,
  syncDirectory,
  system,
  writeAll,
} from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import { encodeJournal, encodeRecord, MAX_WRITE_BYTES, readRecords } from './journal-format.js'
import { type OwnershipRecord, parseRecord } from './ownership-record.js'

/**
 * The ownership records of this node, on disk. The last record of a workload is its state. A record is durable (`fdatasync`) when
 * `write` resolves. The format is described in docs/internals/wire/journal.md.
 */
export interface Journal extends AsyncDisposable {
  get(workload: WorkloadId): OwnershipRecord | undefined
  records(): readonly OwnershipRecord[]
  /**
   * Rejects with `RangeError` for a record that could not be read again, and with `ERR_MIGRATION_JOURNAL_FAILED` (retryable) if the
   * disk does not accept it. The record before it then stays in effect, and the next write may succeed. If the process dies before
   * that, the rejected record may or may not be on disk.
   */
  write(record: OwnershipRecord): Promise<void>
  /** Drops a record of state `none`: here at once, and on disk when the file is next rewritten. Other records stay. */
  forget(workload: WorkloadId): void
  close(): Promise<void>
}

/** The file is rewritten when it is longer than this, and longer than four times its length after the last rewrite. */
const COMPACT_BYTES = 256 * 1024
/** This holds the records of a million workloads. */
const MAX_JOURNAL_BYTES = 1 << 30
const DISK_FULL_CODES = ['ENOSPC', 'EDQUOT']

/**
 * Opens the journal in `directory`, which is created if necessary, and locks it against other processes.
 * @throws `ERR_MIGRATION_JOURNAL_LOCKED`, `ERR_MIGRATION_JOURNAL_CORRUPT`, `ERR_MIGRATION_JOURNAL_FAILED`.
 */
export async function openJournal(directory: string): Promise<Journal> {
  checkString('directory', directory)
  await makeDirectory(directory)
  const lock = await lockDirectory(directory, 'ERR_MIGRATION_JOURNAL_LOCKED')
  return disposeOnError(lock, () => openFile(join(directory, 'ownership.journal'), lock))
}

/** A record on its way to the disk. */
interface Waiting {
  readonly record: OwnershipRecord
  readonly frame: Buffer
  resolve(): void
  reject(error: unknown): void
}

async function openFile(path: string, lock: AsyncDisposable): Promise<Journal> {
  const refuse = (message: string): Error => new DwcpError('ERR_MIGRATION_JOURNAL_CORRUPT', `${message}: restore it`, { details: { path } })
  const bytes = await readFileLimited(path, { maxBytes: MAX_JOURNAL_BYTES, refuse }).catch((error: unknown) => {
    if (isSystemError(error, 'ENOENT')) return Buffer.alloc(0)
    throw error
  })
  const state = bytes.length === 0 ? new Map<WorkloadId, OwnershipRecord>() : readRecords(bytes, path)
  const initial = encodeJournal(state.values())
  // What was read may be in the page cache only, and a torn record may follow it. A new file has neither problem.
  let file = await replaceFile(path, initial).catch(async (cause: unknown) => {
    if (!isSystemError(cause, ...DISK_FULL_CODES) || bytes.length === 0) throw writeFailure(path, cause)
    // The node must start on a full disk, since ending a workload is the way to make room.
    await using former = await open(path, 'r+')
    await former.datasync()
    return undefined
  })
  /** The length of all acknowledged records. What follows them in the file does not count, and is cut off. */
  let lengthBytes = initial.length
  /** The file is rewritten when it is longer than this. */
  let rewriteAboveBytes = rewriteThreshold(lengthBytes)
  /** Whether acknowledged records may be missing from the file. It is then rewritten before anything is added. */
  let mustRewrite = false
  const waiting: Waiting[] = []
  let writing: Promise<void> | undefined
  let closed: Promise<void> | undefined

  const takeBatch = (): readonly Waiting[] => {
    let batchBytes = 0
    const isOver = waiting.findIndex(({ frame }, at) => (batchBytes += frame.length) > MAX_WRITE_BYTES && at > 0)
    return waiting.splice(0, isOver === -1 ? waiting.length : isOver)
  }

  /** Replaces the file by one that holds only the last record of each workload, with those of `batch`. */
  const rewrite = async (batch: readonly Waiting[]): Promise<void> => {
    const live = new Map(state)
    for (const { record } of batch) live.set(record.workload, record)
    const whole = encodeJournal(live.values())
    const fresh = await replaceFile(path, whole, async () => {
      mustRewrite = true
      if (system().replacesOpenFiles) return
      await file?.close().catch(() => undefined)
      file = undefined
    })
    const former = file
    file = fresh
    lengthBytes = whole.length
    rewriteAboveBytes = rewriteThreshold(whole.length)
    mustRewrite = false
    await former?.close().catch(() => undefined)
  }

  const append = async (batch: readonly Waiting[]): Promise<void> => {
    if (file === undefined) return rewrite(batch)
    if (mustRewrite || lengthBytes > rewriteAboveBytes) {
      try {
        return await rewrite(batch)
      } catch (error) {
        if (mustRewrite) throw error
        // There is no room for a second file. This one goes on growing, and the rewrite is tried again later.
        rewriteAboveBytes = 2 * lengthBytes
      }
    }
    const frames = Buffer.concat(batch.map(({ frame }) => frame))
    try {
      await writeAll(file, frames, lengthBytes)
    } catch (error) {
      await file.truncate(lengthBytes).catch(() => (mustRewrite = true))
      // If the disk is not full but fails, a new file may get better blocks.
      if (!isSystemError(error, ...DISK_FULL_CODES)) mustRewrite = true
      throw error
    }
    // After a failed sync, the kernel may consider the lost data written. Only a new file helps.
    mustRewrite = true
    await file.datasync()
    mustRewrite = false
    lengthBytes += frames.length
  }

  /** Writes all records that wait. Those that come while the disk is busy share the next sync. */
  const writeWaiting = async (): Promise<void> => {
    await Promise.resolve()
    while (waiting.length > 0) {
      const batch = takeBatch()
      try {
        if (closed !== undefined) throw new DwcpError('ERR_MIGRATION_CLOSED', 'the ownership journal is closed')
        await append(batch)
        for (const { record } of batch) state.set(record.workload, record)
        for (const each of batch) each.resolve()
      } catch (cause) {
        const error = isDwcpError(cause) ? cause : writeFailure(path, cause)
        for (const each of batch) each.reject(error)
      }
    }
    writing = undefined
  }

  const closeFile = async (): Promise<void> => {
    try {
      await writing
      await file?.close()
    } finally {
      await lock[Symbol.asyncDispose]()
    }
  }
  const close = (): Promise<void> => {
    closed ??= closeFile()
    return closed
  }

  return {
    get: (workload) => state.get(workload),
    records: () => [...state.values()],
    forget(workload) {
      if (state.get(workload)?.state === 'none') state.delete(workload)
    },
    write: (record) =>
      new Promise((resolve, reject) => {
        // Records contain names that peers have chosen. One that cannot be read again would keep this node from starting.
        if (parseRecord(record) === undefined)
          throw new RangeError(`not an ownership record: a name, number or reason in it is out of bounds (${record.workload})`)
        waiting.push({ record, frame: encodeRecord(record), resolve, reject })
        writing ??= writeWaiting()
      }),
    close,
    [Symbol.asyncDispose]: close,
  }
}

function rewriteThreshold(liveBytes: number): number {
  return Math.max(COMPACT_BYTES, 4 * liveBytes)
}

/**
 * Replaces the file at `path` by one that holds `bytes`. If this fails before `onReplacing` is called, the old file is unchanged. If it
 * fails later, either file may be there after a crash.
 */
async function replaceFile(path: string, bytes: Uint8Array, onReplacing?: () => Promise<void>): Promise<FileHandle> {
  const temporary = `${path}.new`
  await rm(temporary, { force: true })
  const file = await open(temporary, 'wx+', 0o600)
  try {
    await writeAll(file, bytes, 0)
    await file.datasync()
    await onReplacing?.()
    await renameOver(temporary, path)
    await syncDirectory(dirname(path))
    return file
  } catch (error) {
    await file.close().catch(() => undefined)
    // The rest of the new file would occupy space that may be needed.
    await rm(temporary, { force: true }).catch(() => undefined)
    throw error
  }
}

function writeFailure(path: string, cause: unknown): DwcpError<'ERR_MIGRATION_JOURNAL_FAILED'> {
  const text = isSystemError(cause, ...DISK_FULL_CODES)
    ? 'the disk is full; no workload can be created or moved until there is room'
    : `the disk fails (${messageOf(cause)})`
  return new DwcpError('ERR_MIGRATION_JOURNAL_FAILED', `cannot write ${path}: ${text}`, { cause, retryable: true, details: { path } })
}
