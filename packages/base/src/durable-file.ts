import { randomUUID } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { asError, isSystemError, messageOf } from './error-text.js'
import { renameOver, requireSyncableFiles, syncDirectory } from './system/files.js'

/** Writes all bytes at `position`. A single write may take only some of them, for example on a disk that is almost full. */
export async function writeAll(file: FileHandle, bytes: Uint8Array, position: number | null = null): Promise<void> {
  // This ends, because each call writes at least one byte or throws.
  for (let done = 0; done < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, done, bytes.length - done, position === null ? null : position + done)
    done += bytesWritten
  }
}

const AGAIN_PIECE_BYTES = 1 << 20

/**
 * Writes a part of a file again as it is, so that the next sync stores it. After a sync has failed, Linux keeps its pages in the cache and
 * never writes them. A later process thus reads bytes that the disk lacks, and its own sync succeeds without them.
 */
export async function writeAgain(file: FileHandle, offset: number, lengthBytes: number): Promise<void> {
  for (let done = 0; done < lengthBytes; done += AGAIN_PIECE_BYTES) {
    const piece = Buffer.allocUnsafe(Math.min(AGAIN_PIECE_BYTES, lengthBytes - done))
    const { bytesRead } = await file.read(piece, 0, piece.length, offset + done)
    await writeAll(file, piece.subarray(0, bytesRead), offset + done)
  }
}

/** Options of {@link replaceFile}. */
export interface ReplaceFileOptions {
  /** The permissions of the new file, whatever the umask is. Without them the umask applies. */
  readonly mode?: number | undefined
}

/**
 * Replaces a file atomically. When this resolves, the new file is on stable storage; until then, and after an error, the old one stays.
 *
 * @param write - Writes the content into a temporary file beside it.
 */
export async function replaceFile(
  path: string,
  write: (file: FileHandle) => Promise<void>,
  { mode }: ReplaceFileOptions = {},
): Promise<void> {
  await requireSyncableFiles()
  const directory = dirname(path)
  // The temporary name does not contain the file's own, which may already have the maximum length.
  const temporary = join(directory, `.dwcp-${randomUUID()}.part`)
  const file = await open(temporary, 'wx', mode).catch((thrown: unknown) => {
    // Whoever has named a folder that is missing or closed to them knows nothing of the temporary file.
    throw Object.assign(asError(thrown), { message: messageOf(thrown).replace(temporary, () => path) })
  })
  try {
    try {
      if (mode !== undefined) await file.chmod(mode)
      await write(file)
      await file.sync()
    } finally {
      await file.close()
    }
    await renameOver(temporary, path)
  } catch (error) {
    await rm(temporary, { force: true })
    throw error
  }
  await syncDirectory(directory)
}

/** Options of {@link untilRoom}. */
export interface UntilRoomOptions {
  readonly signal?: AbortSignal | undefined
  /** Called when the first attempt has found the disk full. */
  readonly onFull: (error: unknown) => void
}

const ROOM_RETRY_MS = 500

/** Repeats `write` for as long as it finds the disk full, and keeps the process alive meanwhile. @throws its other errors, and `signal.reason` */
export async function untilRoom<Result>(write: () => Promise<Result>, { onFull, signal }: UntilRoomOptions): Promise<Result> {
  // Repeats until there is room, or the signal aborts.
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await write()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      if (isFirst) onFull(error)
    }
    await setTimeout(ROOM_RETRY_MS, undefined, { signal }).catch(() => signal?.throwIfAborted())
  }
}

function isDiskFull(error: unknown): boolean {
  const { cause } = asError(error)
  return isSystemError(error, 'ENOSPC', 'EDQUOT') || (cause !== undefined && isDiskFull(cause))
}
