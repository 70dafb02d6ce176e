import { type FileHandle, mkdir, open, readdir, unlink } from 'node:fs/promises'
import { readInto, renameOver, syncDirectory, writeAll } from '@dwcp/base'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import type { HdeErrorCode } from '../errors.js'

/** All calls that read or change a store's directory. A test can replace them, to simulate a crash at each. */
export interface StoreFiles {
  /** Creates the directory if needed, and locks it until disposed. @throws `ERR_HDE_STORE_LOCKED` if another process has it. */
  lock(directory: string): Promise<AsyncDisposable>
  open(path: string, flags: 'r' | 'wx'): Promise<StoreFile>
  rename(from: string, to: string): Promise<void>
  unlink(path: string): Promise<void>
  list(directory: string): Promise<readonly string[]>
  /** Makes new and changed file names of a directory durable. */
  syncDirectory(directory: string): Promise<void>
}

export interface StoreFile {
  /** Appends all of the bytes. */
  write(bytes: Uint8Array): Promise<void>
  /** Returns `lengthBytes` bytes, or fewer if the file ends before. */
  read(offset: number, lengthBytes: number): Promise<Uint8Array>
  size(): Promise<number>
  sync(): Promise<void>
  close(): Promise<void>
}

export const diskFiles: StoreFiles = {
  async lock(directory) {
    await mkdir(directory, { recursive: true })
    const code: HdeErrorCode = 'ERR_HDE_STORE_LOCKED'
    return lockDirectory(directory, code)
  },
  open: async (path, flags) => storeFile(await open(path, flags, 0o600)),
  rename: renameOver,
  unlink,
  list: (directory) => readdir(directory),
  syncDirectory,
}

function storeFile(handle: FileHandle): StoreFile {
  return {
    write: (bytes) => writeAll(handle, bytes),
    async read(offset, lengthBytes) {
      const bytes = Buffer.allocUnsafeSlow(lengthBytes)
      return bytes.subarray(0, await readInto(handle, offset, bytes))
    },
    size: async () => (await handle.stat()).size,
    sync: () => handle.datasync(),
    close: () => handle.close(),
  }
}
