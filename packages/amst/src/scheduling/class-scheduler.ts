import { type ClassShares, TRAFFIC_CLASSES, type TrafficClass } from '@dwcp/interface/internal'
import { FairQueue } from './fair-queue.js'
import { TokenBucket } from './token-bucket.js'

/** The present rates of some traffic classes, in bytes per second. */
export type ClassRates = ReadonlyMap<TrafficClass, number>

interface ClassState {
  readonly name: TrafficClass
  readonly weight: number
  readonly mostBytesPerSecond: number
  readonly floor: TokenBucket | undefined
  /** The floor that an advisor has set. It is served after the configured floors of all classes. */
  guaranteedRate: TokenBucket | undefined
  readonly cap: TokenBucket
}

/**
 * Decides which class sends the next chunk. Floors are served first, then the classes share by weight, and none gets more than its cap. It
 * has no clock of its own: callers pass the time.
 */
export class ClassScheduler {
  /** The traffic classes, the most urgent first. */
  readonly #classes: readonly ClassState[]
  readonly #fairQueue = new FairQueue<ClassState>()

  constructor(shares: ClassShares, nowMs: number) {
    this.#classes = TRAFFIC_CLASSES.map((name) => {
      const { weight, floorBytesPerSecond, capBytesPerSecond } = shares[name]
      return {
        name,
        weight,
        mostBytesPerSecond: capBytesPerSecond,
        floor: floorBytesPerSecond > 0 ? new TokenBucket(floorBytesPerSecond, nowMs) : undefined,
        guaranteedRate: undefined,
        cap: new TokenBucket(capBytesPerSecond, nowMs),
      }
    })
  }

  /** The sum of all caps; `Infinity` while a class has none. */
  get capBytesPerSecond(): number {
    return this.#classes.reduce((sum, { cap }) => sum + cap.bytesPerSecond, 0)
  }

  /** Sets an advisor's caps. They can only lower the configured ones, which apply again to a class that is left out or has NaN. */
  advise(caps: ClassRates, nowMs: number): void {
    for (const { name, cap, mostBytesPerSecond } of this.#classes) {
      const advised = caps.get(name) ?? Number.NaN
      const bytesPerSecond = Number.isNaN(advised) ? mostBytesPerSecond : Math.max(1, Math.min(advised, mostBytesPerSecond))
      if (bytesPerSecond !== cap.bytesPerSecond) cap.set(bytesPerSecond, nowMs)
    }
  }

  /** Sets an advisor's floors. They are served after the configured ones; a class that is left out has none. */
  guarantee(floors: ClassRates, nowMs: number): void {
    for (const state of this.#classes) {
      const bytesPerSecond = floors.get(state.name) ?? 0
      if (!(bytesPerSecond > 0)) state.guaranteedRate = undefined
      else if (!state.guaranteedRate) state.guaranteedRate = new TokenBucket(bytesPerSecond, nowMs)
      else if (bytesPerSecond !== state.guaranteedRate.bytesPerSecond) state.guaranteedRate.set(bytesPerSecond, nowMs)
    }
  }

  /** Returns the class that sends next, or undefined if none that waits may send now: see {@link ClassScheduler.waitMs}. */
  next(nowMs: number, isWaiting: (name: TrafficClass) => boolean): TrafficClass | undefined {
    const ready = this.#classes.filter(({ name, cap }) => cap.waitMs(nowMs) === 0 && isWaiting(name))
    const isFull = (bucket: TokenBucket | undefined): boolean => bucket?.waitMs(nowMs) === 0
    const guaranteed = ready.find(({ floor }) => isFull(floor)) ?? ready.find(({ guaranteedRate }) => isFull(guaranteedRate))
    return (guaranteed ?? this.#fairQueue.next(ready))?.name
  }

  /** Charges what a class has sent. Call it with the same time as {@link ClassScheduler.next}, which chose the class. */
  spend(name: TrafficClass, bytes: number, nowMs: number): void {
    const state = this.#classes.find((one) => one.name === name)
    if (!state) return
    state.cap.spend(bytes, nowMs)
    for (const bucket of [state.floor, state.guaranteedRate]) if (bucket?.waitMs(nowMs) === 0) return bucket.spend(bytes, nowMs)
    this.#fairQueue.charge(state, bytes, state.weight)
  }

  /** How long it takes until a waiting class may send; `Infinity` if none waits. */
  waitMs(nowMs: number, isWaiting: (name: TrafficClass) => boolean): number {
    const waits = this.#classes.filter(({ name }) => isWaiting(name)).map(({ cap }) => cap.waitMs(nowMs))
    return Math.min(Number.POSITIVE_INFINITY, ...waits)
  }
}
