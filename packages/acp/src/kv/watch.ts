import { assertAccess, type KvSettings } from './access.js'
import type { Version } from './packed-keys.js'
import type { Revisions } from './revisions.js'
import { type Selection, type Span, spanOf } from './selection.js'
import type { KvState } from './snapshot.js'
import { WaitingWatchers } from './waiting-watchers.js'

/** One write to a key. Without a `value`, it was deleted or its lease ended. Watchers share the bytes: do not change them. */
export type KvChange = Version

/** All transactions since the previous batch. */
export interface KvChanges {
  /** The last revision that this batch covers. After an interruption, continue with `from: revision + 1`. */
  readonly revision: number
  readonly changes: readonly KvChange[]
}

/** A batch ends with the transaction that reaches this size. */
const BATCH_BYTES = 2 ** 20
const EVERYTHING: Span = { from: '', to: undefined }

/** Serves all watches of a store. Nothing is queued: each watch reads the kept history, and fails when what it needs is compacted. */
export class Watchers {
  readonly #state: () => KvState
  readonly #waiting = new WaitingWatchers()
  /** The state at the last time that watchers were woken. */
  #told: { readonly revisions: Revisions; readonly settings: KvSettings; readonly revision: number } | undefined
  /** Batches since the latest change, by selection, because many watchers watch the same keys. */
  #latest = new Map<string, KvChanges>()

  constructor(state: () => KvState) {
    this.#state = state
  }

  /** Wakes the watchers that have something new to read. */
  changed(): void {
    // Clearing a map allocates a new table even if it is empty.
    // `clear` would keep the batches alive until a full collection, for the reason that `PendingMap` gives.
    if (this.#latest.size > 0) this.#latest = new Map()
    const { revisions, settings } = this.#state()
    const told = this.#told
    const { revision } = revisions
    if (told?.revision === revision && told.revisions === revisions && told.settings === settings) return
    this.#told = { revisions, settings, revision }
    if (this.#waiting.isEmpty) return
    const from = (told?.revision ?? 0) + 1
    // After a restore, a change of settings or a compaction, every watcher has to check for itself.
    if (told?.revisions !== revisions || told.settings !== settings || revisions.compacted >= from) return this.#waiting.wakeAll(from)
    for (const { key } of revisions.changes(EVERYTHING, from, Number.POSITIVE_INFINITY).versions) this.#waiting.wake(key, from)
  }

  async *watch(selection: Selection, from: number, roles: readonly string[], signal: AbortSignal): AsyncGenerator<KvChanges> {
    const name = JSON.stringify(selection)
    let next = from
    // This runs until the reader stops or the signal aborts.
    for (;;) {
      signal.throwIfAborted()
      const { revisions, settings } = this.#state()
      assertAccess(settings, roles, 'read', selection)
      // The revision may come from a member that is ahead of this one.
      if (next > revisions.revision) {
        next = Math.max(next, await this.#waiting.wait(selection, signal))
        continue
      }
      const batch = this.#latest.get(`${next}${name}`) ?? this.#read(selection, next, `${next}${name}`)
      next = batch.revision + 1
      if (batch.changes.length > 0) yield batch
    }
  }

  #read(selection: Selection, from: number, name: string): KvChanges {
    const { revisions } = this.#state()
    const { versions, next } = revisions.changes(spanOf(selection), from, BATCH_BYTES)
    const batch = { revision: next - 1, changes: versions.map(copied) }
    if (next > revisions.revision) this.#latest.set(name, batch)
    return batch
  }
}

/** Copies the value. If a reader changed the store's own bytes, the members' states would differ. */
function copied({ key, value, revision, createRevision, version, lease }: Version): KvChange {
  return { key, value: value?.slice(), revision, createRevision, version, lease }
}
