import { type BigIntStats, closeSync, constants, fstatSync, lstatSync, openSync, readSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { disposeOnError } from '@dwcp/base'
import type { Hash } from '@dwcp/native-rdma/hash'
import { amstError } from '../errors.js'
import { type BlockSource, isUnchanged, openFileSource } from '../storage/sources.js'
import { PACK_BYTES } from './missing-files.js'
import { shown } from './names.js'
import type { OpenDirectories } from './open-directories.js'
import type { ListedFile } from './walk.js'

// O_NONBLOCK, because a listed file may have been replaced by a pipe, and opening that would block. Windows has neither flag: there, the
// comparison with the listed file notices a link.
const HOW = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
const READ_BYTES = 1 << 20

/**
 * Reads a small file into `bytes`, which must have the same length. The calls are synchronous, because that is faster than using a thread.
 *
 * @throws `ERR_AMST_SOURCE_CHANGED` if the file has changed since it was listed, or the system's error.
 */
export function readListed(directories: OpenDirectories, file: ListedFile, bytes: Uint8Array): void {
  const fd = openSync(directories.path(file.node, file.name), HOW)
  try {
    if (readAll(fd, bytes) < bytes.byteLength) throw changed(file)
    // One check after reading is enough: a change before it would also show in the ctime.
    checkUnchanged(file, fstatSync(fd, { bigint: true }))
  } finally {
    closeSync(fd)
  }
}

/** Opens a large file, to send it. The caller closes `handle`. @throws as {@link readListed} */
export async function openListed(
  directories: OpenDirectories,
  file: ListedFile,
): Promise<{ readonly source: BlockSource; readonly handle: FileHandle }> {
  const handle = await open(directories.path(file.node, file.name), HOW)
  return disposeOnError(handle, async () => {
    checkUnchanged(file, await handle.stat({ bigint: true }))
    return { source: openFileSource(handle, file.stats, shown(file.path)), handle }
  })
}

/** Lists a file again, with its present attributes. @throws `ERR_AMST_SOURCE_CHANGED` if it is no file any more, or the system's error. */
export function listedAnew(directories: OpenDirectories, file: ListedFile): ListedFile {
  const stats = lstatSync(directories.path(file.node, file.name), { bigint: true })
  if (!stats.isFile()) throw changed(file)
  return { ...file, stats }
}

/**
 * Returns the XXH3-128 digest of a file that has not changed since it was listed. @throws as {@link readListed}, and the signal's reason.
 */
export async function digestListed(directories: OpenDirectories, file: ListedFile, hash: Hash, signal: AbortSignal): Promise<Uint8Array> {
  const sizeBytes = Number(file.stats.size)
  if (sizeBytes < PACK_BYTES) {
    const bytes = smallRoom().subarray(0, sizeBytes)
    readListed(directories, file, bytes)
    return hash.xxh3_128(bytes)
  }
  const { handle } = await openListed(directories, file)
  return digestOf(handle, hash, signal)
}

/** Returns the XXH3-128 digest of a file's present content. @throws the system's error, or the signal's reason. */
export async function digestAt(path: Buffer, sizeBytes: number, hash: Hash, signal: AbortSignal): Promise<Uint8Array> {
  if (sizeBytes >= PACK_BYTES) return digestOf(await open(path, HOW), hash, signal)
  const fd = openSync(path, HOW)
  try {
    const bytes = smallRoom()
    return hash.xxh3_128(bytes.subarray(0, readAll(fd, bytes)))
  } finally {
    closeSync(fd)
  }
}

async function digestOf(handle: FileHandle, hash: Hash, signal: AbortSignal): Promise<Uint8Array> {
  await using file = handle
  const whole = hash.stream()
  const buffer = Buffer.allocUnsafeSlow(READ_BYTES)
  // Runs until the end of the file.
  for (let offset = 0; ;) {
    signal.throwIfAborted()
    const { bytesRead } = await file.read(buffer, 0, buffer.byteLength, offset)
    if (bytesRead === 0) return Uint8Array.from(whole.digest())
    whole.update(buffer.subarray(0, bytesRead))
    offset += bytesRead
  }
}

let room: Buffer | undefined

/** Returns a shared buffer. Use it only within synchronous code. Allocating a new one would take longer than reading a small file. */
function smallRoom(): Buffer {
  room ??= Buffer.allocUnsafeSlow(PACK_BYTES)
  return room
}

/** Fills `bytes` from the file. @returns how many bytes could be read; fewer than asked for only at the end of the file. */
function readAll(fd: number, bytes: Uint8Array): number {
  let filled = 0
  // This ends, because each call reads at least one byte, or none at the end of the file.
  while (filled < bytes.byteLength) {
    const count = readSync(fd, bytes, filled, bytes.byteLength - filled, filled)
    if (count === 0) break
    filled += count
  }
  return filled
}

function checkUnchanged(file: ListedFile, now: BigIntStats): void {
  if (!isUnchanged(file.stats, now)) throw changed(file)
}

const changed = (file: ListedFile): Error =>
  amstError('ERR_AMST_SOURCE_CHANGED', `${shown(file.path)} changed since it was listed: send it again once nobody writes to it`, {
    retryable: true,
  })
