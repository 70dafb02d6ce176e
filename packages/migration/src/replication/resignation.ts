import { cutOffLimitMs, HEARTBEAT_MS, STALL_MS, stuckLimitMs } from '@dwcp/base'
import type { Grant, ReplicatedWorkload } from '@dwcp/interface/internal'
import type { ReplicatorContext, Stopwatch } from './context.js'

/**
 * What may keep an owner from going on.
 * - `stuck`: the workload hangs, or this node's disk has failed.
 * - `full`: its disk is full.
 * - `group`: answers wait for a decision of the group, which has not been heard meanwhile.
 */
type Trouble = 'stuck' | 'full' | 'group'

/** Says when the owner of a workload should ask its replicas to take over, although they still hear it. */
export class Resignation {
  /** Whether a question to the group is unanswered. */
  isAskingGroup = false
  readonly #options: ReplicatorContext
  readonly #workload: ReplicatedWorkload
  readonly #grant: Grant
  /** Each runs since the first tick that has seen the trouble. */
  readonly #troubles = new Map<Trouble, Stopwatch>()
  #reason: string | undefined

  constructor(options: ReplicatorContext, workload: ReplicatedWorkload, grant: Grant) {
    this.#options = options
    this.#workload = workload
    this.#grant = grant
  }

  get isUntroubled(): boolean {
    return this.#troubles.size === 0
  }

  /** Whether the group has been silent for longer than an election takes. */
  get isCutOff(): boolean {
    return (this.#troubles.get('group')?.elapsedMs ?? 0) >= STALL_MS - HEARTBEAT_MS
  }

  /** @returns whether the owner resigns. */
  tick(mustDropReplica: boolean, hasReplica: boolean): boolean {
    const { hasFailedDisk, isStuck, logger, transport } = this.#options
    const { workload } = this.#grant
    const { isStoppedForMove = false, state } = this.#workload.durableStats()
    const needsGroup = isStoppedForMove || mustDropReplica
    if (needsGroup && this.#troubles.has('group') && !this.isAskingGroup) void this.#askGroup()
    this.#record('group', needsGroup)
    this.#record('full', state === 'disk full')
    this.#record('stuck', hasFailedDisk?.(transport.self) === true || isStuck?.(workload) === true)
    const reason = hasReplica ? this.#why() : undefined
    if (reason !== undefined && reason !== this.#reason) logger.warn({ workload, reason }, 'this node asks a replica to take over')
    this.#reason = reason
    return reason !== undefined
  }

  #record(trouble: Trouble, holds: boolean): void {
    if (!holds) this.#troubles.delete(trouble)
    else if (!this.#troubles.has(trouble)) this.#troubles.set(trouble, this.#options.time.stopwatch())
  }

  #why(): string | undefined {
    const { hasFailedDisk, transport } = this.#options
    const { takeOverMs } = this.#workload.settings
    const lasts = (trouble: Trouble, limitMs: number): boolean => this.#troubles.get(trouble)?.hasReached(limitMs) === true
    if (lasts('stuck', stuckLimitMs(takeOverMs))) return hasFailedDisk?.(transport.self) ? 'its disk has failed' : 'the workload hangs'
    if (lasts('full', STALL_MS)) return 'its disk is full'
    // The trouble began before the tick that has seen it.
    return lasts('group', cutOffLimitMs(takeOverMs) - HEARTBEAT_MS) ? 'its group does not answer' : undefined
  }

  /** If only the link to the group's leader has failed, the replicas still hear this owner, and would wait for it without end. */
  async #askGroup(): Promise<void> {
    this.isAskingGroup = true
    if (await this.#options.ownership.current(this.#grant.workload).catch(() => undefined)) this.#troubles.delete('group')
    this.isAskingGroup = false
  }
}
