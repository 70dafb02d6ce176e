import { LinkedAbort, Notifier, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { Condition, Kv, KvEntry, TransactionStep } from '@dwcp/core/consensus'
import { type Clock, isDwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { controlError } from '../errors.js'

export const ROOT = 'dwcp/control/'
/** Each member mirrors the keys with this prefix in its memory. */
export const LIVE: string = `${ROOT}live/`
/** Whatever changes the specs, the programs or the pause also writes this key, so that one condition covers them all. */
const VERSION = `${LIVE}version`
export const NEW_VERSION: TransactionStep = { put: VERSION, value: '' }

/** How long a call waits for the store. That is several times as long as the election of a leader takes. */
const DEADLINE_MS = 10_000
const RETRY_MS = 500

export interface LiveEntry {
  /** Undefined if it is no JSON. */
  readonly value: unknown
  readonly revision: number
  /** The revision in which the key was created. It tells the entry from a former one with the same key. */
  readonly createRevision: number
}

/** The entries whose keys are equal up to the first slash. */
interface Folder {
  readonly entries: Map<string, LiveEntry>
  /** The mirror's count of changes at the last change of these entries. */
  changeNumber: number
}

/** The start of a key up to its first slash, or '' if it has none. */
const folderOf = (key: string): string => key.slice(0, key.indexOf('/') + 1)

/** The folders of the notes that each concern one workload or one node. A release writes some for each of its workloads. */
const NOTES: readonly string[] = ['memos/', 'calls/', 'checks/', 'settings/', 'usage/']

export const putLive = (key: string, value: unknown): TransactionStep => ({ put: LIVE + key, value: JSON.stringify(value) })
export const deleteLive = (key: string): TransactionStep => ({ delete: LIVE + key })

/** Holds while a key has this revision, or without one while it does not exist. */
export const isAtRevision = (key: string, revision = 0): Condition => ({ key, field: 'revision', is: '=', to: revision })

export function parseJson(bytes: Uint8Array | undefined): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return undefined
  }
}

/** Healing counts for more than the history of the store, so a write that finds it full drops that. An etcd is left to its operator. */
export async function withRoom<T>(kv: Kv, signal: AbortSignal, write: () => Promise<T>): Promise<T> {
  try {
    return await write()
  } catch (error) {
    if (!isDwcpError(error, 'ERR_KV_FULL')) throw error
    const { keptRevision, revision } = await kv.status({ signal })
    if ((keptRevision ?? revision) >= revision) throw error
    // Another member may have compacted further meanwhile.
    await kv.compact(revision, { signal }).catch(() => undefined)
    return write()
  }
}

/** The keys of the control plane in a `Kv`. Those under {@link LIVE} can be read at once, also without a majority. */
export class Store {
  readonly clock: Clock
  /** Times the pauses between periodic rounds. */
  readonly tickClock: Clock
  readonly closing: AbortSignal
  /** The revision that the mirror shows, or -1 until it has been read. */
  revision = -1
  /** Grows with each change of the mirror. Unlike the revision, it never goes back after a restore. */
  changeCount = 0
  readonly #changed = new Notifier()
  /** Who waits in `changesWith`, by the key of the note. */
  readonly #noteChanged = new Map<string, Notifier>()
  readonly #open: () => Promise<Kv>
  #kv: Promise<Kv> | undefined
  #folders = new Map<string, Folder>()

  constructor(open: () => Promise<Kv>, clock: Clock, closing: AbortSignal, tickClock: Clock = clock) {
    this.#open = open
    this.clock = clock
    this.tickClock = tickClock
    this.closing = closing
  }

  get kv(): Promise<Kv> {
    this.#kv ??= this.#open().catch((error: unknown) => {
      this.#kv = undefined
      throw error
    })
    return this.#kv
  }

  get(key: string): LiveEntry | undefined {
    return this.#folders.get(folderOf(key))?.entries.get(key)
  }

  has(prefix: string): boolean {
    for (const { entries } of this.#foldersWith(prefix)) for (const key of entries.keys()) if (key.startsWith(prefix)) return true
    return false
  }

  /** The entries with a prefix, by the rest of their keys. */
  under(prefix: string): readonly (readonly [string, LiveEntry])[] {
    const found: (readonly [string, LiveEntry])[] = []
    for (const { entries } of this.#foldersWith(prefix))
      for (const [key, entry] of entries) if (key.startsWith(prefix)) found.push([key.slice(prefix.length), entry])
    return found
  }

  /** A number that stays the same as long as no key changes that begins with `folder`, which is a name and a slash. */
  versionOf(folder: string): number {
    return this.#folders.get(folder)?.changeNumber ?? 0
  }

  /** The same for the values that fit a schema. One that this version cannot read is left out, and so is left alone. */
  valuesUnder<Value>(prefix: string, schema: v.GenericSchema<Value>): ReadonlyMap<string, Value> {
    return new Map(this.under(prefix).flatMap(([key, { value }]) => (v.is(schema, value) ? [[key, value] as const] : [])))
  }

  /** Yields now, and whenever the mirror has changed since. It ends when the signal aborts. */
  async *changes(signal: AbortSignal): AsyncIterable<void> {
    while (!signal.aborted) {
      const changed = this.#changed.wait()
      yield
      await unlessAborted(signal, changed).catch(() => undefined)
    }
  }

  /** As `changes`, but of the notes only that with the key `note()` counts. So one write does not wake a follower for each workload. */
  async *changesWith(note: () => string, signal: AbortSignal): AsyncIterable<void> {
    while (!signal.aborted) {
      const notifier = this.#noteChanged.get(note()) ?? new Notifier()
      this.#noteChanged.set(note(), notifier)
      const changed = notifier.wait()
      yield
      await unlessAborted(signal, changed).catch(() => undefined)
    }
  }

  /** Holds while the specs, the programs and the pause are what the mirror shows now. */
  unchanged(): Condition {
    return isAtRevision(VERSION, this.get('version')?.revision)
  }

  /** Runs `work` under a deadline, and once more if the store was full and its history could be dropped. @throws `ERR_CONTROL_NO_STORE` */
  async use<T>(caller: AbortSignal | undefined, work: (kv: Kv, options: { readonly signal: AbortSignal }) => Promise<T>): Promise<T> {
    using ending = new LinkedAbort(caller, this.closing).abortAfter(this.clock, DEADLINE_MS, () =>
      controlError('ERR_CONTROL_NO_STORE', `the store has not answered for ${DEADLINE_MS / 1000} s: does the group have a majority?`),
    )
    const { signal } = ending
    try {
      const kv = await unlessAborted(signal, this.kv)
      return await unlessAborted(
        signal,
        withRoom(kv, signal, () => work(kv, { signal })),
      )
    } catch (error) {
      // The roles of the store's administrators may have changed.
      if (isDwcpError(error, 'ERR_KV_DENIED')) this.#kv = undefined
      throw error
    }
  }

  /** Waits until the mirror has each change of the specs that was made before. */
  async sync(signal: AbortSignal | undefined): Promise<void> {
    await this.reach((await this.use(signal, (kv, options) => kv.get(VERSION, options)))?.revision ?? 0, signal)
  }

  /** Waits until the mirror shows a revision in which one of its keys has changed. With 0, it waits until it shows any. */
  async reach(revision: number, caller: AbortSignal | undefined): Promise<void> {
    if (this.revision >= revision) return
    await this.use(caller, async (_kv, { signal }) => {
      while (this.revision < revision && !signal.aborted) await this.#changed.wait()
    })
  }

  /** Reads all keys with a prefix, as they are in one revision. With `stale`, it reads this member's copy and needs no majority. */
  async readAll(
    prefix: string,
    signal?: AbortSignal,
    { stale = false }: { readonly stale?: boolean } = {},
  ): Promise<{ readonly entries: readonly KvEntry[]; readonly revision: number }> {
    const read = async (): ReturnType<Store['readAll']> => {
      let page = await this.use(signal, (kv, options) => kv.range({ prefix }, { ...options, stale }))
      const { revision } = page
      const entries = [...page.entries]
      while (page.isMore) {
        const rest = { from: `${entries.at(-1)?.key}\0`, to: `${prefix.slice(0, -1)}0` }
        page = await this.use(signal, (kv, options) => kv.range(rest, { ...options, revision, stale }))
        entries.push(...page.entries)
      }
      return { entries, revision }
    }
    // The store may be compacted between two pages.
    return read().catch((error: unknown) => (isDwcpError(error, 'ERR_KV_COMPACTED') ? read() : Promise.reject(error)))
  }

  /** Reads the whole mirror once. @returns its revision */
  async load(): Promise<number> {
    const { entries, revision } = await this.readAll(LIVE)
    this.#folders = new Map()
    this.#apply(entries, revision, true)
    return revision
  }

  /** Keeps the mirror up to date until the control plane closes. */
  async mirror(onError: (error: unknown) => void): Promise<void> {
    while (!this.closing.aborted) {
      try {
        const revision = await this.load()
        for await (const batch of (await this.kv).watch({ prefix: LIVE }, { from: revision + 1, signal: this.closing }))
          this.#apply(batch.changes, batch.revision)
      } catch (error) {
        // A restore ends the watch in this way, and waits for the mirror.
        if (isDwcpError(error, 'ERR_KV_COMPACTED')) continue
        onError(error)
      }
      await sleepUntilAborted(this.clock, RETRY_MS, this.closing)
    }
  }

  #foldersWith(prefix: string): Iterable<Folder> {
    if (!prefix.includes('/')) return this.#folders.values()
    const folder = this.#folders.get(folderOf(prefix))
    return folder === undefined ? [] : [folder]
  }

  #apply(
    changes: readonly (Pick<KvEntry, 'key' | 'revision' | 'createRevision'> & { readonly value?: Uint8Array | undefined })[],
    to: number,
    isWhole = false,
  ): void {
    this.changeCount++
    for (const { createRevision, key, revision, value } of changes) {
      const name = key.slice(LIVE.length)
      const folder = this.#folders.get(folderOf(name)) ?? { entries: new Map<string, LiveEntry>(), changeNumber: 0 }
      this.#folders.set(folderOf(name), folder)
      folder.changeNumber = this.changeCount
      if (value === undefined) folder.entries.delete(name)
      else folder.entries.set(name, { value: parseJson(value), revision, createRevision })
    }
    this.revision = to
    this.#changed.notify()
    const names = changes.map(({ key }) => key.slice(LIVE.length))
    for (const name of !isWhole && names.every((one) => NOTES.includes(folderOf(one))) ? names : this.#noteChanged.keys()) {
      this.#noteChanged.get(name)?.notify()
      this.#noteChanged.delete(name)
    }
  }
}
