import { messageOf } from '@dwcp/base'
import { DwcpError, type Grant, type Logger, type NodeId, type RequestClient, type WorkloadId } from '@dwcp/interface/internal'
import type { KnownRecords } from './known-records.js'
import { type Attempt, carriedFields, type OwnershipAnswer, type OwnershipQuestion, parseAnswer } from './ownership-record.js'
import { grantOf, type Held, type Moved, type Offered, requireHeld, wrongEpoch } from './workload-grant.js'

interface OwnershipSourceParts {
  readonly records: KnownRecords
  readonly requestClient: RequestClient
  readonly logger: Logger
  readonly transferTimeoutMs: number
  readonly inquiryTimeoutMs: number
}

/** The source's side of a transfer: it offers a workload, finds out what became of the offer, and takes the workload back. */
export class OwnershipSource {
  readonly #self: NodeId
  readonly #parts: OwnershipSourceParts

  constructor(self: NodeId, parts: OwnershipSourceParts) {
    this.#self = self
    this.#parts = parts
  }

  async offer(workload: WorkloadId, expectEpoch: number, to: NodeId, signal: AbortSignal | undefined): Promise<Grant> {
    const before = this.#parts.records.get(workload)
    if (before?.state === 'offered') await this.settle(before)
    const held = requireHeld(this.#parts.records, workload, expectEpoch)
    signal?.throwIfAborted()
    const offered: Offered = { state: 'offered', ...carriedFields(held), active: held.active, attempts: held.attempts + 1, to }
    await this.#parts.records.write(offered)
    let answer: OwnershipAnswer | undefined
    try {
      answer = await this.#ask(to, { question: 'offer', workload, attempt: attemptOf(offered) }, this.#parts.transferTimeoutMs, signal)
    } catch (error) {
      this.#parts.logger.warn({ workload, to, error }, 'an offer of ownership was not answered; asking the target for the outcome')
    }
    // If the offer was refused, not answered or aborted, the target's journal decides. An inquiry makes its decision final.
    const record = answer?.outcome === 'accepted' ? await this.#recordMove(offered) : await this.settle(offered)
    if (record.state === 'moved') return grantOf(this.#self, record)
    signal?.throwIfAborted()
    throw new DwcpError('ERR_OWNERSHIP_REFUSED', `${to} did not take over ${workload}: ${answer?.reason ?? 'it did not answer in time'}`, {
      details: { workload, to },
    })
  }

  /** Asks the target what became of `offered`, and records the answer. @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  async settle(offered: Offered): Promise<Held | Moved> {
    const { workload, active, attempts, to } = offered
    let outcome: string
    let cause: unknown
    try {
      outcome = (await this.#ask(to, { question: 'inquire', workload, attempt: attemptOf(offered) }, this.#parts.inquiryTimeoutMs)).outcome
    } catch (error) {
      outcome = 'unknown'
      cause = error
    }
    if (outcome === 'accepted') return this.#recordMove(offered)
    if (outcome === 'refused') return this.#recordDecision({ state: 'held', ...carriedFields(offered), active, attempts })
    const why = cause === undefined ? '' : ` (${messageOf(cause)})`
    throw new DwcpError(
      'ERR_OWNERSHIP_OUTCOME_UNKNOWN',
      `${workload} was offered to ${to}, which does not say whether it took over; it runs nowhere until ${to} answers${why}`,
      { cause, retryable: true, details: { workload, to } },
    )
  }

  /** Takes a workload back that was given away, if its new owner has not begun to run it. */
  async takeBack(workload: WorkloadId, expectEpoch: number): Promise<Grant> {
    const record = this.#parts.records.get(workload)
    // It was taken back before, and could not be activated then.
    if (record?.state === 'held' && !record.active && record.givenBy === undefined && record.epoch === expectEpoch + 1)
      return grantOf(this.#self, record)
    if (record?.state !== 'moved' || record.epoch !== expectEpoch) throw wrongEpoch(record, workload, expectEpoch)
    const { lineage, epoch, owner } = record
    const details = { workload, to: owner }
    let answer: OwnershipAnswer
    try {
      answer = await this.#ask(owner, { question: 'return', workload, lineage, epoch }, this.#parts.inquiryTimeoutMs)
    } catch (cause) {
      throw new DwcpError(
        'ERR_OWNERSHIP_OUTCOME_UNKNOWN',
        `${owner} took over ${workload} and cannot be asked whether it has begun to run it`,
        { cause, retryable: true, details },
      )
    }
    if (answer.outcome === 'returned') {
      const held: Held = { state: 'held', ...carriedFields(record), epoch: epoch + 1, active: false, attempts: 0 }
      await this.#parts.records.write(held)
      return grantOf(this.#self, held)
    }
    if (answer.outcome === 'active') throw new DwcpError('ERR_OWNERSHIP_ACTIVE', `${owner} has begun to run ${workload}`, { details })
    throw new DwcpError(
      'ERR_OWNERSHIP_OUTCOME_UNKNOWN',
      `${owner} took over ${workload} but its journal no longer says so: ${answer.reason ?? answer.outcome}`,
      { details },
    )
  }

  #recordMove(offered: Offered): Promise<Moved> {
    return this.#recordDecision({ state: 'moved', ...carriedFields(offered), epoch: offered.epoch + 1, owner: offered.to })
  }

  /**
   * Records a decision of the target's journal. It holds even if this disk does not accept the record: the one before it says
   * `offered`, and would be settled again in the same way.
   */
  async #recordDecision<R extends Held | Moved>(record: R): Promise<R> {
    await this.#parts.records.writeEventually(record)
    return record
  }

  async #ask(to: NodeId, question: OwnershipQuestion, timeoutMs: number, signal?: AbortSignal): Promise<OwnershipAnswer> {
    const answer = parseAnswer(await this.#parts.requestClient.request(to, question, { timeoutMs, ...(signal ? { signal } : {}) }))
    if (answer === undefined)
      throw new DwcpError('ERR_MIGRATION_PROTOCOL', `${to} sent an answer about ownership that this version does not know`)
    return answer
  }
}

function attemptOf(offered: Offered): Attempt {
  return { lineage: offered.lineage, epoch: offered.epoch + 1, number: offered.attempts }
}
