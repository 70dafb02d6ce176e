import { ByteWriter, sleep } from '@dwcp/base'
import { type Clock, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { Kv } from '../kv/kv.js'
import type { KvEntry } from '../kv/reply.js'
import { malformed, wireReader } from '../wire/wire-reader.js'
import { LocalRecords } from './local-records.js'
import { type OwnershipRecord, readRecord, writeRecord } from './record.js'

const FORMAT = 1
const RETRY_MS = 250

export class OwnershipKeys {
  readonly all: { readonly from: string; readonly to: string }
  readonly workloads: { readonly from: string; readonly to: string }
  readonly sessions: { readonly from: string; readonly to: string }
  /** The key of the highest epoch among forgotten workloads. */
  readonly forgotten: string

  constructor(name: string) {
    // "0" is the next character after "/", so it ends the range of all keys that start with the prefix.
    this.all = { from: `${name}/`, to: `${name}0` }
    this.workloads = { from: `${name}/workload/`, to: `${name}/workload0` }
    this.sessions = { from: `${name}/session/`, to: `${name}/session0` }
    this.forgotten = `${name}/forgotten`
  }

  workload(workload: WorkloadId): string {
    return `${this.workloads.from}${workload}`
  }

  /** Written whenever a node begins a session. The revision of this key identifies the session. */
  session(node: string): string {
    return `${this.sessions.from}${node}`
  }
}

export function encodeRecord(record: OwnershipRecord): Uint8Array {
  const to = new ByteWriter().u8(FORMAT)
  writeRecord(to, record)
  return to.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeRecord(bytes: Uint8Array): OwnershipRecord {
  const from = wireReader(bytes)
  const format = from.u8()
  if (format !== FORMAT) throw malformed(`a grant of format ${format}, not ${FORMAT}`)
  const record = readRecord(from)
  from.end()
  return record
}

/** Yields all entries of a range, as they were in one revision. @returns that revision. */
export async function* entriesIn(kv: Kv, { from, to }: OwnershipKeys['all'], signal?: AbortSignal): AsyncGenerator<KvEntry, number> {
  const options = signal === undefined ? {} : { signal }
  let page = await kv.range({ from, to }, options)
  const { revision } = page
  // This runs until the last page.
  for (;;) {
    yield* page.entries
    const last = page.entries.at(-1)
    if (!page.isMore || last === undefined) return revision
    page = await kv.range({ from: `${last.key}\0`, to }, { ...options, revision })
  }
}

/** A copy of the ownership records in a key-value store. It is kept up to date until the store is closed. */
export class KvRecords extends LocalRecords {
  readonly #kv: Kv
  readonly #keys: OwnershipKeys
  readonly #clock: Clock
  readonly #records = new Map<WorkloadId, { readonly record: OwnershipRecord; readonly revision: number }>()
  /** Workloads that have ended, the oldest first. */
  readonly #ended = new Set<WorkloadId>()
  #forgottenEpoch = 0
  /** All changes up to this revision are applied here. */
  #revision = 0

  constructor(kv: Kv, keys: OwnershipKeys, clock: Clock) {
    super()
    this.#kv = kv
    this.#keys = keys
    this.#clock = clock
    void this.#follow()
  }

  /** Workloads that have ended and whose records are still kept. */
  get ended(): ReadonlySet<WorkloadId> {
    return this.#ended
  }

  get size(): number {
    return this.#records.size
  }

  get(workload: WorkloadId): OwnershipRecord | undefined {
    return this.#records.get(workload)?.record
  }

  records(): readonly OwnershipRecord[] {
    return [...this.#records.values()].map(({ record }) => record)
  }

  isForgotten(workload: WorkloadId, epoch: number): boolean {
    return !this.#records.has(workload) && epoch <= this.#forgottenEpoch
  }

  /** Adds a record that this node has written or read, before the watch reports it. */
  learn(record: OwnershipRecord, revision: number): void {
    if (revision > this.#revision) this.#put(record, revision)
  }

  #put(record: OwnershipRecord, revision: number): void {
    const { ended, workload } = record
    if (revision <= (this.#records.get(workload)?.revision ?? 0)) return
    this.#records.set(workload, { record, revision })
    this.#ended.delete(workload)
    if (ended !== undefined) this.#ended.add(workload)
    this.notify(workload)
  }

  async #follow(): Promise<void> {
    // This runs until the store is closed.
    for (;;) {
      try {
        await this.#load()
        for await (const { changes, revision } of this.#kv.watch(this.#keys.all, { from: this.#revision + 1 })) {
          for (const change of changes) this.#take(change)
          this.#revision = revision
        }
      } catch (error) {
        if (isDwcpError(error, 'ERR_KV_CLOSED') || isDwcpError(error, 'ERR_ACP_CLOSED')) return
      }
      // The store was unreachable, or has compacted changes that this node has not seen. Everything is read again.
      await sleep(this.#clock, RETRY_MS)
    }
  }

  async #load(): Promise<void> {
    const before = new Map(this.#records)
    const found: KvEntry[] = []
    const entries = entriesIn(this.#kv, this.#keys.all)
    let step = await entries.next()
    for (; !step.done; step = await entries.next()) found.push(step.value)
    const present = new Set(found.map(({ key }) => key))
    for (const [workload, known] of this.#records) {
      // What was known before the read yields to it whatever its revision, since a restore of an etcd takes the revisions back.
      if (known.revision > step.value && known !== before.get(workload)) continue
      if (present.has(this.#keys.workload(workload))) this.#records.set(workload, { ...known, revision: 0 })
      else this.#forget(workload)
    }
    found.sort((one, other) => one.revision - other.revision)
    for (const entry of found) this.#take(entry)
    this.#revision = step.value
  }

  #take({ key, revision, value }: { readonly key: string; readonly revision: number; readonly value: Uint8Array | undefined }): void {
    const { forgotten, workloads } = this.#keys
    if (key === forgotten && value !== undefined) this.#forgottenEpoch = Number(new TextDecoder().decode(value))
    if (!key.startsWith(workloads.from)) return
    if (value === undefined) this.#forget(key.slice(workloads.from.length))
    else this.#put(decodeRecord(value), revision)
  }

  #forget(workload: WorkloadId): void {
    this.#records.delete(workload)
    this.#ended.delete(workload)
    this.notify(workload)
  }
}
