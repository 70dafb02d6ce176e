import { sleepUntilAborted } from '@dwcp/base'
import { type Clock, isDwcpError, type Logger, type WorkloadId } from '@dwcp/interface'
import type { Effect } from '@dwcp/program/internal/wire'
import { isUnavailable } from '../../client/refusals.js'
import type { WorkloadRequestOptions } from '../../client/requester.js'
import { callAsTenant, type Rulebook } from '../../rulebook.js'
import type { OwnedProgram } from '../../workloads/owned-programs.js'
import { programOfShard } from '../../workloads/shard-count.js'
import { isPutOff } from './put-off-results.js'
import type { ShardRouter } from './shard-router.js'

export interface CallParts {
  readonly router: ShardRouter
  readonly rules: Rulebook
  /** The durable workloads that cannot be found now, since their nodes are away. */
  readonly away: () => readonly WorkloadId[]
  readonly clock: Clock
  readonly logger: Logger
}

/** How long a class waits before it repeats a call for which its callee had no room. */
const FULL_PAUSE_MS = 1000
/** How often the log says that the calls of a program wait. */
const WARNING_MS = 60_000
const IS_OVER = /^ERR_CORE_(HANDED_OVER|WORKLOAD_ENDED|WORKLOAD_LOST)$/

/** Makes the calls of one class to other workloads. They have no deadline, so each waits until its true outcome is known. */
export class OutgoingCalls {
  readonly #program: OwnedProgram
  readonly #parts: CallParts
  #quietUntilMs = 0

  constructor(program: OwnedProgram, parts: CallParts) {
    this.#program = program
    this.#parts = parts
  }

  /**
   * @param name - The name under which the callee knows the program.
   * @param isInherited - Whether a former runner may have made this call.
   */
  async make(effect: Extract<Effect, { readonly kind: 'call' }>, name: string, isInherited: boolean): Promise<Uint8Array> {
    const { id: workload, signal } = this.#program
    const { clock, router, rules } = this.#parts
    const caller = { name, sequence: effect.id, lane: effect.lane }
    const options = { caller, signal, timeoutMs: Infinity, ...this.#patienceWith(effect.workload, isInherited) }
    // A class that 3.1.0 has built does not say when the chain of a call began, so an upgrade has to take it for an old one.
    const request = effect.request.includes(0) ? effect.request : Buffer.concat([effect.request, Buffer.from('\x000')])
    const answer = await callAsTenant(rules.tenantOf(workload)?.name, effect.workload, () => router.send(effect, request, options))
    // The class repeats such a call as soon as it has the refusal.
    if (isPutOff(answer)) await sleepUntilAborted(clock, FULL_PAUSE_MS, signal)
    return answer
  }

  #patienceWith(callee: WorkloadId, isInherited: boolean): Pick<WorkloadRequestOptions, 'isExpected' | 'outlasts'> {
    const { away, rules } = this.#parts
    // The shards of a program change clusters one by one. A call between them waits until both are in the same one again.
    const isSplit = (): boolean => callee === programOfShard(this.#program.id) && rules.isSplit(callee)
    // A workload may come back while it is looked for, so only a search that began with its node up shows that it is missing.
    let wasAway = true
    return {
      outlasts: (error, wasSent) => {
        const waits = isUnavailable(error) || (error.code === 'ERR_CORE_STOPPED' && (wasSent || isInherited))
        if (waits) this.#warn(callee, error.message)
        return waits
      },
      isExpected: (error) => {
        if (isSplit()) return true
        if (isDwcpError(error) && IS_OVER.test(error.code)) return false
        const isAway = away().some((name) => name === callee || programOfShard(name) === callee)
        const waits = isAway || wasAway
        wasAway = isAway
        if (isAway) this.#warn(callee, 'the node of that workload is down')
        return waits
      },
    }
  }

  #warn(callee: WorkloadId, reason: string): void {
    const { clock, logger } = this.#parts
    if (clock.monotonicMs() < this.#quietUntilMs) return
    this.#quietUntilMs = clock.monotonicMs() + WARNING_MS
    logger.warn({ workload: this.#program.id, callee }, `its calls to ${callee} wait: ${reason}`)
  }
}
