import type { Stats } from 'node:fs'
import { type FileHandle, open, realpath, stat } from 'node:fs/promises'
import { replaceFile, writeAll } from './durable-file.js'
import { isSystemError } from './error-text.js'

interface WholeFileOptions {
  readonly force: boolean
  readonly refuse: (message: string) => Error
  /** Says that the content is no secret, so that the umask applies, or the mode of the file that is replaced. */
  readonly isPublic?: boolean
}

/**
 * Writes a file that appears under its name only when it is complete. After an error nothing is left. Devices and pipes get each part at
 * once. Without `force`, a path that exists is refused with the error that `refuse` makes. Only its owner can read it, unless it
 * `isPublic`.
 */
export async function writeWholeFile(
  path: string,
  parts: AsyncIterable<Uint8Array>,
  { force, isPublic = false, refuse }: WholeFileOptions,
): Promise<void> {
  const existing = await statusOf(path)
  if (existing?.isDirectory()) throw refuse(`${path} is a directory: name a file in it`)
  if (existing?.isFile() === false) {
    if (!force) throw refuse(`${path} is a device or a pipe; --force writes into it`)
    return writeInto(path, parts, existing)
  }
  if (existing !== undefined && !force) throw refuse(`${path} exists; --force replaces it`)
  // For a symbolic link the target is replaced, not the link.
  const target = existing === undefined ? path : await realpath(path)
  await replaceFile(target, (file) => writeParts(file, parts), { mode: isPublic ? existing?.mode : (existing?.mode ?? 0o600) & 0o700 })
}

/** Writes into a device or a pipe, which cannot be replaced like a file. */
async function writeInto(path: string, parts: AsyncIterable<Uint8Array>, status: Stats): Promise<void> {
  const file = await open(path, 'w')
  try {
    await writeParts(file, parts)
    if (status.isBlockDevice()) await file.sync()
  } finally {
    await file.close()
  }
}

async function writeParts(file: FileHandle, parts: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const part of parts) await writeAll(file, part)
}

async function statusOf(path: string): Promise<Stats | undefined> {
  try {
    return await stat(path)
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined
    throw error
  }
}
