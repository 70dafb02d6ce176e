import { open, rm } from 'node:fs/promises'
import { disposeOnError, renameOver, syncDirectory } from '@dwcp/base'

/** A file that is being written. */
export interface OpenFile {
  write(bytes: Uint8Array): Promise<void>
  /** Waits until the written bytes are on stable storage. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** The steps in which this package writes files. Tests simulate a crash at each of them. */
export interface Disk {
  /** Creates a file that only its owner can read, whatever the umask is. */
  create(path: string): Promise<OpenFile>
  /** Opens such a file to write at its end, and creates it if there is none. */
  append(path: string): Promise<OpenFile>
  rename(from: string, to: string): Promise<void>
  syncDirectory(path: string): Promise<void>
  remove(path: string): Promise<void>
}

const OWNER_ONLY = 0o600

async function openPrivate(path: string, flags: string): Promise<OpenFile> {
  const file = await open(path, flags, OWNER_ONLY)
  await disposeOnError(file, () => file.chmod(OWNER_ONLY))
  return { write: (bytes) => file.writeFile(bytes), sync: () => file.sync(), close: () => file.close() }
}

export const nodeDisk: Disk = {
  create: (path) => openPrivate(path, 'wx'),
  append: (path) => openPrivate(path, 'a'),
  rename: renameOver,
  syncDirectory,
  remove: (path) => rm(path, { force: true }),
}
