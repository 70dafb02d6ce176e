import { getSystemErrorName } from 'node:util'
import { loadAddon, type NativeHandle } from './addon.js'
import { checkBorrowable, checkInteger } from './check-arguments.js'
import { closed } from './errors.js'

/** Writes to files, and syncs them while the event loop goes on. @public */
export interface SyncWriter {
  /**
   * Resolves when all bytes are on the disk. Only one write may run at a time. `file` is a descriptor that must stay open until then.
   * @throws the system's error, with its `code`; `ERR_NATIVE_CLOSED`; TypeError while another write is under way.
   */
  write(file: number, bytes: Uint8Array, atBytes: number): Promise<void>
  /** Waits for the running write. Idempotent. */
  close(): void
}

/**
 * Opens a writer for data that must be durable, such as a commit log. It does not wait behind other jobs of libuv's pool, such as a slow
 * name look-up, and costs less than a worker. It keeps the process alive until it is closed.
 *
 * On Linux, up to 16 KiB are copied to the page cache during the call, and the kernel syncs them by its asynchronous I/O. A process that has
 * opened a writer therefore takes some tens of milliseconds longer to end. Longer writes go to a native thread, and so do all for a while
 * after such a copy has had to wait.
 *
 * @returns undefined without the addon.
 * @example
 * ```ts
 * import { open } from 'node:fs/promises'
 * import { openSyncWriter } from '@dwcp/native-rdma/file'
 * const file = await open('/tmp/log', 'w')
 * const writer = openSyncWriter()
 * await writer?.write(file.fd, new Uint8Array(100), 0)
 * writer?.close()
 * await file.close()
 * ```
 * @public
 */
export function openSyncWriter(): SyncWriter | undefined {
  const found = loadAddon()
  if ('problem' in found) return undefined
  const { addon } = found
  let waiting: { readonly resolve: () => void; readonly reject: (reason: Error) => void } | undefined
  let handle: NativeHandle<'writer'> | string | undefined = addon.writerOpen((errorNumber) => {
    const { reject, resolve } = waiting ?? {}
    waiting = undefined
    if (errorNumber === 0) return resolve?.()
    const code = getSystemErrorName(-errorNumber)
    reject?.(Object.assign(new Error(`${code}: a write failed`), { code }))
  })
  if (typeof handle === 'string') return undefined
  return {
    write: (file, bytes, atBytes) =>
      new Promise((resolve, reject) => {
        checkInteger('file', file, -1, 2 ** 31 - 1)
        checkBorrowable({ bytes })
        checkInteger('atBytes', atBytes, 0, Number.MAX_SAFE_INTEGER)
        if (typeof handle !== 'object') return reject(closed('a writer'))
        if (waiting) return reject(new TypeError('another write is running: wait for its promise first'))
        waiting = { resolve, reject }
        addon.writerWrite(handle, file, bytes, atBytes)
      }),
    close() {
      if (typeof handle === 'object') addon.writerClose(handle)
      handle = undefined
      waiting?.reject(closed('a writer'))
    },
  }
}
