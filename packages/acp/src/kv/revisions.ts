import { firstWhere } from './binary-search.js'
import { malformed } from './kv-codec.js'
import { compactedError, futureRevisionError } from './kv-error.js'
import { PackedKeys, type Version } from './packed-keys.js'
import { isWithin, type Span } from './selection.js'
import { apart, Slab } from './slab.js'
import { SortedKeys } from './sorted-keys.js'

interface Linked extends Version {
  value: Uint8Array | undefined
  /** The version before this one, while that can still be read. */
  previous: Linked | undefined
  isNewest: boolean
}

/** The state at `revision` while it is being read. `dropped` has its versions that were compacted meanwhile. */
interface Capture {
  readonly revision: number
  readonly dropped: Map<string, Version>
}

/** What a version counts besides its key and value. It must be the same on all members, so that they refuse the same writes. */
const VERSION_BYTES = 64
const ABSENT: Version = { key: '', value: undefined, revision: 0, createRevision: 0, version: 0, lease: 0 }

/**
 * All keys in all kept revisions. The newest version of each key links to the older ones. The history is in the order of the writes.
 *
 * ```
 * newest:   a@7 ─▶ a@3      b@5      c@6 (deleted) ─▶ c@2
 * history:  a@3  b@5  c@6  a@7                  compacted: 2
 * ```
 */
export class Revisions {
  readonly #newest = new Map<string, Linked>()
  /** The keys of `#newest`, sorted. Most writes change existing keys and do not touch this. */
  readonly #keys = new SortedKeys()
  /** The keys that have not been written since the snapshot that this was read from. None of them is in `#newest`. */
  readonly #packed = new PackedKeys()
  /** The references are weak, because the reader of a snapshot may abandon it. */
  readonly #captures = new Set<WeakRef<Capture>>()
  #history: Linked[] = []
  /** The first place in the history that is not compacted. */
  #start = 0
  #revision = 0
  #compacted = 0
  #bytes = 0
  /** The values are forgotten in the order in which they were written, as a slab needs it. */
  readonly #values = new Slab()

  /** The revision of the latest write. 0 before the first one. */
  get revision(): number {
    return this.#revision
  }

  /** The oldest revision that can be read. Changes can be read from the one after it. */
  get compacted(): number {
    return this.#compacted
  }

  /** The bytes of all kept versions. */
  get bytes(): number {
    return this.#bytes
  }

  static bytesOf(key: string, value: Uint8Array | undefined): number {
    return VERSION_BYTES + key.length + (value?.length ?? 0)
  }

  /** The newest version of a key. Undefined if it does not exist. */
  get(key: string): Version | undefined {
    const newest = this.#newest.get(key) ?? this.#packed.get(key)
    return newest?.value === undefined ? undefined : newest
  }

  /** The keys that exist at `revision`, in order. It also passes over deleted keys and newer versions that are kept. */
  within(span: Span, revision: number = this.#revision): Generator<Version, void, undefined> {
    return merged(this.#packed.within(span), this.#keys.within(span), (key) => at(this.#newest.get(key), revision))
  }

  /** Begins a new revision for the next writes, and returns it. */
  advance(): number {
    this.#revision += 1
    return this.#revision
  }

  /** Writes a key in the current revision. The value is copied. */
  put(key: string, value: Uint8Array, lease: number): void {
    const old = this.get(key)
    const revision = this.#revision
    this.append({
      key,
      value,
      revision,
      createRevision: old?.createRevision ?? revision,
      version: (old?.version ?? 0) + 1,
      lease,
    })
  }

  delete(key: string): void {
    this.append({ key, value: undefined, revision: this.#revision, createRevision: 0, version: 0, lease: 0 })
  }

  /** The value is copied. */
  append(version: Version): void {
    const { key } = version
    const known = this.#newest.get(key)
    const packed = known ? undefined : this.#packed.take(key)
    const previous = packed ? linkedTo(undefined, packed) : known
    const linked = linkedTo(previous, version)
    if (version.value) linked.value = this.#values.copy(version.value)
    if (previous) previous.isNewest = false
    this.#bytes += Revisions.bytesOf(version.key, version.value)
    this.#newest.set(key, linked)
    if (known === undefined) this.#keys.add(key)
    if (version.revision <= this.#compacted) return
    if (version.revision < (this.#history.at(-1)?.revision ?? 0)) throw malformed('a history that goes back')
    this.#history.push(linked)
  }

  /** Adds compacted versions as {@link PackedKeys.add} takes them, before any is appended. `countedBytes` is their sum by `bytesOf`. */
  addPacked(bytes: Uint8Array, bounds: readonly number[], countedBytes: number): void {
    this.#packed.add(bytes, bounds)
    this.#bytes += countedBytes
  }

  /** The place in the history where the changes of `revision` and later start. */
  #placeOf(revision: number): number {
    return firstWhere(this.#start, this.#history.length, (place) => (this.#history[place]?.revision ?? revision) >= revision)
  }

  /**
   * The writes to keys of `span` from revision `from` on, in order, up to the end of the revision that reaches `limitBytes`.
   *
   * @returns the writes, and the revision to continue from.
   */
  changes(span: Span, from: number, limitBytes: number): { readonly versions: readonly Version[]; readonly next: number } {
    this.assertKept(from - 1)
    const versions: Version[] = []
    let bytes = 0
    for (let place = this.#placeOf(from); place < this.#history.length; place += 1) {
      const version = this.#history[place]
      if (version === undefined) break
      if (bytes >= limitBytes && version.revision !== versions.at(-1)?.revision) return { versions, next: version.revision }
      if (!isWithin(version.key, span)) continue
      versions.push(version)
      bytes += Revisions.bytesOf(version.key, version.value)
    }
    return { versions, next: this.#revision + 1 }
  }

  /** Throws `ERR_KV_COMPACTED` or `ERR_KV_FUTURE_REVISION` if the state at `revision` cannot be read. */
  assertKept(revision: number): void {
    if (revision < this.#compacted) throw compactedError(revision, this.#compacted)
    if (revision > this.#revision) throw futureRevisionError(revision, this.#revision)
  }

  /** Deletes the history before `revision`. The time it takes grows with the number of writes in it. */
  compact(revision: number): void {
    for (; this.#start < this.#history.length; this.#start += 1) {
      const version = this.#history[this.#start]
      if (version === undefined || version.revision > revision) break
      const { previous } = version
      // The bytes of a deletion were subtracted when it was compacted itself.
      if (previous?.value !== undefined) this.#bytes -= Revisions.bytesOf(previous.key, previous.value)
      if (previous) this.#drop(previous)
      version.previous = undefined
      if (version.value !== undefined) {
        // A newest version may stay for years, so it gets memory of its own. Otherwise it would keep that of its neighbours.
        if (version.isNewest) version.value = apart(version.value)
        continue
      }
      this.#bytes -= Revisions.bytesOf(version.key, undefined)
      if (!version.isNewest) continue
      this.#drop(version)
      this.#newest.delete(version.key)
      this.#keys.delete(version.key)
    }
    if (this.#start * 2 > this.#history.length) {
      this.#history = this.#history.slice(this.#start)
      this.#start = 0
    }
    this.#compacted = Math.max(this.#compacted, revision)
  }

  #drop(version: Version): void {
    for (const reference of this.#captures) {
      const capture = reference.deref()
      if (capture === undefined) this.#captures.delete(reference)
      else if (version.revision <= capture.revision) capture.dropped.set(version.key, version)
    }
  }

  /** Continues from a later revision, without history. */
  continueAt(revision: number): void {
    this.compact(this.#revision)
    this.#revision = revision
    this.#compacted = revision
  }

  /**
   * The state at `revision` and all writes since, which is enough to restore this. It copies only lists of references, and finds the
   * versions while `base` is read, so that writes need not wait. For a key that did not exist at `revision`, `base` has one without a value.
   */
  capture(revision: number = this.#compacted): { readonly base: Iterable<Version>; readonly history: readonly Version[] } {
    const everything: Span = { from: '', to: undefined }
    const capture: Capture = { revision, dropped: new Map() }
    const reference = new WeakRef(capture)
    const captures = this.#captures.add(reference)
    const find = (key: string): Version | undefined => at(this.#newest.get(key), revision) ?? capture.dropped.get(key)
    const versions = merged(this.#packed.copy().within(everything), this.#keys.copy().within(everything), find, ABSENT)
    return { base: followedBy(versions, () => captures.delete(reference)), history: this.#history.slice(this.#placeOf(revision + 1)) }
  }

  /** An empty store at `revision`. Versions that are appended up to `compacted` become its state there, and later ones its history. */
  static startingAt(revision: number, compacted: number): Revisions {
    const revisions = new Revisions()
    revisions.#revision = revision
    revisions.#compacted = compacted
    return revisions
  }
}

function linkedTo(previous: Linked | undefined, { key, value, revision, createRevision, version, lease }: Version): Linked {
  // The versions of a key share one string.
  return { key: previous?.key ?? key, value, revision, createRevision, version, lease, previous, isNewest: true }
}

/** Yields the packed versions and those of the other keys, in the order of their keys. `absent` stands for each key that does not exist. */
function* merged(
  packed: Iterator<Version, void>,
  keys: Iterable<string>,
  find: (key: string) => Version | undefined,
  absent?: Version,
): Generator<Version, void, undefined> {
  let next = packed.next()
  for (const key of keys) {
    for (; !next.done && next.value.key < key; next = packed.next()) yield next.value
    const version = find(key)
    if (version?.value !== undefined) yield version
    else if (absent) yield absent
  }
  for (; !next.done; next = packed.next()) yield next.value
}

function at(newest: Linked | undefined, revision: number): Version | undefined {
  let version = newest
  while (version !== undefined && version.revision > revision) version = version.previous
  return version
}

function* followedBy(versions: Iterable<Version>, onEnd: () => void): Generator<Version, void, undefined> {
  yield* versions
  onEnd()
}
