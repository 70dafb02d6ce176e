import { type KeyedSerialQueue, messageOf, onAbort } from '@dwcp/base'
import { DwcpError, type Grant, type NodeId, type OwnershipLedger, type WorkloadId } from '@dwcp/interface'
import type { FormerWorkloads } from './former-workloads.js'
import type { KnownRecords } from './known-records.js'
import {
  type Attempt,
  carriedFields,
  firstRecordOf,
  hasReached,
  isRefused,
  type OwnershipAnswer,
  type OwnershipQuestion,
  parseQuestion,
  withRefusal,
} from './ownership-record.js'
import { describe, grantOf, type Held } from './workload-grant.js'

type AwaitOptions = Parameters<OwnershipLedger['awaitGrant']>[1]

interface Waiter extends AwaitOptions {
  granted(grant: Grant): void
}

/** The target's side of a transfer: it accepts the workloads that this node expects, and answers what became of an offer. */
export class OwnershipTarget {
  readonly #self: NodeId
  readonly #records: KnownRecords
  readonly #queue: KeyedSerialQueue<WorkloadId>
  readonly #former: FormerWorkloads | undefined
  readonly #waiters = new Map<WorkloadId, Waiter>()

  /** @param queue - Runs the operations on each workload one after the other, also those of the source's side. */
  constructor(self: NodeId, records: KnownRecords, queue: KeyedSerialQueue<WorkloadId>, former: FormerWorkloads | undefined) {
    this.#former = former
    this.#self = self
    this.#records = records
    this.#queue = queue
  }

  awaitGrant(workload: WorkloadId, options: AwaitOptions): Promise<Grant> {
    return new Promise((resolve, reject) => {
      options.signal.throwIfAborted()
      if (this.#waiters.has(workload))
        throw new DwcpError('ERR_OWNERSHIP_EPOCH', `workload ${workload} is already being awaited on this node`)
      const leave = (): void => {
        listener[Symbol.dispose]()
        this.#waiters.delete(workload)
      }
      const listener = onAbort(options.signal, () => {
        leave()
        reject(options.signal.reason)
      })
      this.#waiters.set(workload, {
        ...options,
        granted(grant) {
          leave()
          resolve(grant)
        },
      })
    })
  }

  /** Answers a question of the node `from`. */
  async answer(from: NodeId, value: unknown): Promise<OwnershipAnswer> {
    const question = parseQuestion(value)
    if (question === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', 'this version does not know this question about ownership')
    const { workload } = question
    if (question.question === 'offer') return this.#answerOffer(from, workload, question.attempt)
    if (question.question === 'return') return this.#queue.run(workload, () => this.#answerReturn(from, question))
    if (question.question === 'ended') return this.#queue.run(workload, () => this.#noteEnd(from, question))
    return this.#queue.run(workload, () => this.#acceptedOrRefused(workload, question.attempt, 'the source withdrew the offer'))
  }

  async #answerOffer(from: NodeId, workload: WorkloadId, attempt: Attempt): Promise<OwnershipAnswer> {
    const waiter = this.#waiters.get(workload)
    let reason = 'it does not expect this workload'
    let consents = false
    // Consent waits for the last bytes of the state. It is awaited before the workload's turn, so that an inquiry can overtake it.
    if (
      waiter !== undefined &&
      waiter.from === from &&
      waiter.afterEpoch < attempt.epoch &&
      !isRefused(this.#records.get(workload), attempt)
    ) {
      try {
        const before = this.#records.get(workload)
        if (before?.state === 'moved' && before.lineage !== attempt.lineage && before.owner !== from) await this.#former?.inquire(workload)
        consents = await waiter.consent()
        reason = consents ? 'it no longer expects this workload' : 'it could not verify the state it received'
      } catch (error) {
        reason = messageOf(error)
      }
    }
    return this.#queue.run(workload, async () => {
      const record = this.#records.get(workload)
      const isFree =
        record === undefined ||
        record.state === 'none' ||
        record.state === 'ended' ||
        // A workload of another lineage is accepted only from the last known owner of the former one.
        (record.state === 'moved' && (record.lineage === attempt.lineage || record.owner === from))
      const expected = waiter !== undefined && this.#waiters.get(workload) === waiter
      if (!consents || !expected || !isFree || isRefused(record, attempt) || hasReached(record, attempt))
        return this.#acceptedOrRefused(workload, attempt, consents && !isFree ? `there is another one: ${describe(record)}` : reason)
      const first = firstRecordOf(record, { workload, lineage: attempt.lineage, epoch: attempt.epoch })
      const held: Held = { state: 'held', ...first, active: false, attempts: 0, givenBy: from }
      await this.#records.write(held)
      waiter.granted(grantOf(this.#self, held))
      return { outcome: 'accepted' as const }
    })
  }

  /** Answers whether the attempt was accepted. If it was not, it is refused for good. */
  async #acceptedOrRefused(workload: WorkloadId, attempt: Attempt, reason: string): Promise<OwnershipAnswer> {
    const record = this.#records.get(workload)
    if (hasReached(record, attempt)) return { outcome: 'accepted' }
    if (!isRefused(record, attempt)) await this.#records.write(withRefusal(record, workload, attempt))
    return { outcome: 'refused', reason: reason.slice(0, 4096) }
  }

  async #noteEnd(from: NodeId, { lineage, reason, workload }: Extract<OwnershipQuestion, { question: 'ended' }>): Promise<OwnershipAnswer> {
    const record = this.#records.get(workload)
    if (record?.state !== 'moved' || record.owner !== from || record.lineage !== lineage || !this.#former?.mayForget(workload))
      return { outcome: 'stale' }
    await this.#records.writeEventually({ state: 'ended', ...carriedFields(record), reason })
    return { outcome: 'accepted' }
  }

  async #answerReturn(from: NodeId, question: Extract<OwnershipQuestion, { question: 'return' }>): Promise<OwnershipAnswer> {
    const { workload, lineage, epoch } = question
    const record = this.#records.get(workload)
    if (record === undefined || record.lineage !== lineage || record.epoch < epoch)
      return { outcome: 'stale', reason: `no record of ${workload} at epoch ${epoch}` }
    if (record.state === 'moved' && record.epoch === epoch + 1 && record.owner === from) return { outcome: 'returned' }
    if (record.state !== 'held' || record.active || record.epoch !== epoch) return { outcome: 'active' }
    if (record.givenBy !== from) return { outcome: 'stale', reason: `${workload} was given by ${record.givenBy ?? 'nobody'}` }
    await this.#records.write({ state: 'moved', ...carriedFields(record), epoch: epoch + 1, owner: from })
    return { outcome: 'returned' }
  }
}
