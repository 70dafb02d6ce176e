import { DEFERRAL_MS_MAX, DISCONNECTED_MS, FAILBACK_COOLDOWN_MS, GONE_AFTER_MS, GRACE_MS, HEARTBEAT_MS, LATE_MS } from '@dwcp/base'
import type { StoredWorkload } from '@dwcp/interface'
import type { KeepersContext, Stopwatch } from './context.js'

const NEVER = Number.POSITIVE_INFINITY
/** An owner that has missed two heartbeats is silent. */
const SILENT_MS = 2 * HEARTBEAT_MS
/** A call has waited about this long when a replica has heard of it, and its next tick has come. */
const CALL_MS = 3 * HEARTBEAT_MS
/** A rest ends at the latest when the owner has been silent for this long, so that it is asked before the verdict is due. */
const REST_SILENCE_MS = DEFERRAL_MS_MAX - 5 * LATE_MS

/**
 * Says when a replica has waited long enough for the owner of a workload. It decides only when a take-over is tried, and no more.
 *
 * The owner of a sleeper sends no heartbeats, so its silence means nothing while the watch *rests*. That ends when the sleeper is called or
 * its timer is due, when the connection ends, and when membership has held the owner's node to be gone for {@link GRACE_MS}.
 * However long membership puts its verdict off, all these delays together last at most {@link DEFERRAL_MS_MAX}.
 */
export class OwnerWatch {
  readonly #clock: KeepersContext['clock']
  readonly #time: KeepersContext['time']
  /** Runs since the owner was last heard, its epoch began, or the rest ended. */
  readonly #silence: Stopwatch
  /** For how long the owner had probably been silent when the rest ended. It is 0 once the owner has answered. */
  #earlierSilenceMs = 0
  /** Runs since the connection to the owner ended, unless the owner was heard since. */
  #disconnection: Stopwatch | undefined
  /** When the owner of this epoch first asked to be replaced. */
  #resignedMs = NEVER
  #noFailbackUntilMs = Number.NEGATIVE_INFINITY
  /** When the sleeper's next timer is due, since when its owner's node is gone, and since when that has probably been silent. */
  #rest: { readonly timerMs: number; goneMs: number; silentMs: number } | undefined

  constructor({ clock, time }: Pick<KeepersContext, 'clock' | 'time'>) {
    this.#clock = clock
    this.#time = time
    this.#silence = time.stopwatch()
  }

  /** When the rest ends, unless something happens before. Undefined if the watch does not rest. */
  get restsUntilMs(): number | undefined {
    return this.#rest && Math.min(this.#rest.timerMs, this.#rest.goneMs + GRACE_MS, this.#rest.silentMs + REST_SILENCE_MS)
  }

  /** Whether the watch rests, and nothing speaks against the owner. */
  get isAtEase(): boolean {
    return this.#rest?.goneMs === NEVER
  }

  get silentMs(): number {
    return this.#rest === undefined ? this.#silence.elapsedMs + this.#earlierSilenceMs : 0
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
    if (this.#rest !== undefined || nowMs < this.#noFailbackUntilMs + delayMs) return false
    const limitMs = stored?.settings?.takeOverMs ?? 0
    // However long it seems to have been silent, an owner that was not asked during the rest gets the time to answer.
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
    this.#rest = undefined
  }

  resigned(): void {
    this.#resignedMs = Math.min(this.#resignedMs, this.#clock.monotonicMs())
    this.rouse()
  }

  disconnected(): void {
    this.#disconnection ??= this.#time.stopwatch()
    this.rouse()
  }

  /** Call this after {@link OwnerWatch.heard}. @returns false if the watch goes on, since the owner has resigned. */
  rest(wakesInMs: number): boolean {
    if (this.#resignedMs === NEVER) this.#rest = { timerMs: this.#clock.monotonicMs() + wakesInMs, goneMs: NEVER, silentMs: NEVER }
    return this.#rest !== undefined
  }

  /** Takes what membership says of the owner's node, and ends a rest that is over. */
  review(isGone: boolean, doubtedMs = 0): void {
    if (isGone && this.#earlierSilenceMs > 0)
      this.#earlierSilenceMs = Math.max(this.#earlierSilenceMs, GONE_AFTER_MS - this.#silence.elapsedMs)
    if (this.#rest === undefined) return
    const nowMs = this.#clock.monotonicMs()
    this.#rest.goneMs = isGone ? Math.min(this.#rest.goneMs, nowMs) : NEVER
    // The first probe fails some seconds after the silence has begun.
    this.#rest.silentMs = doubtedMs > 0 ? nowMs - doubtedMs - GONE_AFTER_MS : NEVER
    if (nowMs >= (this.restsUntilMs ?? NEVER)) this.rouse()
  }

  /** Ends the rest. The owner then counts as silent until it answers. */
  rouse(): void {
    if (this.#rest === undefined) return
    const nowMs = this.#clock.monotonicMs()
    this.#earlierSilenceMs = Math.max(CALL_MS, nowMs - this.#rest.goneMs + GONE_AFTER_MS)
    this.#silence.reset(Math.max(0, nowMs - this.#rest.silentMs))
    this.#rest = undefined
  }
}
