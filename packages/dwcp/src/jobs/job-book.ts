import type { OwnedMap, State } from '@dwcp/ass'
import { Notifier, SteadyDeadlines, unlessLate } from '@dwcp/base'
import { type Clock, DwcpError, type Logger, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { Broadcast } from '../broadcast.js'
import { digestIn, type JobOutcome, type JobRecord, JobRecordSchema } from './job-types.js'

interface BookParts {
  readonly self: NodeId
  readonly clock: Clock
  readonly logger: Logger
  readonly isUntrusted: (node: NodeId) => boolean
}

/** How long an ended job is kept, and how many of them a node stores. */
export const JOBS_KEPT: Readonly<Record<'forMs' | 'count' | 'bytes', number>> = { forMs: 24 * 3_600_000, count: 1000, bytes: 2 << 20 }
/** A job waits this long for its record to be stored. It then goes on, since a node whose disk has failed must still be emptied. */
const STORE_MS = 1000
/** The source of a move has usually recorded its success this long after the arrival, and the witness then stores nothing. */
const ARRIVAL_MS = 1000

/**
 * The jobs of the fleet, as far as this node knows. Each node writes its records into its own entries of the shared state, which stores
 * them and brings them to all others. Where several nodes have written about one job, all choose the same record.
 */
export class JobBook {
  /** Each record that has replaced another, or is new. */
  readonly changes: Broadcast<JobRecord> = new Broadcast()
  /** The jobs that an earlier process of this node had not ended, as it has stored them. */
  leftOver: readonly JobRecord[] = []
  readonly #parts: BookParts
  /** By the digests in their ids, as all of these maps. */
  readonly #records = new Map<string, JobRecord>()
  /** This node's entries, in the order in which they were written. */
  readonly #own = new Map<string, { readonly record: JobRecord; readonly bytes: number }>()
  /** The jobs that another node has ended, while their own has not said that it knows. */
  readonly #overruled = new Set<string>()
  readonly #deadlines: SteadyDeadlines
  readonly #changed = new Notifier()
  #store: { readonly entries: OwnedMap<unknown>; readonly state: Pick<State, 'flush'> } | undefined

  constructor(parts: BookParts) {
    this.#parts = parts
    this.#deadlines = new SteadyDeadlines(parts.clock, JOBS_KEPT.forMs)
  }

  open(entries: OwnedMap<unknown>, state: Pick<State, 'flush'>): Disposable {
    const { self } = this.#parts
    const stored = entries.entries().flatMap(({ owner, value }) => this.#parse(owner, value) ?? [])
    // The word of a job's own node comes last, since it lifts a verdict's fence.
    for (const { author, record } of stored.toSorted((one, other) => Number(isOwnWord(one)) - Number(isOwnWord(other))))
      this.#take(record, author)
    for (const { author, bytes, record } of stored.toSorted((one, other) => timeOf(one.record) - timeOf(other.record)))
      if (author === self) this.#own.set(digestIn(record.id), { record, bytes })
    this.leftOver = [...this.#own.values()].flatMap(({ record }) => (record.state === 'running' && record.node === self ? [record] : []))
    this.#store = { entries, state }
    for (const record of this.all()) this.#adopt(record)
    return entries.onChange(({ key, owner, value }) => {
      const written = owner === self ? undefined : this.#parse(owner, value)
      if (written !== undefined) this.hear(written.record, owner)
      else if (value === undefined && this.#records.get(key)?.node === owner) this.#forget(key)
    })
  }

  get(id: string): JobRecord | undefined {
    const record = this.#records.get(digestIn(id))
    return record && !this.#isExpired(record) ? record : undefined
  }

  all(): readonly JobRecord[] {
    return [...this.#records.values()].filter((record) => !this.#isExpired(record))
  }

  /** Takes a record that another node has told, and keeps it in memory. */
  hear(record: JobRecord, from: NodeId): void {
    if (this.#parts.isUntrusted(from)) return
    this.#take(record, from)
    this.#adopt(this.get(record.id) ?? record)
  }

  /** Stores a record as this node's word. Resolves when its disk and that of another node have it, or after a second. */
  async write({ progress: _passing, ...record }: JobRecord): Promise<void> {
    const { clock, logger, self } = this.#parts
    const key = digestIn(record.id)
    const text = JSON.stringify(record)
    const written: JobRecord = JSON.parse(text)
    this.#own.delete(key)
    this.#own.set(key, { record: written, bytes: Buffer.byteLength(text) })
    this.#take(written, self)
    try {
      this.#prune()
      this.#store?.entries.set(key, text)
      await (this.#store && unlessLate(clock, STORE_MS, this.#store.state.flush({ copies: 1 })))
    } catch (error) {
      logger.warn({ job: record.id, error }, 'the record of a job could not be stored, and ends with this process')
    }
  }

  end(record: JobRecord, outcome: JobOutcome): Promise<void> {
    return this.write({ ...record, ...outcome, endedMs: this.#parts.clock.nowMs() })
  }

  /** Records an incident, unless it is known. */
  noteIncident(incident: Omit<JobRecord, 'startedMs'>): void {
    const nowMs = this.#parts.clock.nowMs()
    if (this.get(incident.id) === undefined) void this.write({ ...incident, startedMs: nowMs, endedMs: nowMs })
  }

  /** Notes in the job of a move that its workload runs here, in case its source dies before it has said so. */
  noteArrival(workload: WorkloadId, from: NodeId): void {
    const { clock, self } = this.#parts
    for (const record of this.#records.values()) {
      if (record.state !== 'running' || record.workload !== workload || record.node !== from || record.facts?.witness !== self) continue
      const arrived = { ...record, facts: { ...record.facts, hasArrived: true }, revision: (record.revision ?? 0) + 1 }
      this.#take(arrived, self)
      clock.after(ARRIVAL_MS, () => void (this.get(record.id)?.state === 'running' && this.write(arrived)))
    }
  }

  /** A source that was only frozen must not go on with a move that has been called failed. @throws `ERR_CORE_INTERRUPTED` */
  requireNotOverruled(workload: WorkloadId, from: NodeId): void {
    for (const key of this.#overruled) {
      const { facts, id, node, workload: moved } = this.get(key) ?? {}
      if (moved === workload && node === from && facts?.witness === this.#parts.self)
        throw new DwcpError('ERR_CORE_INTERRUPTED', `the job ${id} has ended while ${from} did not answer`, { retryable: true })
    }
  }

  /** Resolves when the job has ended, after `withinMs`, or when `signal` aborts. */
  untilEnded(id: string, withinMs: number, signal: AbortSignal): Promise<void> {
    return this.#changed.until(() => this.get(id)?.state !== 'running', this.#parts.clock, withinMs, signal)
  }

  #parse(author: NodeId, value: unknown): Word | undefined {
    if (typeof value !== 'string' || (author !== this.#parts.self && this.#parts.isUntrusted(author))) return undefined
    const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), JobRecordSchema), value)
    return parsed.success ? { author, record: parsed.output, bytes: Buffer.byteLength(value) } : undefined
  }

  #take(record: JobRecord, author: NodeId): void {
    const key = digestIn(record.id)
    const known = this.get(key)
    if (record.state !== 'running' && author === record.node) this.#overruled.delete(key)
    if (known !== undefined && !replaces(record, known)) return
    if (record.state !== 'running' && author === this.#parts.self && author !== record.node) this.#overruled.add(key)
    this.#records.set(key, record)
    // Its time begins to count.
    this.#isExpired(record)
    this.changes.send(record)
    this.#changed.notify()
  }

  /** Repeats the end that another node has given to a job of this one. */
  #adopt(record: JobRecord): void {
    const isNews = record.state !== 'running' && this.#own.get(digestIn(record.id))?.record.state !== record.state
    if (isNews && record.node === this.#parts.self && record.operation !== undefined && !this.#isExpired(record)) void this.write(record)
  }

  /** Whoever has the most records loses the oldest, so that neither a tenant nor a flood of incidents pushes out those of others. */
  #prune(): void {
    for (const [key, record] of this.#records) if (this.#isExpired(record)) this.#forget(key)
    const isSpent = ({ id, state }: JobRecord): boolean => state === 'running' && this.get(id)?.state !== 'running'
    for (const [key, { record }] of this.#own) if (this.#isExpired(record) || isSpent(record)) this.#delete(key)
    const ended = [...this.#own.values()].filter(({ record }) => record.state !== 'running')
    const groups = [...Map.groupBy(ended, ({ record }) => (record.operation === undefined ? null : record.tenant)).values()]
    let bytes = ended.reduce((sum, one) => sum + one.bytes, 0)
    for (let count = ended.length; count > 1 && (count > JOBS_KEPT.count || bytes > JOBS_KEPT.bytes); count--) {
      const oldest = groups.toSorted((one, other) => other.length - one.length)[0]?.shift()
      if (oldest === undefined) return
      bytes -= oldest.bytes
      this.#delete(digestIn(oldest.record.id))
      this.#forget(digestIn(oldest.record.id))
    }
  }

  #delete(key: string): void {
    this.#own.delete(key)
    this.#store?.entries.delete(key)
  }

  #forget(key: string): void {
    this.#records.delete(key)
    this.#overruled.delete(key)
  }

  #isExpired(record: JobRecord): boolean {
    return record.endedMs !== undefined && this.#deadlines.hasExpired(record, record.endedMs)
  }
}

interface Word {
  readonly author: NodeId
  readonly record: JobRecord
  readonly bytes: number
}

const isOwnWord = ({ author, record }: Word): boolean => author === record.node
const timeOf = ({ endedMs, startedMs }: JobRecord): number => endedMs ?? startedMs

/**
 * Of two starts, a success counts first, and then the later one: a node may have died with a job that nobody had heard of, whose key has then started
 * another. Of one start, a proven end counts before an interruption, and otherwise the first end.
 */
function replaces(next: JobRecord, known: JobRecord): boolean {
  const rankOf = ({ endedMs = 0, node, revision = 0, startedMs, state }: JobRecord, other: JobRecord): readonly number[] => [
    Number(state === 'succeeded' && startedMs !== other.startedMs),
    startedMs,
    Number(node > other.node),
    state === 'running' ? 0 : state === 'interrupted' ? 1 : 2,
    -endedMs,
    revision,
  ]
  const former = rankOf(known, next)
  const lead = rankOf(next, known)
    .map((one, at) => one - (former[at] ?? 0))
    .find((difference) => difference !== 0)
  return lead !== undefined && lead > 0
}
