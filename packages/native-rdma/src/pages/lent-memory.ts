import { isArrayBuffer } from 'node:util/types'
import { type Addon, addonWith, loadAddon, type NativeHandle } from '../addon/addon.js'
import { checkBorrowable, checkInteger } from '../addon/check-arguments.js'
import { unavailable } from '../addon/errors.js'
import { runJob } from '../addon/native-job.js'
import { DIGEST_BYTES } from '../hash/hash-contract.js'
import { checkPageBytes, checkPageNumbers } from './page-arguments.js'
import type { LentMemory } from './page-image-types.js'

/** The owner's handle of a lent memory. @public */
export interface MemoryLoan {
  /**
   * Gives the memory with its present length, since it may have grown.
   *
   * @throws `ERR_NATIVE_UNAVAILABLE` if it has moved or the loan has ended. Jobs cannot use it any more.
   */
  renew(): LentMemory
  /**
   * Ends the loan, after waiting some milliseconds for the jobs that use the memory. Idempotent. It also happens before the owner's thread
   * frees the memory.
   */
  end(): void
}

/** Pages copied out of a memory. @public */
export interface PageCopy {
  /** The number of copied pages, which are those that held anything but zeros. */
  readonly count: number
  /** The XXH3-128 of each requested page, 16 bytes each. */
  readonly hashes: Uint8Array
  /** For each requested page, 1 if it was copied and 0 if it held only zeros. */
  readonly held: Uint8Array
}

/**
 * Lends a WebAssembly memory of this thread to native jobs. The caller must keep the memory itself, not only its buffer, alive until the
 * loan has ended.
 *
 * @param memory - Gives the memory's present buffer, which is replaced when the memory grows.
 * @param reachBytes - The largest size that the memory may reach during the loan.
 * @returns undefined without the addon, or if the memory could move when it grows.
 *
 * @example
 * ```ts
 * import { changedPages, lendMemory } from '@dwcp/native-rdma/memory'
 * const memory = new WebAssembly.Memory({ initial: 1, maximum: 16 })
 * const loan = lendMemory(() => memory.buffer, 16 * 65_536)
 * if (loan !== undefined) console.log(await changedPages(loan.renew(), new Uint8Array(0), { pageBytes: 4096 }))
 * loan?.end()
 * ```
 * @public
 */
export function lendMemory(memory: () => ArrayBuffer, reachBytes: number): MemoryLoan | undefined {
  checkInteger('reachBytes', reachBytes, 0, Number.MAX_SAFE_INTEGER)
  const { addon } = addonWith('hash')
  const loan: NativeHandle<'loan'> | undefined = addon?.memoryLend(bufferOf(memory), reachBytes)
  if (addon === undefined || loan === undefined) return undefined
  return {
    renew() {
      const now = bufferOf(memory)
      if (!addon.memoryExtend(loan, now)) throw unavailable('a lent memory', 'it has moved or was taken back')
      return { lent: addon.memoryNumber(loan), lengthBytes: now.byteLength }
    },
    end: () => addon.memoryTakeBack(loan),
  }
}

/**
 * Copies pages out of a lent memory, without those that hold only zeros, one after the other, and hashes the copies. It is one job on
 * another thread. The owner may write to the pages meanwhile; each word is then copied in either its old or its new version.
 *
 * @param into - The target, which must have room for all pages from `offsetBytes` on. Do not use it until the promise settles.
 * @throws `ERR_NATIVE_UNAVAILABLE` if the loan has ended, or the memory ends before one of the pages.
 * @public
 */
export async function copyPages(
  memory: LentMemory,
  pages: Uint32Array,
  into: Uint8Array,
  options: { readonly pageBytes: number; readonly offsetBytes: number; readonly signal?: AbortSignal },
): Promise<PageCopy> {
  const { pageBytes, offsetBytes, signal } = options
  checkLent(memory, pageBytes)
  checkPageNumbers('pages', pages)
  checkBorrowable({ into })
  checkInteger('offsetBytes', offsetBytes, 0, Number.MAX_SAFE_INTEGER)
  const roomBytes = into.length - offsetBytes
  if (roomBytes < pages.length * pageBytes)
    throw new RangeError(`${pages.length} pages of ${pageBytes} bytes do not fit into ${roomBytes} bytes`)
  const numbers = new Uint8Array(pages.buffer, pages.byteOffset, pages.byteLength)
  const result = await runJob('a lent memory', into.length, signal, (stop) =>
    requireAddon().memoryCopy(numbers, into, memory.lent, pageBytes, offsetBytes, stop),
  )
  const hashesEnd = 4 + pages.length * DIGEST_BYTES
  const count = new DataView(result.buffer, result.byteOffset).getUint32(0, true)
  return { count, hashes: result.subarray(4, hashesEnd), held: result.subarray(hashesEnd) }
}

/**
 * Finds the pages of a lent memory whose hashes have changed, in ascending order. It runs in jobs on other threads.
 *
 * @param known - The earlier XXH3-128 of each page from the first on, 16 bytes each. Pages without one count as changed.
 * @throws `ERR_NATIVE_UNAVAILABLE` if the loan has ended.
 * @public
 */
export async function changedPages(
  memory: LentMemory,
  known: Uint8Array,
  options: { readonly pageBytes: number; readonly first?: number; readonly count?: number; readonly signal?: AbortSignal },
): Promise<Uint32Array> {
  const { pageBytes, first = 0, signal } = options
  checkLent(memory, pageBytes)
  checkInteger('first', first, 0, 2 ** 32)
  const count = options.count ?? Math.max(0, Math.floor(memory.lengthBytes / pageBytes) - first)
  checkInteger('count', count, 0, Number.MAX_SAFE_INTEGER)
  checkBorrowable({ known })
  const found = await runJob('a lent memory', memory.lengthBytes, signal, (stop) =>
    requireAddon().memoryChanged(known, memory.lent, pageBytes, first, count, stop),
  )
  return new Uint32Array(found.buffer, found.byteOffset, found.length / 4)
}

function bufferOf(memory: () => ArrayBuffer): ArrayBuffer {
  const buffer = memory()
  if (!isArrayBuffer(buffer)) throw new TypeError('memory must give an ArrayBuffer')
  return buffer
}

function checkLent(memory: LentMemory, pageBytes: number): void {
  checkInteger('memory.lent', memory.lent, 0, 2 ** 32 - 1)
  checkPageBytes(pageBytes)
}

/** The addon is always there for a lent memory, since only the addon can lend one. */
function requireAddon(): Addon {
  const found = loadAddon()
  if ('problem' in found) throw unavailable('a lent memory', found.problem)
  return found.addon
}
