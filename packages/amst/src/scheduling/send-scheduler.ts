import type { ClassShares, Clock, TrafficClass } from '@dwcp/interface/internal'
import { type ClassRates, ClassScheduler } from './class-scheduler.js'
import { RateLimit, type Waiter } from './rate-limit.js'

export interface SendSchedulerEnvironment {
  readonly clock: Clock
  readonly classes: ClassShares
  /** A rate limit that this session shares with others. */
  readonly shared: RateLimit | undefined
  /** Called when something that had to wait may be sent. */
  readonly ready: () => void
}

/** The length of a frame's header, which counts for the rate. */
const FRAME_COST_BYTES = 44
/** The kernel's pacing counts packet headers too. This factor makes up for them. */
const PACKET_OVERHEAD = 1.1
/**
 * A rate limit never slows a single stream below this rate. Otherwise pings would wait behind a chunk until the peer gives the stream up.
 */
const STREAM_LEAST_BYTES_PER_SECOND = 131_072
/** The scheduler looks again after this time at the latest. */
const LONGEST_WAIT_MS = 1000

/** Decides what a session may send now: which class's chunk is next, and at what rate. */
export class SendScheduler {
  /** The limit that the application has set for this session. */
  readonly own: RateLimit
  /** The limit that the peer has asked for. */
  readonly asked: RateLimit
  readonly #clock: Clock
  readonly #scheduler: ClassScheduler
  readonly #limits: readonly RateLimit[]
  readonly #classes: ClassShares
  readonly #wake: Waiter
  #timer: Disposable | undefined
  #heldSinceMs: number | undefined
  #heldMs = 0
  #isOver = false

  constructor({ clock, classes, shared, ready }: SendSchedulerEnvironment) {
    this.#clock = clock
    this.#classes = classes
    this.#scheduler = new ClassScheduler(classes, clock.monotonicMs())
    this.own = new RateLimit(clock)
    this.asked = new RateLimit(clock)
    this.#limits = shared ? [this.own, this.asked, shared] : [this.own, this.asked]
    this.#wake = () => {
      this.#release()
      ready()
    }
  }

  /** The rate that all limits together allow. */
  get bytesPerSecond(): number {
    return Math.min(this.#scheduler.capBytesPerSecond, ...this.#limits.map((limit) => limit.bytesPerSecond))
  }

  /**
   * The rate at which the kernel paces each stream, so that chunks do not leave in bursts. Each stream may use the whole rate, so that a
   * single chunk is not slowed down; this class limits the sum.
   */
  get streamBytesPerSecond(): number {
    return Math.max(STREAM_LEAST_BYTES_PER_SECOND, this.bytesPerSecond * PACKET_OVERHEAD)
  }

  /** How long chunks have waited only because of a limit, while a stream was ready for them. */
  get heldMs(): number {
    return this.#heldMs + (this.#heldSinceMs === undefined ? 0 : this.#clock.monotonicMs() - this.#heldSinceMs)
  }

  /** Whether the application or the peer has set a limit that holds for this class. */
  limits(name: TrafficClass): boolean {
    return Number.isFinite(Math.min(this.#classes[name].capBytesPerSecond, ...this.#limits.map((limit) => limit.bytesPerSecond)))
  }

  advise(caps: ClassRates, floors: ClassRates): void {
    const nowMs = this.#clock.monotonicMs()
    this.#scheduler.advise(caps, nowMs)
    this.#scheduler.guarantee(floors, nowMs)
    if (this.#heldSinceMs !== undefined) this.#wakeLater(0)
  }

  /** Whether messages and control frames may be sent now. If not, `ready` is called when they may. */
  admitsControl(): boolean {
    for (const limit of this.#limits) {
      if (limit.control.admits(this.#wake)) continue
      if (!this.#isOver) limit.control.wait(this.#wake)
      return false
    }
    return true
  }

  spendControl(bodyBytes: number): void {
    for (const limit of this.#limits) limit.spendControl(bodyBytes + FRAME_COST_BYTES, this.#wake)
  }

  /** Returns the class whose chunk may be sent now. If some wait and none may, `ready` is called later. */
  next(isWaiting: (name: TrafficClass) => boolean): TrafficClass | undefined {
    const nowMs = this.#clock.monotonicMs()
    const waitMs = this.#scheduler.waitMs(nowMs, isWaiting)
    if (waitMs === Number.POSITIVE_INFINITY || this.#isOver) return undefined
    const limit = this.#limits.find((one) => !one.all.admits(this.#wake))
    if (limit) limit.all.wait(this.#wake)
    else if (waitMs > 0) this.#wakeLater(waitMs)
    else {
      this.#release()
      return this.#scheduler.next(nowMs, isWaiting)
    }
    this.#heldSinceMs ??= nowMs
    return undefined
  }

  spend(name: TrafficClass, bodyBytes: number): void {
    this.#scheduler.spend(name, bodyBytes + FRAME_COST_BYTES, this.#clock.monotonicMs())
    for (const limit of this.#limits) limit.all.spend(bodyBytes + FRAME_COST_BYTES, this.#wake, this.#classes[name].weight)
  }

  stop(): void {
    this.#isOver = true
    this.#timer?.[Symbol.dispose]()
    for (const limit of this.#limits) limit.forget(this.#wake)
    this.#release()
  }

  #wakeLater(waitMs: number): void {
    if (this.#isOver) return
    this.#timer?.[Symbol.dispose]()
    this.#timer = this.#clock.after(Math.min(waitMs, LONGEST_WAIT_MS), this.#wake)
  }

  #release(): void {
    if (this.#heldSinceMs === undefined) return
    this.#heldMs += this.#clock.monotonicMs() - this.#heldSinceMs
    this.#heldSinceMs = undefined
  }
}
