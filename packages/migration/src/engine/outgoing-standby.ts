import { LinkedAbort, onAbort, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'

/** The calls by which a standby paces the rounds of one attempt. */
export interface StandbyRounds {
  /** Call this after each round. Until the command to move, it idles and resolves with true, and the round then decides nothing. */
  idle(roundMs: number): Promise<boolean>
  /** Call this before the workload is stopped or slowed down. Rejects unless the command to move has come, and has passed its checks. */
  adopt(): Promise<void>
  /** Whether the target had caught up before the command, so that only the changes of one idle period are left. */
  isWarm(): boolean
}

/**
 * How long a standby idles between two rounds. It must be short, since QEMU blocks some monitor commands until its stream is read again.
 */
const IDLE_MS = 1_000
/** After so many rounds in a row that outlast the idle period, the link is busy most of the time, and the standby would gain little. */
const MAX_LONG_ROUNDS = 10

/**
 * The source's side of a migration that waits for the command to move. It idles between its rounds, and never stops or slows its workload.
 */
export class OutgoingStandby implements Disposable {
  readonly warm: PromiseWithResolvers<void> = Promise.withResolvers<void>()
  readonly ended: PromiseWithResolvers<unknown> = Promise.withResolvers()
  /** Whether the standby has become an ordinary move. Until then, a failure after the command makes the source begin a new move. */
  isAdopted = false
  readonly #context: MigrationContext
  readonly #workload: WorkloadId
  readonly #abort: LinkedAbort
  readonly #commanded = new AbortController()
  #caller: Disposable

  /** @param signal - Ends the standby, until the command to move. */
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

  get hasCommand(): boolean {
    return this.#commanded.signal.aborted
  }

  /** Ends the idling. From now on only `signal` cancels the migration. */
  takeCommand(signal: AbortSignal | undefined): void {
    this.#caller[Symbol.dispose]()
    this.#caller = this.#follow(signal)
    this.#commanded.abort()
    this.finish(this.#error('its move has been ordered', 'ordered'))
  }

  /** Ends the standby, unless it has got the command to move. */
  end(why: string, reason: 'gave-way' | 'moved'): void {
    if (!this.hasCommand) this.#abort.abort(this.#error(why, reason))
  }

  /** Tells the caller that this is no standby any more. */
  finish(reason: unknown): void {
    this.warm.reject(reason)
    this.ended.resolve(reason)
  }

  /** @param check - Checks the command to move. It runs beside the first round after that command. */
  rounds(check: () => Promise<unknown>, signal: AbortSignal): StandbyRounds {
    let longRounds = 0
    let isWarm = false
    let checked: Promise<unknown> | undefined
    const checkOnce = (): Promise<unknown> => (checked ??= unlessAborted(signal, check()))
    return {
      idle: async (roundMs) => {
        if (this.hasCommand) return false
        longRounds = roundMs > IDLE_MS ? longRounds + 1 : 0
        isWarm = longRounds === 0
        if (longRounds > MAX_LONG_ROUNDS)
          throw new DwcpError('ERR_MIGRATION_NOT_CONVERGING', `${this.#workload} changes faster than its standby can follow`)
        this.warm.resolve()
        using waking = new LinkedAbort(signal, this.#commanded.signal)
        await sleepUntilAborted(this.#context.clock, IDLE_MS, waking.signal)
        signal.throwIfAborted()
        // `adopt` reports a failure.
        if (this.hasCommand) checkOnce().catch(() => undefined)
        return true
      },
      isWarm: () => isWarm,
      adopt: async () => {
        if (!this.hasCommand) throw this.#error('it stands still', 'gave-way')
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
