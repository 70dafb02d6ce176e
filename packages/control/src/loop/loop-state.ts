import type { History, Observed, StoredSpec } from '../plan/plan-types.js'
import type { AuditEntry } from '../store/audit-log.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { observe } from './observe.js'
import type { Parts } from './parts.js'

/** What a member knows at one moment, for packages that carry out a kind of spec themselves. */
export interface LoopState {
  readonly specs: readonly StoredSpec[]
  readonly observed: Observed
  readonly memos: History['memos']
  readonly isPaused: boolean
  /** The values below `dwcp/control/live/` whose keys have this prefix, by the rest of their keys. */
  notes(prefix: string): ReadonlyMap<string, unknown>
  /**
   * Writes records of the audit log and such values in one transaction; `undefined` deletes a value.
   * @returns false if the specs or the pause have changed since this state was taken, or another `write` has come first.
   */
  write(entries: readonly AuditEntry[], notes: Readonly<Record<string, unknown>>): Promise<boolean>
}

/** Take it and read it without an `await` in between, since most of it is worked out only when it is read. */
export function loopState(parts: Parts): LoopState {
  const { audit, contents, store } = parts
  const conditions = [store.unchanged()]
  let observed: Observed | undefined
  return {
    get specs() {
      return contents.specs()
    },
    get observed() {
      observed ??= observe(parts)
      return observed
    },
    get memos() {
      return contents.memos()
    },
    isPaused: contents.isPaused,
    notes: (prefix) => new Map(store.under(prefix).map(([key, { value }]) => [key, value])),
    async write(entries, notes) {
      const steps = Object.entries(notes).map(([key, value]) => (value === undefined ? deleteLive(key) : putLive(key, value)))
      const revision = await audit.commit(entries, [...steps, NEW_VERSION], { conditions })
      if (revision !== undefined) await store.reach(revision, undefined)
      return revision !== undefined
    },
  }
}
