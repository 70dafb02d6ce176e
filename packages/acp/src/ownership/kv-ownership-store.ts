import { sleepUntilAborted } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Condition } from '../kv/command.js'
import type { Kv, TransactionStep } from '../kv/kv.js'
import { KvError } from '../kv/kv-error.js'
import type { KvEntry, Reply } from '../kv/reply.js'
import { decodeRecord, encodeRecord, entriesIn, type KvRecords, type OwnershipKeys } from './kv-records.js'
import { refused, unknown } from './ownership-client.js'
import type { Answer } from './ownership-command.js'
import { type CommandOptions, deadlineIn, type OwnershipStore, type StoreCommand } from './ownership-store.js'
import type { OwnershipRecord } from './record.js'
import { applyCommand, recordAfterNodeDeath, type WorkloadCommand } from './rules.js'
import { OWNERSHIP_LIMITS } from './state.js'

const RETRY_MS = 50
/** How many workloads one transaction ends. A transaction has 128 conditions at most, and one of them is for the session. */
const ENDED_AT_ONCE = 64
const FORGOTTEN_AT_ONCE = 8
/** The value of a session's key. Software that cannot read the records of durable workloads leaves it empty. */
const KNOWS_DURABLE = '2'

/**
 * Keeps ownership in a key-value store with transactions, with one key for each workload.
 *
 * A change is written only if the record and this node's session are unchanged, so a delayed write of an earlier session has no effect.
 */
export class KvOwnershipStore implements OwnershipStore {
  readonly #self: NodeId
  readonly #kv: Kv
  readonly #keys: OwnershipKeys
  readonly #records: KvRecords
  readonly #clock: Clock
  readonly #timeoutMs: number
  /** Undefined if a write of the last session may still arrive. Then the next call begins a new session. */
  #session: Promise<number> | undefined

  constructor(self: NodeId, kv: Kv, keys: OwnershipKeys, records: KvRecords, clock: Clock, timeoutMs: number) {
    this.#self = self
    this.#kv = kv
    this.#keys = keys
    this.#records = records
    this.#clock = clock
    this.#timeoutMs = timeoutMs
  }

  async submit(what: StoreCommand, subject: string, { epoch = 0, keepers, object = '', signal }: CommandOptions = {}): Promise<Answer> {
    using deadline = deadlineIn(this.#clock, this.#timeoutMs, signal)
    let cause: unknown
    let ended = 0
    // This repeats while another node was faster or the session has ended.
    while (!deadline.signal.aborted) {
      try {
        const session = await this.#ensureSession(deadline.signal)
        const answer =
          what === 'bury'
            ? await this.#endWorkloadsOf(subject, object, (many) => (ended += many), session, deadline.signal)
            : await this.#applyCommand({ what, from: this.#self, subject, epoch, object, keepers }, session, deadline.signal)
        if (answer !== undefined) return { ...answer, number: ended }
      } catch (error) {
        if (isDwcpError(error, 'ERR_OWNERSHIP_OUTCOME_UNKNOWN') || isDwcpError(error, 'ERR_OWNERSHIP_REFUSED')) throw error
        if (error instanceof KvError)
          throw new DwcpError('ERR_OWNERSHIP_REFUSED', `the store refused the change: ${error.message}`, { cause: error })
        cause = error
        await sleepUntilAborted(this.#clock, RETRY_MS, deadline.signal)
      }
    }
    signal?.throwIfAborted()
    throw refused(cause)
  }

  async read(workload: WorkloadId): Promise<OwnershipRecord | undefined> {
    using deadline = deadlineIn(this.#clock, this.#timeoutMs)
    try {
      await this.#ensureSession(deadline.signal)
      const entry = await this.#kv.get(this.#keys.workload(workload), { signal: deadline.signal })
      return entry && this.#remember(entry)
    } catch (cause) {
      throw unknown(`the store cannot be asked who owns ${workload || 'what'}: nothing that may have been given away may run`, cause)
    }
  }

  async list(): Promise<readonly OwnershipRecord[]> {
    using deadline = deadlineIn(this.#clock, this.#timeoutMs)
    try {
      await this.#ensureSession(deadline.signal)
      const records: OwnershipRecord[] = []
      for await (const entry of entriesIn(this.#kv, this.#keys.workloads, deadline.signal)) records.push(this.#remember(entry))
      return records
    } catch (cause) {
      throw unknown('the store cannot be asked who owns what', cause)
    }
  }

  ping(signal: AbortSignal): Promise<unknown> {
    return this.#kv.get(this.#keys.forgotten, { signal })
  }

  /** Returns the current session, or begins one. If the write was repeated, the later revision counts. */
  #ensureSession(signal: AbortSignal): Promise<number> {
    if (this.#session !== undefined) return this.#session
    const session = this.#kv.put(this.#keys.session(this.#self), KNOWS_DURABLE, { signal }).then(({ revision }) => revision)
    this.#session = session
    session.catch(() => this.#session === session && (this.#session = undefined))
    return session
  }

  async #applyCommand(command: WorkloadCommand, session: number, signal: AbortSignal): Promise<Answer | undefined> {
    const { subject, what } = command
    if (what === 'create' && command.keepers !== undefined) await this.#requireUpgraded(signal)
    const key = this.#keys.workload(subject)
    const { results } = await this.#kv.txn([{ range: key }, { range: this.#keys.forgotten }], { signal })
    const [entry, forgotten] = results.map(({ entries }) => entries[0])
    const record = entry && this.#remember(entry)
    const answer = applyCommand(command, record, (record?.epoch ?? Number(textOf(forgotten))) + 1)
    if (answer.outcome !== 'done' || answer.record === undefined || answer.record === record) return answer
    if (what === 'create' && this.#records.size - this.#records.ended.size >= OWNERSHIP_LIMITS.workloads)
      return { outcome: 'full', number: 0 }
    const conditions = [isAt(key, entry), isAt(this.#keys.forgotten, forgotten)]
    const isWritten = await this.#write([answer.record], conditions, session, signal)
    if (isWritten && what === 'end') await this.#forget(signal).catch(() => undefined)
    return isWritten ? answer : undefined
  }

  async #requireUpgraded(signal: AbortSignal): Promise<void> {
    for await (const entry of entriesIn(this.#kv, this.#keys.sessions, signal)) {
      if (entry.value.length > 0) continue
      const node = entry.key.slice(this.#keys.sessions.from.length)
      throw new DwcpError('ERR_OWNERSHIP_REFUSED', `the software of "${node}" has no durable workloads: upgrade it, or declare it dead`)
    }
  }

  /** Ends a node's session, so that it can change nothing more, and then its workloads. If this fails halfway, it can be repeated. */
  async #endWorkloadsOf(
    node: NodeId,
    reason: string,
    onEnded: (many: number) => void,
    session: number,
    signal: AbortSignal,
  ): Promise<Answer | undefined> {
    if (node !== this.#self) await this.#kv.put(this.#keys.session(node), KNOWS_DURABLE, { signal })
    let concerned: { readonly entry: KvEntry; readonly next: OwnershipRecord }[] = []
    const write = async (): Promise<boolean> => {
      const conditions = concerned.map(({ entry }) => isAt(entry.key, entry))
      const records = concerned.map(({ next }) => next)
      concerned = []
      if (records.length > 0 && !(await this.#write(records, conditions, session, signal))) return false
      onEnded(records.filter((record) => record.ended !== undefined).length)
      return true
    }
    for await (const entry of entriesIn(this.#kv, this.#keys.workloads, signal)) {
      const next = recordAfterNodeDeath(decodeRecord(entry.value), node, reason, this.#self)
      if (next !== undefined) concerned.push({ entry, next })
      if (concerned.length === ENDED_AT_ONCE && !(await write())) return undefined
    }
    if (!(await write())) return undefined
    await this.#forget(signal).catch(() => undefined)
    return { outcome: 'done', number: 0 }
  }

  /**
   * Writes records if all conditions hold.
   *
   * @returns false if another node was faster, or this session is over.
   * @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN`, or another error if nothing was written.
   */
  async #write(
    records: readonly OwnershipRecord[],
    conditions: readonly Condition[],
    session: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const own = this.#keys.session(this.#self)
    const steps = records.map((record): TransactionStep => ({ put: this.#keys.workload(record.workload), value: encodeRecord(record) }))
    let reply: Reply
    try {
      const isOurs: Condition = { key: own, field: 'revision', is: '=', to: session }
      reply = await this.#kv.txn(steps, { if: [isOurs, ...conditions], else: [{ range: own }], signal })
    } catch (error) {
      if (error instanceof KvError || isDwcpError(error, 'ERR_LOG_REFUSED')) throw error
      this.#session = undefined
      throw unknown('the store did not say whether it was written: ask who owns the workload', error)
    }
    if (!reply.succeeded && reply.results[0]?.entries[0]?.revision !== session) this.#session = undefined
    if (reply.succeeded) for (const record of records) this.#records.learn(record, reply.revision)
    return reply.succeeded
  }

  /** Deletes the oldest records of ended workloads, and keeps their highest epoch. If this fails, the next end of one does it. */
  async #forget(signal: AbortSignal): Promise<void> {
    const { ended } = this.#records
    const many = Math.min(ended.size - OWNERSHIP_LIMITS.ended, FORGOTTEN_AT_ONCE)
    for (const workload of [...ended].slice(0, Math.max(many, 0))) {
      const key = this.#keys.workload(workload)
      const { results } = await this.#kv.txn([{ range: key }, { range: this.#keys.forgotten }], { signal })
      const [entry, forgotten] = results.map(({ entries }) => entries[0])
      if (entry === undefined || decodeRecord(entry.value).ended === undefined) continue
      const epoch = Math.max(decodeRecord(entry.value).epoch, Number(textOf(forgotten)))
      const steps = [{ delete: key }, { put: this.#keys.forgotten, value: String(epoch) }]
      await this.#kv.txn(steps, { if: [isAt(key, entry), isAt(this.#keys.forgotten, forgotten)], signal })
    }
  }

  #remember({ revision, value }: KvEntry): OwnershipRecord {
    const record = decodeRecord(value)
    this.#records.learn(record, revision)
    return record
  }
}

const isAt = (key: string, entry: KvEntry | undefined): Condition => ({ key, field: 'revision', is: '=', to: entry?.revision ?? 0 })

const textOf = (entry: KvEntry | undefined): string => new TextDecoder().decode(entry?.value)
