import { LinkedAbort, messageOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { bytesOf, checkLockName, checkOptions } from './check-arguments.js'
import type { Signalled } from './engine.js'
import { KvError } from './kv-error.js'
import type { Lease, LeaseOptions } from './lease.js'
import type { KvEntry, OperationResult, Reply } from './reply.js'
import type { Selection } from './selection.js'
import type { KvChanges } from './watch.js'

/** What a lock needs of its store. */
export interface LockStore {
  lease(options: LeaseOptions): Promise<Lease>
  put(key: string, value: Uint8Array | string, options: Signalled & { readonly lease: Lease }): Promise<Reply>
  get(key: string, options: Signalled): Promise<KvEntry | undefined>
  range(selection: Selection, options: Signalled & { readonly keysOnly: true; readonly revision?: number }): Promise<KeyPage>
  watch(key: string, options: Signalled & { readonly from: number }): AsyncIterable<KvChanges>
}

type KeyPage = OperationResult & { readonly revision: number }

/** How long a lock outlasts a lost holder, and how long to wait for it. */
export interface LockOptions {
  /** The time after which the next one gets the lock if its holder has stopped or is cut off. @defaultValue 10,000 */
  readonly ttlMs?: number
  /** Called each time the group has confirmed the lock or the place in the queue. `signal` aborts `holdsMs` after the last time. */
  readonly onRenewed?: (holdsMs: number) => void
  /** Stops waiting for the lock. */
  readonly signal?: AbortSignal
}

const TTL_MS = 10_000

type Kind = 'lock' | 'election'

/** A lock that this process holds until it releases it or `signal` aborts. */
export class Lock implements AsyncDisposable {
  readonly name: string
  /**
   * A fencing token, which rises with each holder. Send it with everything you write to other systems, and refuse lower tokens there: a
   * process that was paused may not know yet that it has lost the lock.
   */
  readonly token: number
  readonly #signal: AbortSignal
  readonly #release: () => Promise<void>

  constructor(name: string, token: number, signal: AbortSignal, release: () => Promise<void>) {
    this.name = name
    this.token = token
    this.#signal = signal
    this.#release = release
  }

  /** Aborts with `ERR_KV_LEASE_LOST` when the lock is lost, also because its key was deleted: stop at once. */
  get signal(): AbortSignal {
    return this.#signal
  }

  /** Releases the lock to the next one. A second call has no effect. */
  release(): Promise<void> {
    return this.#release()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }
}

/** Each caller writes a key, and has the lock once no older key is left. It watches only the one before, so a release wakes one. */
export async function queueUp(kv: LockStore, kind: Kind, name: string, value: Uint8Array | string, options: LockOptions): Promise<Lock> {
  checkLockName(name)
  checkOptions(options)
  const { signal, ttlMs = TTL_MS } = options
  const bytes = bytesOf(value)
  const lease = await kv.lease({ ...options, ttlMs })
  const key = `${prefixOf(kind, name)}${lease.id}`
  const lost = new LinkedAbort(lease.signal)
  const ended = new LinkedAbort(lost.signal)
  const release = (): Promise<void> => {
    ended.abort()
    return lease.revoke()
  }
  // This is not awaited: without the group there would be no answer, and the lease runs out by itself.
  const abandon = (): void => void release().catch(() => {})
  const lose = (cause?: unknown): void => {
    if (ended.signal.aborted) return
    lost.abort(lockLost(name, cause))
    abandon()
  }
  using either = new LinkedAbort(signal, lost.signal)
  try {
    const { revision } = await kv.put(key, bytes, { lease, signal: either.signal })
    untilGone(kv, key, revision, ended.signal).then(lose, lose)
    if (!(await turn(kv, prefixOf(kind, name), revision, either.signal))) throw lockLost(name)
    return new Lock(name, revision, lost.signal, release)
  } catch (error) {
    abandon()
    throw error
  }
}

/** @param cause - Why the key can no longer be watched. Without it, the key is gone. */
export function lockLost(name: string, cause?: unknown): KvError {
  const why = cause === undefined ? 'its lease has ended, or its key was deleted' : `its key cannot be watched (${messageOf(cause)})`
  return new KvError('ERR_KV_LEASE_LOST', `the lock ${name} is lost, since ${why}: stop what it guards`)
}

/** The entry of the current holder or leader. */
export async function firstInLine(kv: LockStore, kind: Kind, name: string, signal?: AbortSignal): Promise<KvEntry | undefined> {
  const { entries } = await queue(kv, prefixOf(kind, name), signal)
  return entries[0] && kv.get(entries[0].key, signal === undefined ? {} : { signal })
}

/** The name is encoded, because it may contain slashes and be the start of another name. */
export const prefixOf = (kind: Kind, name: string): string => `${kind}/${encodeURIComponent(name)}/`

/** Waits until the key of the revision `own` is the oldest. Resolves to false if it is gone. */
export async function turn(kv: LockStore, prefix: string, own: number, signal: AbortSignal): Promise<boolean> {
  // This runs until no older key is left, once for each one that is deleted before our turn.
  for (;;) {
    const { entries, revision } = await queue(kv, prefix, signal)
    const place = entries.findIndex(({ createRevision }) => createRevision === own)
    const before = entries[place - 1]
    if (before === undefined) return place === 0
    await deletion(kv, before.key, revision + 1, signal)
  }
}

/** Waits until the key that the revision `created` has written is deleted, or is replaced by a restore. */
export async function untilGone(kv: LockStore, key: string, created: number, signal: AbortSignal): Promise<void> {
  // Each further round follows a compaction.
  for (let seen = created; !(await deletion(kv, key, seen + 1, signal));) {
    const { entries, revision } = await kv.range(key, { keysOnly: true, signal })
    if (entries[0]?.createRevision !== created) return
    seen = revision
  }
}

/** Resolves to false if the history was compacted. The caller then looks whether the key is still there. */
async function deletion(kv: LockStore, key: string, from: number, signal: AbortSignal): Promise<boolean> {
  try {
    for await (const { changes } of kv.watch(key, { from, signal })) {
      if (changes.some(({ value }) => value === undefined)) return true
    }
  } catch (error) {
    if (!isDwcpError(error, 'ERR_KV_COMPACTED')) throw error
  }
  return false
}

/** All keys of a lock, the oldest first. */
async function queue(kv: LockStore, prefix: string, signal: AbortSignal | undefined): Promise<Pick<KeyPage, 'entries' | 'revision'>> {
  const given = signal === undefined ? {} : { signal }
  const first = await kv.range({ prefix }, { keysOnly: true, ...given })
  const entries = [...first.entries]
  for (let { isMore } = first; isMore;) {
    const from = `${entries.at(-1)?.key ?? prefix}\0`
    const page = await kv.range({ from, to: `${prefix}:` }, { keysOnly: true, revision: first.revision, ...given })
    entries.push(...page.entries)
    isMore = page.isMore
  }
  return { entries: entries.sort((one, other) => one.createRevision - other.createRevision), revision: first.revision }
}
