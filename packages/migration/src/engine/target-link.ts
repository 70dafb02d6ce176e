import type { NodeId } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import type { MigrationSlots } from './migration-slots.js'
import type { RoundMeasurements } from './precopy-policy.js'

/**
 * The longest wait for a slot in which the workload may be stopped. The target hears nothing meanwhile, and cancels the migration after 30
 * s (`idleTimeoutMs`).
 */
const SLOT_TIMEOUT_MS = 10_000
/** An uncertain forecast lowers the expected rate by this factor at most. */
const MAX_SLOWDOWN_RATIO = 4

/** What one migration asks of the link to its target, and of other migrations to the same target. */
export class TargetLink implements Disposable {
  readonly #context: MigrationContext
  readonly #to: NodeId
  readonly #command: () => { readonly slots: MigrationSlots; readonly downtimeMs: number }
  /** Set once the last round has a deadline. */
  #demand: ((backlogBytes: number) => void) | undefined

  /** @param command - Returns the present command, since a prepared move gets its own only when it is under way. */
  constructor(context: MigrationContext, to: NodeId, command: () => { readonly slots: MigrationSlots; readonly downtimeMs: number }) {
    this.#context = context
    this.#to = to
    this.#command = command
  }

  forecast(): Pick<RoundMeasurements, 'rttMs' | 'slowerRatio'> {
    const forecast = this.#context.advisor?.forecast(this.#to, { horizonMs: 1_000, class: 'migration' })
    if (forecast === undefined || forecast.source === 'prior') return { rttMs: 0, slowerRatio: 1 }
    const { rttMs, shareBytesPerSecond: share } = forecast
    return { rttMs: rttMs.p50, slowerRatio: share.p50 > 0 ? Math.min(MAX_SLOWDOWN_RATIO, share.p50 / share.p10) : 1 }
  }

  /**
   * Asks other traffic to make way for the last round: `wireBytes` are sent while the workload is stopped, which is expected to take
   * `withinMs`.
   */
  requestDeadline(wireBytes: number, withinMs: number): void {
    const { advisor, clock } = this.#context
    const deadlineMs = clock.monotonicMs() + Math.max(this.#command().downtimeMs, withinMs)
    this.#demand = (backlogBytes) => advisor?.demand?.(this.#to, { class: 'migration', backlogBytes, deadlineMs })
    this.#demand(wireBytes)
  }

  /**
   * To be called after each round; `isDue` says whether the workload is to be stopped now. Resolves when it may be, since few are
   * stopped at the same time. The value says whether it had to wait for that.
   */
  async waitToStop(isDue: boolean, signal: AbortSignal, isWarm = false): Promise<boolean> {
    const { slots } = this.#command()
    slots.prepared()
    if (!isDue) {
      slots.keepRunning()
      return false
    }
    let onLate = (_hasWaited: boolean): void => undefined
    const late = new Promise<boolean>((resolve) => (onLate = resolve))
    using _timer = this.#context.clock.after(SLOT_TIMEOUT_MS, () => onLate(true))
    return await Promise.race([slots.waitToStop(signal, isWarm), late])
  }

  [Symbol.dispose](): void {
    this.#demand?.(0)
  }
}
