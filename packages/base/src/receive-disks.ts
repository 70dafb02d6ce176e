// The caller's side of the operation `export-disks`. Pages bundle this file too, so it loads Node's modules only when it runs.
import type { Hash } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { DwcpError } from '@dwcp/interface'
import { isSystemError, messageOf } from './error-text.js'

/** An event of that operation. */
export interface DiskBytes {
  readonly name: string
  readonly offset: number
  readonly data: string
}

/** Its result. */
export interface SentDisks {
  readonly disks: readonly { readonly name: string; readonly sizeBytes: number; readonly digest: string }[]
}

/** The result for the caller, who has the files. */
export type ReceivedDisks<Result> = Omit<Result, 'disks'> & { disks: { path: string; sizeBytes: number; fileBytes: number }[] }

/** A node chooses the names, so they must not lead out of the folder. */
const NAME = /^[a-z][a-z\d-]*\.qcow2$/

/** Adds an event to the `digest` of its file. */
export const hashDiskBytes = (hash: Hash, offset: number, bytes: Uint8Array): Hash =>
  hash.update(`${offset} ${bytes.length}\n`).update(bytes)

/**
 * Writes the disks that `call` gets into a folder. They have their names only when all are verified and synced, and replace no file.
 * After an error nothing is left.
 *
 * @throws `ERR_CORE_FILE`, `ERR_CORE_DISKS`, and the errors of `call`
 */
export async function receiveDisks<Result extends SentDisks>(
  folder: string,
  call: (onEvent: (event: DiskBytes) => Promise<void>) => Promise<Result>,
  onProgress?: (progress: { writtenBytes: number }) => unknown,
): Promise<ReceivedDisks<Result>> {
  if (globalThis.process?.getBuiltinModule === undefined)
    throw new DwcpError('ERR_CORE_FILE', 'an export writes files, so it needs Node.js')
  const fs = process.getBuiltinModule('node:fs/promises')
  const { createHash, randomUUID } = process.getBuiltinModule('node:crypto')
  const paths = process.getBuiltinModule('node:path')
  const directory = paths.resolve(folder)
  const cannotWrite = (cause: unknown): never => {
    throw new DwcpError('ERR_CORE_FILE', `the disks cannot be written to ${directory}: ${messageOf(cause)}`, { cause })
  }
  const damaged = (): Error => new DwcpError('ERR_CORE_DISKS', 'the disks have not arrived as they were sent: export them again')
  const requireFree = async (path: string): Promise<void> => {
    if (await fs.lstat(path).catch(() => undefined)) throw new Error(`${path} exists, and an export replaces no file`)
  }
  const files = new Map<string, { readonly part: string; readonly handle: FileHandle; readonly hash: Hash }>()
  let writtenBytes = 0
  const write = async ({ data, name, offset }: DiskBytes): Promise<void> => {
    let file = files.get(name)
    if (file === undefined) {
      if (!NAME.test(name)) throw new Error(`${JSON.stringify(name)} is not the name of a disk`)
      await requireFree(paths.join(directory, name))
      const part = paths.join(directory, `.dwcp-${randomUUID()}.part`)
      file = { part, handle: await fs.open(part, 'wx', 0o600), hash: createHash('sha256') }
      files.set(name, file)
    }
    const bytes = Buffer.from(data, 'base64')
    hashDiskBytes(file.hash, offset, bytes)
    for (let at = 0; at < bytes.length;) at += (await file.handle.write(bytes, at, bytes.length - at, offset + at)).bytesWritten
    writtenBytes += bytes.length
  }
  const placed: string[] = []
  const place = async (part: string, path: string): Promise<void> => {
    // Only a link fails if the name was taken meanwhile, but some file systems have none.
    await fs.link(part, path).catch(async (error: unknown) => {
      await requireFree(path)
      await (isSystemError(error, 'EPERM', 'ENOTSUP', 'ENOSYS', 'EISDIR') ? fs.rename(part, path) : Promise.reject(error))
    })
    placed.push(path)
  }
  const made = await fs.mkdir(directory, { recursive: true, mode: 0o700 }).catch(cannotWrite)
  let writing: Promise<unknown> = Promise.resolve()
  let isOver = false
  let isWhole = false
  try {
    const result = await call(async (event) => {
      // An event may still come after a cancellation.
      if (isOver) return
      await (writing = writing.then(() => write(event).catch(cannotWrite)))
      await onProgress?.({ writtenBytes })
    })
    await writing
    const disks = []
    for (const { digest, name, sizeBytes } of result.disks) {
      const file = files.get(name)
      if (file === undefined || file.hash.digest('hex') !== digest) throw damaged()
      await file.handle.sync().catch(cannotWrite)
      disks.push({ part: file.part, path: paths.join(directory, name), sizeBytes, fileBytes: (await file.handle.stat()).size })
    }
    // The first disk comes last, so a folder that has it has all.
    for (const { part, path } of disks.toReversed()) await place(part, path).catch(cannotWrite)
    if (process.platform !== 'win32') {
      const opened = await fs.open(directory)
      await opened
        .sync()
        .finally(() => opened.close())
        .catch(cannotWrite)
    }
    isWhole = true
    return { ...result, disks: disks.map(({ part: _part, ...disk }) => disk) }
  } finally {
    isOver = true
    await writing.catch(() => undefined)
    for (const { handle, part } of files.values()) await handle.close().finally(() => fs.rm(part, { force: true }))
    if (!isWhole) for (const path of placed) await fs.rm(path)
    if (!isWhole && made !== undefined) await fs.rmdir(directory).catch(() => undefined)
  }
}
