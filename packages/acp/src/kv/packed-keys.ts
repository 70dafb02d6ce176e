import { firstWhere } from './binary-search.js'
import { KV_LIMITS } from './command.js'
import { KvReader } from './kv-codec.js'
import type { KvEntry } from './reply.js'
import type { Span } from './selection.js'

/** The records of one frame of a snapshot, in the order of their keys. */
interface Page {
  /** No key of the page is lower, and all keys of earlier pages are. */
  readonly firstKey: string
  readonly bytes: Uint8Array
  /** Where each record starts and ends, in pairs. */
  readonly bounds: Uint32Array
  /** 1 for each record that was taken out. */
  readonly taken: Uint8Array
  takenBytes: number
}

interface Found {
  readonly key: string
  readonly at: number
  /** Undefined if the page lacks the key. */
  readonly place: number | undefined
}

/** Reads the fields of a version that follow its key. The value is a view of the reader's bytes. */
export function readVersion(reader: KvReader, key: string, revision: number, version: number): Version {
  if (version === 0) return { key, value: undefined, revision, createRevision: 0, version, lease: 0 }
  const value = reader.view(KV_LIMITS.valueBytes, 'value')
  return { key, value, revision, createRevision: reader.number(), version, lease: reader.number() }
}

/**
 * The keys of a snapshot that have not been written since, still in the snapshot's encoding. Making objects of a million keys would take
 * most of the time of a restart, and twice the memory. Finding a key takes two binary searches.
 */
export class PackedKeys {
  readonly #pages: Page[]
  /** The first keys once more, so that the search for a page touches less memory. */
  readonly #firstKeys: string[]
  /** The result of the last search. A write looks for its key three times. */
  #found: Found | undefined

  constructor(pages: Page[] = []) {
    this.#pages = pages
    this.#firstKeys = pages.map(({ firstKey }) => firstKey)
  }

  /** Adds records that were checked, and whose keys ascend from behind all others. It keeps `bytes`. */
  add(bytes: Uint8Array, bounds: readonly number[]): void {
    this.#found = undefined
    if (bounds.length === 0) return
    const firstKey = keyAt(bytes, bounds[0] ?? 0)
    this.#pages.push(pageOf(firstKey, bytes, bounds))
    this.#firstKeys.push(firstKey)
  }

  get(key: string): Version | undefined {
    const { at, place } = this.#find(key)
    const page = this.#pages[at]
    return page && place !== undefined ? versionAt(page, place) : undefined
  }

  /** Removes a key, and returns it. */
  take(key: string): Version | undefined {
    const { at, place } = this.#find(key)
    const page = this.#pages[at]
    if (page === undefined || place === undefined) return undefined
    this.#found = undefined
    page.taken[place] = 1
    page.takenBytes += recordAt(page, place).length
    if (2 * page.takenBytes > page.bytes.length) this.#pages[at] = repacked(page)
    return versionAt(page, place)
  }

  /** Yields the keys of a span, in order. None may be taken meanwhile. */
  *within({ from, to }: Span): Generator<Version, void, undefined> {
    const first = this.#pageOf(from)
    for (let at = first, page = this.#pages[at]; page !== undefined; at += 1, page = this.#pages[at]) {
      if (to !== undefined && page.firstKey >= to) return
      for (let place = at === first ? placeIn(page, from) : 0; place < page.taken.length; place += 1) {
        if (to !== undefined && compareKey(page, place, to) >= 0) return
        if (page.taken[place] === 0) yield versionAt(page, place)
      }
    }
  }

  /** The copy shares the records, so it takes one byte for each key. */
  copy(): PackedKeys {
    return new PackedKeys(this.#pages.map((page) => ({ ...page, taken: page.taken.slice() })))
  }

  #find(key: string): Found {
    if (this.#found?.key === key) return this.#found
    const at = this.#pageOf(key)
    const page = this.#pages[at]
    this.#found = { key, at, place: page && find(page, key) }
    return this.#found
  }

  /** The last page that starts at or before `key`, or the first. */
  #pageOf(key: string): number {
    return firstWhere(1, this.#pages.length, (at) => (this.#firstKeys[at] ?? key) > key) - 1
  }
}

function pageOf(firstKey: string, bytes: Uint8Array, bounds: readonly number[]): Page {
  return { firstKey, bytes, bounds: new Uint32Array(bounds), taken: new Uint8Array(bounds.length / 2), takenBytes: 0 }
}

/** Frees the memory of the records that were taken. */
function repacked(page: Page): Page {
  const records = [...page.taken].flatMap((isTaken, place) => (isTaken ? [] : [recordAt(page, place)]))
  const bytes = new Uint8Array(records.reduce((sum, { length }) => sum + length, 0))
  const bounds: number[] = []
  for (const record of records) {
    const start = bounds.at(-1) ?? 0
    bytes.set(record, start)
    bounds.push(start, start + record.length)
  }
  return pageOf(page.firstKey, bytes, bounds)
}

const recordAt = ({ bounds, bytes }: Page, place: number): Uint8Array => bytes.subarray(bounds[2 * place], bounds[2 * place + 1])

const keyAt = (bytes: Uint8Array, offset: number): string => new KvReader(bytes, offset).text(KV_LIMITS.keyBytes, 'key')

function versionAt({ bounds, bytes }: Page, place: number): Version {
  const reader = new KvReader(bytes, bounds[2 * place])
  return readVersion(reader, reader.text(KV_LIMITS.keyBytes, 'key'), reader.number(), reader.number())
}

function find(page: Page, key: string): number | undefined {
  const place = placeIn(page, key)
  return page.taken[place] === 0 && compareKey(page, place, key) === 0 ? place : undefined
}

/** The position of `key` in a page, or of the first key behind it. */
const placeIn = (page: Page, key: string): number => firstWhere(0, page.taken.length, (at) => compareKey(page, at, key) >= 0)

/** Compares a record's key with another one as JavaScript does. Short keys in ASCII are not decoded for that. */
function compareKey({ bounds, bytes }: Page, place: number, key: string): number {
  const start = bounds[2 * place] ?? 0
  const length = bytes[start] ?? 0
  for (let at = 0; length < 0x80; at += 1) {
    if (at === length || at === key.length) return length - key.length
    const byte = bytes[start + 1 + at] ?? 0
    if (byte >= 0x80) break
    if (byte !== key.charCodeAt(at)) return byte - key.charCodeAt(at)
  }
  const own = keyAt(bytes, start)
  return own < key ? -1 : Number(own > key)
}

/** A key as one revision wrote it. If that deleted it, `value` is undefined, and `createRevision`, `version` and `lease` are 0. */
export interface Version extends Omit<KvEntry, 'value'> {
  readonly value: Uint8Array | undefined
}
