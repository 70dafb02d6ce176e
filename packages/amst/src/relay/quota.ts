import { disposable } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { amstError } from '../errors.js'
import type { RelayLimits } from './relay-options.js'

/** Counts one kind of thing that a relay holds, in all and for each caller. */
export class Quota {
  readonly #kind: 'pairs' | 'tickets' | 'waiting'
  readonly #limits: RelayLimits
  readonly #byCaller = new Map<NodeId, number>()
  #total = 0

  constructor(kind: 'pairs' | 'tickets' | 'waiting', limits: RelayLimits) {
    this.#kind = kind
    this.#limits = limits
  }

  /** Counts one until the result is disposed of. @throws `ERR_AMST_LIMIT` if the caller may not take one more. */
  take(caller: NodeId): Disposable {
    for (const [name, count] of [
      [this.#kind, this.#total],
      [`${this.#kind}PerCaller`, this.#byCaller.get(caller) ?? 0],
    ] as const)
      if (count >= this.#limits[name])
        throw amstError('ERR_AMST_LIMIT', `the relay is at its limit "${name}" of ${count}: try again later`, { retryable: true })
    this.#add(caller, 1)
    return disposable(() => this.#add(caller, -1))
  }

  #add(caller: NodeId, change: number): void {
    const count = (this.#byCaller.get(caller) ?? 0) + change
    this.#total += change
    if (count === 0) this.#byCaller.delete(caller)
    else this.#byCaller.set(caller, count)
  }
}
