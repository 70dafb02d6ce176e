// Reads, counts and writes the files of a backup in pieces, since one may be far larger than the memory.
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { codeOf, isSystemError, messageOf, writeAll } from '@dwcp/base'
import type { StoredBytes } from '@dwcp/interface'
import type { BackupKey } from './encryption.js'
import type { WaitKind } from './turns.js'

export type Bytes = AsyncIterable<Uint8Array>

/** Awaits a step of the work on a directory. One that hangs never fails, so somebody must be told of the wait. */
export type Watch = <T>(step: Promise<T>, kind?: WaitKind, what?: string) => Promise<T>

/** A file is synced in such steps. The log of a workload may be on the same disk, and then waits for one step at most. */
export const STEP_BYTES: number = 4 << 20

/** The bytes of a file. Its reader may leave them to native threads. */
export const readPieces = (path: string): StoredBytes => ({
  filePath: path,
  [Symbol.asyncIterator]: () => createReadStream(path, { highWaterMark: 1 << 20 })[Symbol.asyncIterator](),
})

/**
 * Reads into two buffers in turn, since a new one for each piece keeps the garbage collector busier than the reading. One is filled while
 * the other is lent, so each piece is valid until the next.
 */
export async function* lendPieces(path: string): Bytes {
  await using file = await open(path, 'r')
  const lengthBytes = Math.min((await file.stat()).size, STEP_BYTES)
  let spare = Buffer.allocUnsafeSlow(lengthBytes)
  for (let piece = await file.read(Buffer.allocUnsafeSlow(lengthBytes)); piece.bytesRead > 0;) {
    const next = file.read(spare)
    // It is awaited below, unless the reader stops.
    next.catch(() => undefined)
    yield piece.buffer.subarray(0, piece.bytesRead)
    spare = piece.buffer
    piece = await next
  }
}

export const digestText = (digest: Uint8Array): string => `sha256:${Buffer.from(digest).toString('hex')}`

export class Tally {
  bytes = 0
  readonly #hash = createHash('sha256')
  readonly #signal: AbortSignal

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /** Passes the bytes on in steps. A block of a delta has 128 MiB, and to hash or encrypt it at once would hold up the node. */
  async *count(pieces: Bytes | Iterable<Uint8Array>): Bytes {
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += STEP_BYTES) {
        const step = piece.subarray(at, at + STEP_BYTES)
        this.#signal.throwIfAborted()
        this.#hash.update(step)
        this.bytes += step.length
        yield step
      }
    }
  }

  digest(): string {
    return digestText(this.#hash.digest())
  }
}

interface WriteOptions {
  /** Whether the file will have to reach the disk. */
  readonly isKept?: boolean
  readonly watch?: Watch
  /** With this, nothing reaches the file unencrypted. */
  readonly key?: BackupKey | undefined
}

/** Writes the pieces as they pass. */
export async function* written(
  path: string,
  pieces: Bytes | Iterable<Uint8Array>,
  { isKept = false, key, watch = (step) => step }: WriteOptions = {},
): Bytes {
  const file = await watch(open(path, 'w', 0o600))
  await using _closed = closing(file, watch)
  const write = (bytes: Uint8Array): Promise<unknown> => watch(writeAll(file, bytes)).catch(sayingWhere(path))
  const encryption = key?.encrypt()
  let unsyncedBytes = 0
  try {
    for await (const piece of pieces) {
      await write(encryption?.push(piece) ?? piece)
      unsyncedBytes += piece.length
      if (isKept && unsyncedBytes >= STEP_BYTES) await watch(file.datasync()).then(() => (unsyncedBytes = 0), sayingWhere(path))
      yield piece
    }
  } finally {
    // A reader that knows the format may stop at its last byte.
    if (encryption !== undefined) await write(encryption.finish())
  }
}

/** A file server may get the data only when the file is closed. */
export const closing = (file: FileHandle, watch: Watch): AsyncDisposable => ({ [Symbol.asyncDispose]: () => watch(file.close()) })

export async function drain(pieces: Bytes): Promise<void> {
  for await (const _ of pieces) continue
}

export async function sync(path: string): Promise<void> {
  await using file = await open(path, 'r+')
  await file.sync().catch(sayingWhere(path))
}

/** The error of a write names no file. This one does, and keeps the code. */
export const sayingWhere =
  (path: string): ((error: unknown) => never) =>
  (error: unknown): never => {
    if (!isSystemError(error, 'ENOSPC', 'EDQUOT')) throw error
    const message = `the disk is full, so ${path} could not be written: free some room there (${messageOf(error)})`
    throw Object.assign(new Error(message, { cause: error }), { code: codeOf(error) })
  }
