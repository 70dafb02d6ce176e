import { DEFERRAL_MS_MAX, DISCONNECTED_MS, FAILBACK_COOLDOWN_MS, GONE_AFTER_MS, GRACE_MS, HEARTBEAT_MS, LATE_MS } from '@dwcp/base'
import type { StoredWorkload } from '@dwcp/interface'
import type { ReplicatorContext, Stopwatch } from './context.js'

const NEVER = Number.POSITIVE_INFINITY
/** After this time without a heartbeat, an owner counts as silent. */
const SILENT_MS = 2 * HEARTBEAT_MS
/** About how long a call has waited by the time that a replica has heard of it, and its next tick has come. */
const CALL_MS = 3 * HEARTBEAT_MS
/**
 * The watch stops idling at the latest when the owner has been silent for this long, so that the owner is asked before a failover is due.
 */
const IDLE_SILENCE_MS = DEFERRAL_MS_MAX - 5 * LATE_MS

/**
 * Says when a replica has waited long enough for the owner of a workload. It decides only when a take-over is tried, and no more.
 *
 * The owner of a sleeping workload sends no heartbeats, so its silence means nothing while the watch is *idle*. That ends when the workload
 * is called or its timer is due, when the connection ends, and when membership has held the owner's node to be gone for {@link GRACE_MS}.
 * However long membership puts its verdict off, all these delays together last at most {@link DEFERRAL_MS_MAX}.
 */
export class OwnerWatch {
  readonly #clock: ReplicatorContext['clock']
  readonly #time: ReplicatorContext['time']
  /** Runs since the owner was last heard, its epoch began, or the watch stopped idling. */
  readonly #silence: Stopwatch
  /** For how long the owner had probably been silent when the watch stopped idling. It is 0 once the owner has answered. */
  #earlierSilenceMs = 0
  /** Runs since the connection to the owner ended, unless the owner was heard since. */
  #disconnection: Stopwatch | undefined
  /** When the owner of this epoch first asked to be replaced. */
  #resignedMs = NEVER
  #noFailbackUntilMs = Number.NEGATIVE_INFINITY
  /**
   * Present while the watch is idle: when the workload's next timer is due, since when its owner's node is gone, and since when that has
   * probably been silent.
   */
  #idle: { readonly timerMs: number; goneMs: number; silentMs: number } | undefined

  constructor({ clock, time }: Pick<ReplicatorContext, 'clock' | 'time'>) {
    this.#clock = clock
    this.#time = time
    this.#silence = time.stopwatch()
  }

  /** When the watch stops idling, unless something happens before. Undefined if it is not idle. */
  get idleUntilMs(): number | undefined {
    return this.#idle && Math.min(this.#idle.timerMs, this.#idle.goneMs + GRACE_MS, this.#idle.silentMs + IDLE_SILENCE_MS)
  }

  /** Whether the watch is idle, and nothing speaks against the owner. */
  get isIdleWithoutDoubt(): boolean {
    return this.#idle?.goneMs === NEVER
  }

  get silentMs(): number {
    return this.#idle === undefined ? this.#silence.elapsedMs + this.#earlierSilenceMs : 0
  }

  get isSilent(): boolean {
    return this.silentMs >= SILENT_MS
  }

  /** Whether there is any reason to doubt the owner. */
  get isInDoubt(): boolean {
    return this.isSilent || this.#disconnection !== undefined || this.#resignedMs !== NEVER
  }

  /** @param delayMs - How much later than the first replica this one tries. */
  isOverdue(stored: StoredWorkload | undefined, delayMs: number): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#resignedMs + delayMs) return true
    if (!stored?.outlivesNode && this.#disconnection?.hasReached(DISCONNECTED_MS + delayMs)) return true
    if (this.#idle !== undefined || nowMs < this.#noFailbackUntilMs + delayMs) return false
    const limitMs = stored?.settings?.takeOverMs ?? 0
    // However long it seems to have been silent, an owner that was not asked while the watch was idle gets the time to answer.
    return this.#silence.hasReached(Math.max(limitMs - this.#earlierSilenceMs, Math.min(limitMs, LATE_MS)) + delayMs)
  }

  /** @param hasReplacedThisNode - Whether the workload ran here until now. */
  beginEpoch(hasReplacedThisNode: boolean): void {
    if (hasReplacedThisNode) this.#noFailbackUntilMs = this.#clock.monotonicMs() + FAILBACK_COOLDOWN_MS
    this.#resignedMs = NEVER
    this.heard()
  }

  heard(): void {
    this.#silence.reset()
    this.#earlierSilenceMs = 0
    this.#disconnection = undefined
    this.#idle = undefined
  }

  resigned(): void {
    this.#resignedMs = Math.min(this.#resignedMs, this.#clock.monotonicMs())
    this.endIdling()
  }

  disconnected(): void {
    this.#disconnection ??= this.#time.stopwatch()
    this.endIdling()
  }

  /** Makes the watch idle. Call this after {@link OwnerWatch.heard}. @returns false if the watch goes on, since the owner has resigned. */
  idle(wakesInMs: number): boolean {
    if (this.#resignedMs === NEVER) this.#idle = { timerMs: this.#clock.monotonicMs() + wakesInMs, goneMs: NEVER, silentMs: NEVER }
    return this.#idle !== undefined
  }

  /** Takes what membership says of the owner's node, and stops idling if it is time for that. */
  review(isGone: boolean, doubtedMs = 0): void {
    if (isGone && this.#earlierSilenceMs > 0)
      this.#earlierSilenceMs = Math.max(this.#earlierSilenceMs, GONE_AFTER_MS - this.#silence.elapsedMs)
    if (this.#idle === undefined) return
    const nowMs = this.#clock.monotonicMs()
    this.#idle.goneMs = isGone ? Math.min(this.#idle.goneMs, nowMs) : NEVER
    // The first probe fails some seconds after the silence has begun.
    this.#idle.silentMs = doubtedMs > 0 ? nowMs - doubtedMs - GONE_AFTER_MS : NEVER
    if (nowMs >= (this.idleUntilMs ?? NEVER)) this.endIdling()
  }

  /** Stops idling. The owner then counts as silent until it answers. */
  endIdling(): void {
    if (this.#idle === undefined) return
    const nowMs = this.#clock.monotonicMs()
    this.#earlierSilenceMs = Math.max(CALL_MS, nowMs - this.#idle.goneMs + GONE_AFTER_MS)
    this.#silence.reset(Math.max(0, nowMs - this.#idle.silentMs))
    this.#idle = undefined
  }
}
