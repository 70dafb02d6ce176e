import { LinkedAbort, onAbort, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'

/** What a standby asks of the rounds of one attempt. */
export interface StandbyRounds {
  /** Call this after each round. Until the order, it rests and resolves with true: the round then decides nothing. */
  rest(roundMs: number): Promise<boolean>
  /** Call this before the workload is stopped or slowed down. Rejects unless the move has been ordered, and has passed its checks. */
  adopt(): Promise<void>
  /** Whether the target had caught up before the order, so that only the changes of one rest are left. */
  isWarm(): boolean
}

/** QEMU blocks some commands of its monitors until its stream is read again, so a rest must be short. */
const REST_MS = 1_000
/** After so many rounds in a row that outlast their rests, the link is busy most of the time, and the order would gain little. */
const MAX_LONG_ROUNDS = 10

/** The source's side of a migration that waits for its order. It rests between its rounds, and never stops or slows its workload. */
export class OutgoingStandby implements Disposable {
  readonly warm: PromiseWithResolvers<void> = Promise.withResolvers<void>()
  readonly ended: PromiseWithResolvers<unknown> = Promise.withResolvers()
  /** Whether the move goes on as any other. Until then, a failure after the order is made up for by an ordinary move. */
  isAdopted = false
  readonly #context: MigrationContext
  readonly #workload: WorkloadId
  readonly #abort: LinkedAbort
  readonly #ordered = new AbortController()
  #caller: Disposable

  /** @param signal - Ends the standby, until the move is ordered. */
  constructor(context: MigrationContext, workload: WorkloadId, signal: AbortSignal | undefined) {
    this.#context = context
    this.#workload = workload
    this.#abort = new LinkedAbort(context.closing)
    this.#caller = this.#follow(signal)
    // A caller may wait only for the end.
    this.warm.promise.catch(() => undefined)
  }

  get signal(): AbortSignal {
    return this.#abort.signal
  }

  get isOrdered(): boolean {
    return this.#ordered.signal.aborted
  }

  /** Ends the rest. From now on only `signal` cancels the migration. */
  order(signal: AbortSignal | undefined): void {
    this.#caller[Symbol.dispose]()
    this.#caller = this.#follow(signal)
    this.#ordered.abort()
    this.finish(this.#error('its move has been ordered', 'ordered'))
  }

  /** Ends the standby, unless its move has been ordered. */
  end(why: string, reason: 'gave-way' | 'moved'): void {
    if (!this.isOrdered) this.#abort.abort(this.#error(why, reason))
  }

  /** Tells the caller that this is no standby any more. */
  finish(reason: unknown): void {
    this.warm.reject(reason)
    this.ended.resolve(reason)
  }

  /** @param check - Makes the checks of the order. They run beside the first round after it. */
  rounds(check: () => Promise<unknown>, signal: AbortSignal): StandbyRounds {
    let longRounds = 0
    let isWarm = false
    let checked: Promise<unknown> | undefined
    const checkOnce = (): Promise<unknown> => (checked ??= unlessAborted(signal, check()))
    return {
      rest: async (roundMs) => {
        if (this.isOrdered) return false
        longRounds = roundMs > REST_MS ? longRounds + 1 : 0
        isWarm = longRounds === 0
        if (longRounds > MAX_LONG_ROUNDS)
          throw new DwcpError('ERR_MIGRATION_NOT_CONVERGING', `${this.#workload} changes faster than its standby can follow`)
        this.warm.resolve()
        using waking = new LinkedAbort(signal, this.#ordered.signal)
        await sleepUntilAborted(this.#context.clock, REST_MS, waking.signal)
        signal.throwIfAborted()
        // `adopt` tells of a failure.
        if (this.isOrdered) checkOnce().catch(() => undefined)
        return true
      },
      isWarm: () => isWarm,
      adopt: async () => {
        if (!this.isOrdered) throw this.#error('it stands still', 'gave-way')
        await checkOnce()
        this.isAdopted = true
      },
    }
  }

  [Symbol.dispose](): void {
    this.#caller[Symbol.dispose]()
    this.#abort[Symbol.dispose]()
  }

  #follow(signal: AbortSignal | undefined): Disposable {
    return onAbort(signal, () => this.#abort.abort(signal?.reason))
  }

  #error(why: string, reason: string): DwcpError {
    const workload = this.#workload
    return new DwcpError('ERR_MIGRATION_CANCELLED', `the standby of ${workload} has ended, since ${why}`, { details: { workload, reason } })
  }
}
