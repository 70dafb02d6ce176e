import { unlessAborted, untilAnswered } from '@dwcp/base'
import { type Grant, type HostedWorkload, isDwcpError, type NodeId } from '@dwcp/interface'
import { Handover } from './handover.js'
import { type MigrationContext, SETTLE_RETRY_MS } from './migration-context.js'
import type { MigrationPhase } from './migration-report.js'

/**
 * Decides what becomes of a workload that has outlived an earlier process of this node, which may have ended at any step of a migration.
 * The workload is left as it is until the ownership record can be read.
 */
export class InterruptedMigration {
  readonly phase: MigrationPhase = 'settling'
  /** The node to which the workload was given, once that is known. */
  to: NodeId | undefined
  /** Resolves when the workload runs on here, or has been released or closed. */
  readonly settled: Promise<void>
  readonly #context: MigrationContext
  readonly #workload: HostedWorkload

  constructor(context: MigrationContext, workload: HostedWorkload) {
    this.#context = context
    this.#workload = workload
    this.settled = this.#settle()
  }

  async #settle(): Promise<void> {
    const { ownership, self } = this.#context
    const workload = this.#workload
    const grant = await this.#untilKnown(() => ownership.current(workload.id))
    // If the record is that of a durable workload, it is about another workload of the same name, since this one is not durable.
    if (grant === undefined || grant.ended !== undefined || grant.keepers !== undefined) return workload.close()
    if (grant.owner !== self) return this.#finishHandover(grant)
    return grant.active || (await this.#finishTakingBack(grant)) ? workload.resume() : workload.close()
  }

  /** Until the new owner runs the workload, the copy here may be the only one. */
  async #finishHandover(moved: Grant): Promise<void> {
    this.to = moved.owner
    const handover = new Handover(this.#context, this.#workload, moved.owner, () => undefined)
    try {
      if (!moved.active) await handover.waitForStart(moved)
    } catch (error) {
      // The workload was taken back and runs here, or it has ended and was released.
      if (isDwcpError(error, 'ERR_MIGRATION_TARGET_FAILED') || isDwcpError(error, 'ERR_MIGRATION_LOST')) return
      // Another node gave the workload to its owner, so the copy here is the remainder of an incoming migration.
      if (!isDwcpError(error, 'ERR_OWNERSHIP_EPOCH')) throw error
    }
    await handover.release(moved)
  }

  /**
   * Activates a grant with which this node has taken the workload back. Repeating that transfer changes nothing, and fails for any other
   * grant that is not active: that of a workload that never began, or that has arrived and goes back to its source.
   */
  async #finishTakingBack({ workload, epoch }: Grant): Promise<boolean> {
    const { ownership, self } = this.#context
    if (epoch === 1) return false
    try {
      await this.#untilKnown(async () => ownership.activate(await ownership.transfer(workload, epoch - 1, self)))
      return true
    } catch (error) {
      if (isDwcpError(error, 'ERR_OWNERSHIP_EPOCH')) return false
      throw error
    }
  }

  #untilKnown<T>(ask: () => Promise<T>): Promise<T> {
    const { clock, closing, logger } = this.#context
    const message = 'the owner of a workload that has outlived its node is not known yet; it is left as it is'
    const warn = (error: unknown, attempt: number): unknown => attempt === 0 && logger.warn({ workload: this.#workload.id, error }, message)
    return untilAnswered(() => unlessAborted(closing, ask()), { clock, pauseMs: SETTLE_RETRY_MS, signal: closing, onRetry: warn })
  }
}
