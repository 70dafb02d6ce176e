import { sleep } from '@dwcp/base'
import { DwcpError, type Grant, isDwcpError, type NodeId, type Workload } from '@dwcp/interface'
import { type MigrationContext, OUTCOME_TIMEOUT_MS, SETTLE_RETRY_MS } from './migration-context.js'
import { type Outcome, outcomeOf, parseOutcome } from './migration-messages.js'
import type { MigrationPhase } from './migration-report.js'

/**
 * Gives the right to run a workload to the target, and follows it until the workload runs there or is back here. From the offer on, only
 * the ownership record decides where it runs, however long it takes to read it.
 */
export class Handover {
  readonly #context: MigrationContext
  readonly #workload: Workload
  readonly #to: NodeId
  readonly #notify: (phase: MigrationPhase) => void
  #released: Promise<void> | undefined

  constructor(context: MigrationContext, workload: Workload, to: NodeId, notify: (phase: MigrationPhase) => void) {
    this.#context = context
    this.#workload = workload
    this.#to = to
    this.#notify = notify
  }

  /**
   * Transfers ownership. Unless this node closes, it rejects only when it is certain that the workload stays here or has ended. The
   * workload may go on only under the same grant as before: a later grant of this node means that it has been away since.
   */
  async transfer(grant: Grant, signal: AbortSignal): Promise<Grant> {
    this.#notify('transferring')
    const { ownership } = this.#context
    let cause: unknown
    try {
      return await ownership.transfer(grant.workload, grant.epoch, this.#to, { signal })
    } catch (error) {
      if (isDwcpError(error, 'ERR_OWNERSHIP_REFUSED')) throw error
      cause = error
    }
    const now = await this.#untilKnown(() => this.#readOwner(grant))
    if (now.epoch > grant.epoch) return { ...grant, epoch: grant.epoch + 1, owner: this.#to, active: false }
    if (now.ended !== undefined) throw await this.#lost(grant, `it has ended here: ${now.ended}`)
    if (!isDwcpError(cause, 'ERR_OWNERSHIP_OUTCOME_UNKNOWN')) throw cause
    throw new DwcpError('ERR_OWNERSHIP_REFUSED', `${this.#to} did not take over ${grant.workload}; it runs on here`, { cause })
  }

  /** Waits until the target runs the workload. Until then the state here is the only other copy, which may have to be taken back. */
  async waitForStart(moved: Grant): Promise<void> {
    this.#notify('starting')
    const result = await this.#untilKnown(async () => {
      const outcome = (await this.#askOutcome(moved)) ?? (await this.#readOutcome(moved))
      return outcome?.outcome === 'not-started' && !(await this.#takeBack(moved)) ? undefined : outcome
    })
    this.#confirm(moved)
    if (result.outcome === 'lost') throw await this.#lost(moved, `${this.#to} took it over, and it has ended there: ${result.reason}`)
    if (result.outcome === 'not-started')
      throw new DwcpError('ERR_MIGRATION_TARGET_FAILED', `${this.#to} could not start ${moved.workload}: ${result.reason}; it runs on here`)
  }

  /**
   * Waits until the target runs a durable workload. That is never taken back, since the target has it on its disk. The copy here is
   * released at once, because the target's first answer may have to wait for this node as a replica.
   */
  async leaveDurable(moved: Grant): Promise<void> {
    this.#notify('starting')
    // A failure is reported by the next call of `release`, which the pause need not wait for.
    this.release(moved).catch(() => undefined)
    const result = await this.#askOutcome(moved)
    this.#confirm(moved)
    if (result?.outcome === 'running') return
    const { workload } = moved
    const why = result === undefined ? 'does not say whether it runs it' : `has not started it (${result.reason})`
    const message = `${workload} has left for ${this.#to}, which ${why}; it resumes from the disk of ${this.#to} or of a replica`
    throw new DwcpError('ERR_MIGRATION_OUTCOME_UNKNOWN', message, { retryable: true, details: { workload, to: this.#to } })
  }

  /** Frees the copy here, since nobody may run it any more. */
  async release(moved: Grant): Promise<void> {
    try {
      this.#released ??= this.#workload.release({ ...moved, active: true })
      await this.#released
    } catch (cause) {
      throw new DwcpError(
        'ERR_MIGRATION_RELEASE_FAILED',
        `${moved.workload} now runs on ${this.#to}. Its paused copy on this node could not be freed; it does not run`,
        { cause, details: { workload: moved.workload, to: this.#to, epoch: moved.epoch } },
      )
    }
  }

  async #lost(grant: Grant, reason: string): Promise<DwcpError> {
    await this.release(grant)
    const { workload } = grant
    return new DwcpError('ERR_MIGRATION_LOST', `${workload} is lost: ${reason}`, { details: { workload, to: this.#to } })
  }

  /** Repeats `ask` until it has an answer, or this node closes. The workload runs nowhere meanwhile. */
  async #untilKnown<T>(ask: () => Promise<T | undefined>): Promise<T> {
    const { clock, closing } = this.#context
    // Ends with an answer, or when this node closes.
    for (;;) {
      const answer = await ask()
      if (answer !== undefined) return answer
      this.#notify('settling')
      await sleep(clock, SETTLE_RETRY_MS, closing)
    }
  }

  /** Returns undefined if the owner cannot be read now. */
  async #readOwner({ workload }: Grant): Promise<Grant | undefined> {
    const { logger, ownership } = this.#context
    try {
      return await ownership.current(workload)
    } catch (error) {
      logger.warn({ workload, to: this.#to, error }, 'the owner of the workload could not be read; trying again')
      return undefined
    }
  }

  async #askOutcome({ epoch, workload }: Grant): Promise<Outcome | undefined> {
    const { closing, logger, requestClient } = this.#context
    const question = { question: 'outcome', workload, epoch } as const
    try {
      return parseOutcome(await requestClient.request(this.#to, question, { timeoutMs: OUTCOME_TIMEOUT_MS, signal: closing }))
    } catch (error) {
      closing.throwIfAborted()
      logger.warn({ workload, to: this.#to, error }, 'the target does not say whether it runs the workload')
      return undefined
    }
  }

  /**
   * Reads the outcome from the ownership record if the target does not answer. That helps only where a group decides: otherwise nobody
   * but the target knows the outcome.
   */
  async #readOutcome(moved: Grant): Promise<Outcome | undefined> {
    const { ownership, self } = this.#context
    const now = ownership.targetConsents ? undefined : await this.#readOwner(moved)
    return now && outcomeOf(now, { epoch: moved.epoch, from: self, to: this.#to })
  }

  /** Tells the target that this node knows the outcome. This is not awaited: only a closing target waits for it, and not for long. */
  #confirm({ workload }: Grant): void {
    const { closing, requestClient } = this.#context
    const options = { timeoutMs: OUTCOME_TIMEOUT_MS, signal: closing }
    requestClient.request(this.#to, { question: 'heard', workload }, options).catch(() => undefined)
  }

  /** Takes the workload back and lets it run on. @returns false if that may succeed later, or is no longer possible */
  async #takeBack(moved: Grant): Promise<boolean> {
    const { ownership, self } = this.#context
    try {
      await ownership.activate(await ownership.transfer(moved.workload, moved.epoch, self))
    } catch (error) {
      if (isDwcpError(error, 'ERR_OWNERSHIP_ACTIVE') || isDwcpError(error, 'ERR_OWNERSHIP_OUTCOME_UNKNOWN')) return false
      // The copy here may be the only one, so the caller tries again after an error that may pass.
      if (isDwcpError(error) && error.retryable) return false
      throw error
    }
    await this.#workload.resume()
    return true
  }
}
