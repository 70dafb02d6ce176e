import { open, rm } from 'node:fs/promises'
import { disposeOnError, renameOver, syncDirectory } from '@dwcp/base'

/** A temporary file that later replaces the real one. */
export interface DraftFile {
  write(bytes: Uint8Array): Promise<void>
  /** Waits until the written bytes are on stable storage. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** The steps in which this package writes files. Tests simulate a crash at each of them. */
export interface Disk {
  /** Creates a file that only its owner can read, whatever the umask is. */
  create(path: string): Promise<DraftFile>
  rename(from: string, to: string): Promise<void>
  syncDirectory(path: string): Promise<void>
  remove(path: string): Promise<void>
}

const OWNER_ONLY = 0o600

export const nodeDisk: Disk = {
  async create(path) {
    const file = await open(path, 'wx', OWNER_ONLY)
    await disposeOnError(file, () => file.chmod(OWNER_ONLY))
    return { write: (bytes) => file.writeFile(bytes), sync: () => file.sync(), close: () => file.close() }
  },
  rename: renameOver,
  syncDirectory,
  remove: (path) => rm(path, { force: true }),
}
