// Pages that a pipe does not carry, because the receiver can read them from its own disks: docs/internals/wire/lacking.md.
import { isFloat64Array } from 'node:util/types'
import { checkBytes } from '@dwcp/base'
import type { PageSink, PageSource } from '@dwcp/interface'
import { checkInteger } from '../addon/check-arguments.js'
import { closed } from '../addon/errors.js'
import { checkLength } from './named-pages.js'
import { MAX_DESCRIPTOR, NativeSink, NativeSource, plainError } from './page-ends.js'
import { errorOf, ownSink, ownSource, requirePipes } from './pipe.js'

/** The sender's index of the pages that the receiver's disks seem to have. It takes 12 bytes for each. @public */
export interface DiskIndex extends Disposable {
  /** Returns a source whose runs refer to those pages instead of carrying them. Use it with one pipe only. */
  referring(source: PageSource): PageSource
}

/** The receiver's end of references. Its methods must not be called during a run. @public */
export interface ReferredPages extends Disposable {
  /** How many references have given their pages. */
  readonly foundPages: number
  /** How many pages have last come as a reference whose place had other content, or could not be read in time. */
  readonly missingPages: number
  /** Says where the next places lie in a file, which the caller may close. Each offset stands for 16 places, and 0 for none. */
  add(descriptor: number, offsets: Float64Array): void
  /** Returns a sink that takes references. `sink` gets zeros for a page that is missing. */
  resolving(sink: PageSink): PageSink
  /** Refuses all further references, and returns the missing pages in ascending order. */
  end(): Uint32Array
}

const KEY_BYTES = 32
const HINT_BYTES = 6
/** `kPlaceBits` of native/pipe/disk_references.h. */
const MAX_PLACES = 2 ** 24
const MAX_WAIT_MS = 3_600_000

/**
 * Builds an index on another thread.
 *
 * @param hints - The first 6 bytes of the XXH3-128 of each place, or zeros. Wrong ones only cost bytes.
 * @param options - `key` has 32 random bytes that serve one pipe, and that nobody knows who chooses the content of a page. Only the pages
 * from `firstPage` up to `endPage` are referred to.
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export async function openDiskIndex(
  hints: Uint8Array,
  { endPage, firstPage, key }: { readonly key: Uint8Array; readonly firstPage: number; readonly endPage: number },
): Promise<DiskIndex> {
  checkBytes('hints', hints)
  checkInteger('the number of hints', hints.length / HINT_BYTES, 0, MAX_PLACES)
  checkLength('key', key, KEY_BYTES)
  checkInteger('firstPage', firstPage, 0, 2 ** 32)
  checkInteger('endPage', endPage, firstPage, 2 ** 32)
  const addon = requirePipes()
  const index = addon.diskIndexCreate(key, firstPage, endPage)
  await addon.diskIndexFill(hints, index).catch((error: unknown) => Promise.reject(errorOf(error, plainError)))
  const held = untilClosed('the index of the disks', index, (handle) => addon.diskIndexClose(handle))
  return {
    referring(source) {
      const { open, refusal } = ownSource(source)
      return new NativeSource((_, pages) => addon.referringSource(open(addon, pages), held.get()), refusal)
    },
    [Symbol.dispose]: held.close,
  }
}

/**
 * Opens the receiver's end, which has no places yet.
 *
 * @param options - `key` is the sender's. The threads together may wait `pageWaitMs` for the disks for each page that they find, and
 * `longestWaitMs` beyond that. Afterwards they read no more, so all further references are missing.
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export function openReferredPages(
  endPage: number,
  { key, longestWaitMs, pageWaitMs }: { readonly key: Uint8Array; readonly pageWaitMs: number; readonly longestWaitMs: number },
): ReferredPages {
  checkInteger('endPage', endPage, 0, 2 ** 32)
  checkLength('key', key, KEY_BYTES)
  checkInteger('pageWaitMs', Math.ceil(pageWaitMs), 0, MAX_WAIT_MS)
  checkInteger('longestWaitMs', longestWaitMs, 0, MAX_WAIT_MS)
  const addon = requirePipes()
  const referred = addon.referredCreate(key, endPage, pageWaitMs * 1e6, longestWaitMs * 1e6)
  const held = untilClosed('the referred pages', referred, (handle) => addon.referredClose(handle))
  return {
    get foundPages() {
      return Number(addon.referredCounts(held.get())[0])
    },
    get missingPages() {
      return Number(addon.referredCounts(held.get())[1])
    },
    add(descriptor, offsets) {
      checkInteger('descriptor', descriptor, 0, MAX_DESCRIPTOR)
      if (!isFloat64Array(offsets)) throw new TypeError('offsets must be a Float64Array')
      addon.referredAdd(held.get(), descriptor, offsets)
    },
    resolving(sink) {
      const { onWritten, open, refusal } = ownSink(sink)
      return new NativeSink(() => addon.resolvingSink(open(addon), held.get()), refusal, onWritten)
    },
    end: () => addon.referredEnd(held.get()),
    [Symbol.dispose]: held.close,
  }
}

/** The addon must never get a handle that has been closed. */
function untilClosed<Handle>(what: string, handle: Handle, close: (handle: Handle) => void): { get: () => Handle; close: () => void } {
  let isOpen = true
  return {
    get() {
      if (!isOpen) throw closed(what)
      return handle
    },
    close() {
      if (isOpen) close(handle)
      isOpen = false
    },
  }
}
