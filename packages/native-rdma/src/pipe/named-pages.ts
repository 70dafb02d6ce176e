// Pages that the target of a move finds on its own disks, and that its source then leaves out: docs/internals/wire/lacking.md.
import { isFloat64Array, isUint32Array } from 'node:util/types'
import { checkBytes } from '@dwcp/base'
import type { PageSource } from '@dwcp/interface'
import { checkInteger } from '../addon/check-arguments.js'
import { closed } from '../addon/errors.js'
import type { NativeHandle } from '../addon/native-handle.js'
import { MAX_DESCRIPTOR, NativeSource } from './page-ends.js'
import { requirePipes } from './pipe.js'

/** The pages that a target may put in place, by their names. It takes 17 bytes for each page. Wait for each use before the next. @public */
export interface PlacedPages extends Disposable {
  /** Says that the target may place these pages. A source leaves them out, and keeps their names. */
  expect(pages: Uint32Array): void
  /** Says that the target will not place these pages after all. */
  withdraw(pages: Uint32Array): void
  /**
   * @param origin - 0 or 1, by which `counts` tells the pages apart.
   * @returns false for a page that is not expected
   */
  add(pages: Uint32Array, names: Uint8Array, origin: number): boolean
  /**
   * Returns the pages that a source has left out and that the target will not have, each once. Until the first call, a source leaves out all.
   *
   * @param isLast - Whether the target will place no further page.
   */
  takeOwed(isLast: boolean): Uint32Array
  /** A source gives only the pages below this one until the last `takeOwed`. At first it gives none. */
  holdFrom(page: number): void
  /** Whether a source has come to a page that is held. */
  isAwaited(): boolean
  /** How many pages of each origin have been left out. */
  counts(): Uint32Array
}

/** The length of a name, and of the key. */
const NAME_BYTES = 16

const handles = new WeakMap<PlacedPages, NativeHandle<'placed pages'>>()

/**
 * Reads pages from any offsets of a file. Its runs give the name of each page in the place of its hash. What cannot be read becomes zeros.
 *
 * @param offsets - One for each page of the copy, in their order. That order is free if the sink is QEMU.
 * @param key - 16 random bytes that nobody knows who chooses the content of a page.
 * @public
 */
export function namingSource(descriptor: number, offsets: Float64Array, key: Uint8Array): PageSource {
  checkInteger('descriptor', descriptor, 0, MAX_DESCRIPTOR)
  checkLength('key', key, NAME_BYTES)
  if (!isFloat64Array(offsets)) throw new TypeError('offsets must be a Float64Array')
  let copied = 0
  const open: NativeSource['open'] = (addon, pages) => {
    const own = offsets.subarray(copied, copied + pages.length)
    if (own.length < pages.length || !own.every((offset) => Number.isSafeInteger(offset))) throw new RangeError('each page needs an offset')
    return addon.namingSource(descriptor, pages, own, key)
  }
  return new NativeSource(open, undefined, (pages) => void (copied += pages.length))
}

/** Opens an empty list. @param key - The one that the target's {@link namingSource} has. @throws `ERR_NATIVE_UNAVAILABLE` @public */
export function openPlacedPages(endPage: number, key: Uint8Array): PlacedPages {
  checkInteger('endPage', endPage, 0, 2 ** 32)
  checkLength('key', key, NAME_BYTES)
  const addon = requirePipes()
  const placed: PlacedPages = {
    add(pages, names, origin) {
      checkLength('names', names, countOf(pages) * NAME_BYTES)
      checkInteger('origin', origin, 0, 1)
      return addon.placedAdd(handleOf(placed), pages, names, origin)
    },
    expect: (pages) => void (countOf(pages) > 0 && addon.placedExpect(handleOf(placed), pages)),
    withdraw: (pages) => void (countOf(pages) > 0 && addon.placedWithdraw(handleOf(placed), pages)),
    takeOwed: (isLast) => addon.placedTakeOwed(handleOf(placed), isLast),
    holdFrom(page) {
      checkInteger('page', page, 0, 2 ** 32)
      addon.placedHoldFrom(handleOf(placed), page)
    },
    isAwaited: () => addon.placedIsAwaited(handleOf(placed)),
    counts: () => addon.placedCounts(handleOf(placed)),
    [Symbol.dispose]() {
      if (handles.has(placed)) addon.placedClose(handleOf(placed))
      handles.delete(placed)
    },
  }
  handles.set(placed, addon.placedCreate(endPage, key))
  return placed
}

export function handleOf(placed: PlacedPages): NativeHandle<'placed pages'> {
  const handle = handles.get(placed)
  if (handle === undefined) throw closed('the list of placed pages')
  return handle
}

export function countOf(pages: Uint32Array): number {
  if (!isUint32Array(pages)) throw new TypeError('pages must be a Uint32Array')
  return pages.length
}

export function checkLength(name: string, bytes: Uint8Array, lengthBytes: number): void {
  checkBytes(name, bytes)
  if (bytes.length !== lengthBytes) throw new RangeError(`${name} must have ${lengthBytes} bytes`)
}
