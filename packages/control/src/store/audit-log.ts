import { ageMsOf, SerialQueue, sleep, sleepUntilAborted, unlessAborted, withoutUndefined } from '@dwcp/base'
import type { Condition, Kv, KvEntry, TransactionStep } from '@dwcp/core/consensus'
import { isDwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { digestOf } from '../specs/modules.js'
import { parseJson, ROOT, type Store } from './store.js'

/** A decision of the loop, or a change by a user. It must hold neither a secret nor a payload. */
export interface AuditEntry {
  /** `loop`, `local` for the user of a node, or the `user` of a call. */
  readonly who: string
  /** An action of the loop, or the name of an operation. */
  readonly what: string
  /** The workload or node that it is about. */
  readonly subject?: string | undefined
  readonly why?: string | undefined
  readonly details?: Readonly<Record<string, unknown>> | undefined
  /** Present if it has failed. */
  readonly error?: string | undefined
}

/** An entry as the log keeps it. */
export interface AuditRecord extends AuditEntry {
  /** Its number, counted from 1. */
  readonly serial: number
  readonly time: string
  /** The node that has written it. */
  readonly node: string
  /** The digest of the record before it. */
  readonly previous: string
}

/** The result of checking the log. It is sound if there are no `problems`. */
export interface AuditReport {
  readonly records: number
  /** The serial of the oldest record that is kept. */
  readonly first: number
  /** The serial and the digest of the newest record. Noted elsewhere, it later proves that nothing up to it was rewritten. */
  readonly head: string
  readonly problems: readonly string[]
}

type Unchained = Omit<AuditRecord, 'serial' | 'previous'>

const HEAD = `${ROOT}audit/head`
const RECORDS = `${ROOT}audit/records/`
const TEXT_LENGTH_MAX = 1000
/** A transaction has at most 128 steps. */
const BATCH = 100
/** How long the caller of a change waits for its record. */
const PATIENCE_MS = 1000
const PAGE = 1000

const Text = v.optional(v.string())
export const RecordSchema: v.GenericSchema<unknown, AuditRecord> = v.object({
  serial: v.number(),
  time: v.string(),
  node: v.string(),
  who: v.string(),
  what: v.string(),
  subject: Text,
  why: Text,
  details: v.optional(v.record(v.string(), v.unknown())),
  error: Text,
  previous: v.string(),
})
export const NotedHead: v.OptionalSchema<v.GenericSchema<string>, undefined> = v.optional(
  v.pipe(v.string(), v.regex(/^(0:|[1-9]\d*:sha256:[0-9a-f]{64})$/, 'give the head that an earlier check has printed')),
)
const Head = v.fallback(v.object({ serial: v.number(), first: v.number(), digest: v.string() }), { serial: 0, first: 1, digest: '' })

const keyOf = (serial: number): string => RECORDS + String(serial).padStart(16, '0')
const headIn = (entry: KvEntry | undefined): v.InferOutput<typeof Head> => v.parse(Head, parseJson(entry?.value))
const textOf = (entry: KvEntry | undefined): string | undefined => entry && new TextDecoder().decode(entry.value)

/** Where the log begins and ends in one revision of a store. */
export async function headAt(kv: Kv, revision: number, signal: AbortSignal): Promise<Pick<AuditReport, 'first' | 'head'>> {
  const { digest, first, serial } = headIn(await kv.get(HEAD, { revision, signal }))
  return { first, head: `${serial}:${digest}` }
}

/** One log for the whole group. Each record has the digest of the one before it, and only the newest are kept. */
export class AuditLog {
  readonly #store: Store
  readonly #node: string
  readonly #kept: number
  readonly #turns = new SerialQueue()
  readonly #waiting: Unchained[] = []
  #lost = 0
  #flushing: Promise<void> | undefined
  /** The head as this node saw it last. */
  #head: KvEntry | undefined

  constructor(store: Store, node: string, kept: number) {
    this.#store = store
    this.#node = node
    this.#kept = kept
  }

  get unwritten(): number {
    return this.#waiting.length
  }

  /** Writes entries and `steps` in one transaction. @returns its revision, or undefined if one of the conditions does not hold. */
  commit(
    entries: readonly AuditEntry[],
    steps: readonly TransactionStep[],
    { conditions = [], signal }: { readonly conditions?: readonly Condition[]; readonly signal?: AbortSignal | undefined } = {},
  ): Promise<number | undefined> {
    const stamped = entries.map((entry) => this.#stamp(entry))
    return this.#store.use(signal, (_kv, options) => this.#turns.run(() => this.#append(stamped, steps, conditions, options.signal)))
  }

  /** As `commit`, and waits until the mirror shows the steps. @returns false if one of the conditions does not hold. */
  async apply(...[entries, steps, options]: Parameters<AuditLog['commit']>): Promise<boolean> {
    const revision = await this.commit(entries, steps, options)
    if (revision !== undefined) await this.#store.reach(revision, options?.signal)
    return revision !== undefined
  }

  /** Records what has happened already. Without a majority the entry waits in memory, and its caller goes on. */
  async record(entry: AuditEntry): Promise<void> {
    const [oldest] = this.#waiting
    if (this.#waiting.length < this.#kept) this.#waiting.push(this.#stamp(entry))
    else this.#lost++
    this.#flushing ??= this.#flush().finally(() => (this.#flushing = undefined))
    if (oldest === undefined || ageMsOf(Date.parse(oldest.time), this.#store.clock.nowMs()) < PATIENCE_MS) await this.settle()
  }

  /** Waits a moment for the entries that are not written yet. */
  async settle(): Promise<void> {
    const written = new AbortController()
    void Promise.resolve(this.#flushing).then(() => written.abort())
    await sleepUntilAborted(this.#store.clock, PATIENCE_MS, written.signal)
  }

  /** The newest records that `accepts` lets pass, oldest first. It reads this member's copy, and needs no majority. */
  async list(limit: number, accepts: ((record: AuditRecord) => boolean) | undefined, signal: AbortSignal): Promise<readonly AuditRecord[]> {
    const { first, serial } = headIn(await this.#store.use(signal, (kv, options) => kv.get(HEAD, { ...options, stale: true })))
    const step = accepts === undefined ? Math.min(limit, PAGE) : PAGE
    let found: readonly AuditRecord[] = []
    for (let end = serial + 1; end > first && found.length < limit; end -= step) {
      const page = { from: keyOf(Math.max(first, end - step)), to: keyOf(end) }
      const { entries } = await this.#store.use(signal, (kv, options) => kv.range(page, { ...options, stale: true }))
      const records = entries.map(({ value }) => parseJson(value)).filter((record) => v.is(RecordSchema, record))
      found = [...records.map((record) => v.parse(RecordSchema, record)).filter(accepts ?? Boolean), ...found]
    }
    return found.slice(-limit)
  }

  /**
   * @param noted - The `head` of an earlier report.
   * @param backedUp - The head of the last backup, which may be too old to be kept.
   */
  async verify(noted: string | undefined, signal: AbortSignal, backedUp = ''): Promise<AuditReport> {
    const { entries } = await this.#store.readAll(`${ROOT}audit/`, signal)
    const head = headIn(entries.find(({ key }) => key === HEAD))
    const digests = new Map<number, string>()
    const problems: string[] = []
    let expected = head.first
    for (const { key, value } of entries.filter((entry) => entry.key !== HEAD)) {
      const serial = Number(key.slice(RECORDS.length))
      const record = v.safeParse(RecordSchema, parseJson(value))
      const before = digests.get(serial - 1)
      if (!(serial >= head.first && serial <= head.serial)) problems.push(`${key} is no part of the log`)
      else {
        if (serial > expected) problems.push(missing(expected, serial - 1))
        if (!record.success || record.output.serial !== serial) problems.push(`record ${serial} is damaged`)
        else if (before !== undefined && before !== record.output.previous) problems.push(`record ${serial - 1} or ${serial} was changed`)
        digests.set(serial, digestOf(value))
        expected = serial + 1
      }
    }
    if (expected <= head.serial) problems.push(missing(expected, head.serial))
    else if ((digests.get(head.serial) ?? '') !== head.digest) problems.push(`record ${head.serial} was changed`)
    const serial = Number.parseInt(noted ?? '', 10)
    if (serial > 0 && noted !== `${serial}:${digests.get(serial)}`)
      problems.push(
        serial < head.first ? `the noted record ${serial} is no longer kept` : `the log no longer has the noted record ${serial}`,
      )
    const last = Number.parseInt(backedUp, 10)
    if (last >= head.first && backedUp !== `${last}:${digests.get(last)}`) problems.push(`record ${last} is not the one of the last backup`)
    return { records: digests.size, first: head.first, head: `${head.serial}:${head.digest}`, problems: problems.slice(0, 100) }
  }

  #stamp({ details, ...entry }: AuditEntry): Unchained {
    const cut = (text: string | undefined): string | undefined => text?.slice(0, TEXT_LENGTH_MAX)
    const json = JSON.stringify(details ?? {})
    return {
      time: new Date(this.#store.clock.nowMs()).toISOString(),
      node: this.#node,
      who: entry.who.slice(0, 256),
      what: entry.what.slice(0, 256),
      ...withoutUndefined({ subject: entry.subject?.slice(0, 256), why: cut(entry.why), error: cut(entry.error) }),
      ...(json !== '{}' && { details: json.length > TEXT_LENGTH_MAX ? { shortened: cut(json) } : details }),
    }
  }

  async #flush(): Promise<void> {
    const { clock, closing } = this.#store
    while (this.#waiting.length > 0 && !closing.aborted) {
      const batch = this.#waiting.slice(0, BATCH)
      try {
        await this.#turns.run(() => this.#append(batch, [], [], closing))
        this.#waiting.splice(0, batch.length)
        const why = `${this.#lost} changes were not recorded, since the store could not be written for too long`
        if (this.#lost > 0) this.#waiting.push(this.#stamp({ who: 'loop', what: 'gap', why }))
        this.#lost = 0
      } catch (error) {
        // The log is the trusted members' alone, so these entries would wait for ever.
        if (isDwcpError(error, 'ERR_ACP_UNTRUSTED') && 'isBeyondLimits' in error.details) return void this.#waiting.splice(0)
        // The store is full or closed. `unwritten` shows that, and the entries are tried again.
        await sleepUntilAborted(clock, PATIENCE_MS, closing)
      }
    }
  }

  async #append(
    entries: readonly Unchained[],
    steps: readonly TransactionStep[],
    conditions: readonly Condition[],
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const kv = await unlessAborted(signal, this.#store.kv)
    // Repeats until no other member has appended first. While the outcome is unknown, it sends the same bytes.
    for (;;) {
      signal.throwIfAborted()
      const known = this.#head
      let { digest, first, serial } = headIn(known)
      const puts = entries.map((entry) => {
        const value = JSON.stringify({ serial: ++serial, ...entry, previous: digest })
        digest = digestOf(value)
        return { put: keyOf(serial), value }
      })
      first = Math.max(first, serial - this.#kept + 1)
      const old = { delete: { from: RECORDS, to: keyOf(first) } }
      const isHead: Condition = known
        ? { key: HEAD, field: 'value', is: '=', to: known.value }
        : { key: HEAD, field: 'version', is: '=', to: 0 }
      const head = [{ put: HEAD, value: JSON.stringify({ serial, first, digest }) }, { range: HEAD }]
      const reply = await kv
        .txn([...head, ...puts, old, ...steps], { signal, if: [isHead, ...conditions], else: [{ range: keyOf(serial) }, { range: HEAD }] })
        .catch(async (error: unknown) => {
          if (!isDwcpError(error) || !error.retryable) throw error
          await sleep(this.#store.clock, 100, signal)
        })
      if (reply === undefined) continue
      const [last, now] = reply.results.map((result) => result.entries[0])
      this.#head = now
      if (reply.succeeded) return reply.revision
      if (last !== undefined && textOf(last) === puts.at(-1)?.value) return last.revision
      if (textOf(now) === textOf(known)) return undefined
    }
  }
}

const missing = (from: number, to: number): string => (from === to ? `record ${from} is missing` : `records ${from} to ${to} are missing`)
