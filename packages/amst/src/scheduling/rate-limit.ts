import { type ClassOptions, type Clock, checkRate } from '@dwcp/interface/internal'
import { FairQueue } from './fair-queue.js'
import { TokenBucket } from './token-bucket.js'

/** How fast a session may send, and how traffic classes share that rate. */
export interface RateOptions {
  /**
   * The most that the session, or all sessions of a listener or transport together, may send: bytes per second, at least 1. @defaultValue
   * no limit
   */
  readonly rateBytesPerSecond?: number
  /** The weights, floors and caps of the traffic classes in each session. */
  readonly classes?: ClassOptions
}

/** The timer looks again after this time at the latest, because Node does not support timers of more than 24 days. */
const LONGEST_WAIT_MS = 60_000

/** Called when its owner may send again. It also identifies the owner, whose turn and costs are counted. */
export type Waiter = () => void

/** A bucket that several sessions share. Those that wait take turns, by the weight of what they send. */
class SharedBucket {
  readonly #clock: Clock
  readonly #bucket: TokenBucket
  readonly #waiting = new Set<Waiter>()
  readonly #fairQueue = new FairQueue<Waiter>()
  #next: Waiter | undefined
  #timer: Disposable | undefined

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock
    this.#bucket = new TokenBucket(bytesPerSecond, clock.monotonicMs())
  }

  get bytesPerSecond(): number {
    return this.#bucket.bytesPerSecond
  }

  set(bytesPerSecond: number): void {
    this.#bucket.set(bytesPerSecond, this.#clock.monotonicMs())
    this.#arm()
  }

  /** Whether `wake` may take a piece now. It may not overtake others that wait. */
  admits(wake: Waiter): boolean {
    const others = this.#waiting.size - (this.#waiting.has(wake) ? 1 : 0)
    return this.#isOpen && (others === 0 || this.#next === wake)
  }

  spend(bytes: number, wake: Waiter, weight: number): void {
    // Without a limit nobody waits, and past use should not count against anyone once there is a limit.
    if (this.#isUnlimited) return
    this.#bucket.spend(bytes, this.#clock.monotonicMs())
    this.#fairQueue.charge(wake, bytes, weight)
  }

  /** Calls `wake` once, when it may send. Repeated calls with the same `wake` count as one. */
  wait(wake: Waiter): void {
    this.#waiting.add(wake)
    if (!this.#timer) this.#arm()
  }

  forget(wake: Waiter): void {
    this.#waiting.delete(wake)
    this.#fairQueue.forget(wake)
  }

  get #isUnlimited(): boolean {
    return this.#bucket.bytesPerSecond === Number.POSITIVE_INFINITY
  }

  get #isOpen(): boolean {
    return this.#isUnlimited || this.#bucket.waitMs(this.#clock.monotonicMs()) === 0
  }

  #arm(): void {
    this.#timer?.[Symbol.dispose]()
    this.#timer = undefined
    if (this.#waiting.size === 0) return
    const waitMs = Math.min(LONGEST_WAIT_MS, Math.ceil(this.#bucket.waitMs(this.#clock.monotonicMs())))
    this.#timer = this.#clock.after(waitMs, () => {
      this.#timer = undefined
      for (let left = this.#waiting.size; left > 0 && this.#isOpen; left -= 1) {
        this.#next = this.#fairQueue.next(this.#waiting)
        if (!this.#next) break
        this.#waiting.delete(this.#next)
        this.#next()
      }
      this.#next = undefined
      if (!this.#timer) this.#arm()
    })
  }
}

/**
 * Limits what one session, or several together, may send. Messages and control frames come first: they wait only for one another, and
 * objects get the rest of the rate.
 */
export class RateLimit {
  /** Counts everything that is sent. Chunks wait for it. */
  readonly all: SharedBucket
  readonly control: SharedBucket

  constructor(clock: Clock, bytesPerSecond: number = Number.POSITIVE_INFINITY) {
    checkRate(bytesPerSecond)
    this.all = new SharedBucket(clock, bytesPerSecond)
    this.control = new SharedBucket(clock, bytesPerSecond)
  }

  get bytesPerSecond(): number {
    return this.all.bytesPerSecond
  }

  /** @throws RangeError below 1. */
  set(bytesPerSecond: number): void {
    checkRate(bytesPerSecond)
    this.all.set(bytesPerSecond)
    this.control.set(bytesPerSecond)
  }

  spendControl(bytes: number, wake: Waiter): void {
    this.control.spend(bytes, wake, 1)
    // Objects have to wait for these bytes, but they do not count for the turns among objects. Hence the infinite weight.
    this.all.spend(bytes, wake, Number.POSITIVE_INFINITY)
  }

  forget(wake: Waiter): void {
    this.all.forget(wake)
    this.control.forget(wake)
  }
}
