export interface PathSample {
  readonly serial: number
  /** Bytes delivered since the stream began. Retransmitted bytes count once. */
  readonly deliveredBytes: number
  readonly rttMs: number
  /** Bytes that the kernel has taken and not yet sent. */
  readonly notSentBytes: number
}

/** How many times in a round (a round trip) the streams are measured. */
const TICKS_PER_ROUND = 4
/** The same before the first queue is found. Starting streams double their rate each round, so a queue fills within a part of one. */
const FIRST_TICKS_PER_ROUND = 16
const ROUND_LEAST_MS = 40
const TICK_LEAST_MS = 5
/** The path's rate is the best of this many rounds, so that a single disturbed round does not lower it. */
const FILTER_ROUNDS = 10
/** The rounds of a cycle. The first one sends more than the known rate (by PROBE), to find out whether the path has more room. */
const CYCLE_ROUNDS = 8
const PROBE = 1.25
/** The second round sends less, to empty the queue that the first may have caused. */
const DRAIN = 0.8
/** These rounds also send less if there is still a queue. Not every round does, because others on the same path may keep the queue full. */
const LATER_DRAINS: readonly number[] = [3, 5]
/** By this round a queue that the first one caused has shown. */
const JUDGED_ROUND = 3
/** A round trip counts as delayed by a queue if it is longer by this time, and by QUEUE_SHARE of the empty path's. */
const QUEUE_LEAST_MS = 6
const QUEUE_SHARE = 0.06
/** How long the smallest measured round-trip time counts as that of the empty path. */
const BASE_MS = 10_000
/** If a round never empties the queue and still delivers less than this share of the known rate, the path has become slower. */
const SHRUNK = 0.6
/** The streams trickle if nothing has waited to be sent for most of about so many rounds. */
const TRICKLE_ROUNDS = 4
const TRICKLE_SHARE = 0.5
/** Over shorter spans the clock's resolution distorts the rates. */
const LEAST_SPAN_MS = 5
/** The smallest rate of a stream. With less, it could not measure its path. */
const STREAM_LEAST_BYTES_PER_SECOND = 65_536
/**
 * On a slow path, the smallest rate is this share of a stream's average, and at least LEAST_BYTES_PER_SECOND: the sum must not exceed the
 * path.
 */
const LEAST_SHARE = 0.5
const LEAST_BYTES_PER_SECOND = 16_384

interface Tick {
  readonly timeMs: number
  readonly delivered: ReadonlyMap<number, number>
}

/**
 * Limits the total rate of a session's streams on one path, by the model of BBR (Cardwell et al., 2016). Each stream's own BBR aims at the
 * best rate that the stream has ever had. Together these exceed the path's rate, and the queue in front of it stays full. So once there is
 * a queue, the total is limited to what the path delivers, and each stream gets its share. While there is no queue, losses are random and
 * the streams are not limited. Nor are they while they trickle: a queue is then that of others, and their rate says nothing of the path.
 */
export class PathRate {
  #ticks: readonly Tick[] = []
  #bases: readonly { readonly timeMs: number; readonly rttMs: number }[] = []
  /** The total rate in each of the last rounds. */
  #rounds: readonly number[] = []
  /** The rate of each stream in the last rounds, by its serial number. */
  #shares: ReadonlyMap<number, readonly number[]> = new Map()
  #plan: ReadonlyMap<number, number> = new Map()
  #factor = 1
  #isLimited = false
  #hasFoundQueue = false
  /**
   * Set when the first queue is found, until it is confirmed. Streams that were still doubling their rate make that queue longer within a
   * round. If it is gone instead, a host was only stalled for a moment, and the measured rate is meaningless.
   */
  #isDoubted = false
  #round = 0
  #roundEndsMs = 0
  /** The longest delay by a queue since the cycle began. */
  #mostQueueMs = 0
  /** The shortest delay by a queue since the round began. */
  #leastQueueMs = 0
  #queueMs = 0
  /** Whether there was nothing to send at some moment of this round. Then the round does not show how much the path can carry. */
  #isStarved = false
  /** The moving average of the share of time in which bytes have waited to be sent. */
  #busyShare = TRICKLE_SHARE

  /** The best total rate of the last rounds. */
  get bytesPerSecond(): number {
    return Math.max(0, ...this.#rounds)
  }

  get isFree(): boolean {
    return !this.#isLimited
  }

  /** Whether the last measurement found no queue. */
  get isClear(): boolean {
    return this.#queueMs <= this.#queueBoundMs
  }

  get tickMs(): number {
    return Math.max(TICK_LEAST_MS, this.#roundMs / (this.#hasFoundQueue ? TICKS_PER_ROUND : FIRST_TICKS_PER_ROUND))
  }

  /** Takes a measurement. @returns the new rate limit of each stream in bytes per second; undefined if they stay as they are. */
  observe(timeMs: number, samples: readonly PathSample[]): ReadonlyMap<number, number> | undefined {
    if (samples.length === 0) return undefined
    const plan = this.#decide(timeMs, samples)
    this.#plan = plan ?? this.#plan
    // Streams that have nothing to send leave their share to the others. Otherwise the last chunks of an object would slow down.
    const busy = samples.filter(({ notSentBytes }) => notSentBytes > 0).length
    const factor = busy === 0 ? 1 : samples.length / busy
    if (!plan && factor === this.#factor) return undefined
    this.#factor = factor
    return new Map([...this.#plan].map(([serial, bytesPerSecond]) => [serial, bytesPerSecond * factor]))
  }

  #decide(timeMs: number, samples: readonly PathSample[]): ReadonlyMap<number, number> | undefined {
    const rtts = samples.map((sample) => sample.rttMs).toSorted((a, b) => a - b)
    const [rttMs = 0] = rtts
    const tick = { timeMs, delivered: new Map(samples.map(({ serial, deliveredBytes }) => [serial, deliveredBytes])) }
    this.#bases = [...this.#bases.filter((base) => base.timeMs > timeMs - BASE_MS && base.rttMs < rttMs), { timeMs, rttMs }]
    const spanMs = timeMs - (this.#ticks.at(-1)?.timeMs ?? timeMs)
    this.#ticks = [...this.#ticks.filter((past) => past.timeMs >= timeMs - this.#roundMs * 1.5), tick]
    // Until the first queue is found, most streams have not measured it yet. A low quartile is then a better sign than the minimum.
    const queueMs = (this.#hasFoundQueue ? rttMs : (rtts[rtts.length >> 2] ?? 0)) - this.#baseMs
    this.#queueMs = queueMs
    this.#mostQueueMs = Math.max(this.#mostQueueMs, queueMs)
    this.#leastQueueMs = Math.min(this.#leastQueueMs, queueMs)
    const isBusy = samples.some(({ notSentBytes }) => notSentBytes > 0)
    this.#isStarved ||= !isBusy
    const weight = spanMs / (TRICKLE_ROUNDS * this.#roundMs)
    // Nothing is measured between two objects, so the next one may be of either kind.
    this.#busyShare = weight > 1 ? TRICKLE_SHARE : this.#busyShare + weight * (Number(isBusy) - this.#busyShare)
    if (this.#busyShare < TRICKLE_SHARE) return this.#isLimited ? this.#lift() : undefined
    if (!this.#isLimited && queueMs > this.#queueBoundMs) {
      this.#isLimited = true
      if (this.#hasFoundQueue) {
        // Only the last half round counts: the queue began then, and before it the streams were still growing.
        this.#count(this.#roundMs / 2)
        this.#begin(1, timeMs)
        return this.#parts(DRAIN)
      }
      this.#hasFoundQueue = true
      this.#isDoubted = true
      this.#countBest(this.#roundMs / 8)
      this.#begin(2, timeMs)
      return this.#parts(1)
    }
    if (timeMs < this.#roundEndsMs) return undefined
    const former = this.bytesPerSecond
    this.#count(this.#roundMs)
    if (this.#leastQueueMs > this.#queueBoundMs && (this.#rounds.at(-1) ?? former) < SHRUNK * former) {
      this.#forget()
      this.#begin(1, timeMs)
      return this.#parts(DRAIN)
    }
    this.#begin((this.#round + 1) % CYCLE_ROUNDS, timeMs)
    if (!this.#isLimited) return undefined
    this.#isLimited = this.#round !== JUDGED_ROUND || (this.#isDoubted ? queueMs : this.#mostQueueMs) > this.#queueBoundMs
    this.#isDoubted = false
    return this.#isLimited ? this.#parts(this.#gain(queueMs)) : this.#lift()
  }

  #lift(): ReadonlyMap<number, number> {
    this.#isLimited = false
    this.#hasFoundQueue = false
    return new Map([...this.#shares.keys()].map((serial) => [serial, Number.POSITIVE_INFINITY]))
  }

  #gain(queueMs: number): number {
    if (this.#round === 0) return PROBE
    return this.#round === 1 || (LATER_DRAINS.includes(this.#round) && queueMs > this.#queueBoundMs) ? DRAIN : 1
  }

  get #baseMs(): number {
    return this.#bases[0]?.rttMs ?? 0
  }

  get #roundMs(): number {
    return Math.max(ROUND_LEAST_MS, this.#baseMs)
  }

  get #queueBoundMs(): number {
    return Math.max(QUEUE_LEAST_MS, this.#baseMs * QUEUE_SHARE)
  }

  #begin(round: number, timeMs: number): void {
    this.#round = round
    this.#roundEndsMs = timeMs + this.#roundMs
    if (round === 0) this.#mostQueueMs = 0
    this.#isStarved = false
    this.#leastQueueMs = Number.POSITIVE_INFINITY
  }

  /** Keeps only the last round, because the path has become slower. */
  #forget(): void {
    this.#rounds = this.#rounds.slice(-1)
    this.#shares = new Map([...this.#shares].map(([serial, rates]) => [serial, rates.slice(-1)]))
  }

  #count(spanMs: number): void {
    const last = this.#ticks.at(-1)
    const first = last && this.#ticks.find(({ timeMs }) => timeMs >= last.timeMs - spanMs * 1.1)
    if (first) this.#keep(ratesBetween(first, last))
  }

  /**
   * Notes the best rate over a short span: while there is a queue, that is the path's rate. The streams' shares are those of the whole
   * round.
   */
  #countBest(spanMs: number): void {
    const best = Math.max(
      ...this.#ticks.map((last) => {
        const first = this.#ticks.findLast(({ timeMs }) => timeMs <= last.timeMs - spanMs)
        return first ? sumOf(ratesBetween(first, last)) : 0
      }),
    )
    const first = this.#ticks[0]
    const last = this.#ticks.at(-1)
    const rates = first && last ? ratesBetween(first, last) : []
    const sum = sumOf(rates)
    if (sum > 0) this.#keep(rates.map(([serial, rate]) => [serial, (rate * best) / sum] as const))
  }

  #keep(rates: Rates): void {
    const sum = sumOf(rates)
    if (rates.length === 0 || (this.#isStarved && sum < this.bytesPerSecond)) return
    this.#shares = new Map(rates.map(([serial, rate]) => [serial, kept(this.#shares.get(serial) ?? [], rate)]))
    this.#rounds = kept(this.#rounds, sum)
  }

  #parts(gain: number): ReadonlyMap<number, number> {
    const mean = this.bytesPerSecond / Math.max(1, this.#shares.size)
    // A new stream has not shown its rate yet, so it gets at least the average.
    const bests = [...this.#shares].map(([serial, rates]) => [serial, Math.max(...rates, rates.length < FILTER_ROUNDS ? mean : 0)] as const)
    const sum = bests.reduce((total, [, best]) => total + best, 0)
    const least = Math.max(LEAST_BYTES_PER_SECOND, Math.min(STREAM_LEAST_BYTES_PER_SECOND, LEAST_SHARE * mean))
    const part = (best: number): number => Math.max(least, gain * this.bytesPerSecond * (best / Math.max(1, sum)))
    return new Map(bests.map(([serial, best]) => [serial, part(best)]))
  }
}

const kept = (rates: readonly number[], rate: number): readonly number[] => [...rates, rate].slice(-FILTER_ROUNDS)

/** The rate of each stream in bytes per second. Empty if the span was too short to measure. */
type Rates = readonly (readonly [serial: number, bytesPerSecond: number])[]

function ratesBetween(first: Tick, last: Tick): Rates {
  const spanMs = last.timeMs - first.timeMs
  if (spanMs < LEAST_SPAN_MS) return []
  return [...last.delivered].map(([serial, bytes]) => {
    const since = bytes - (first.delivered.get(serial) ?? bytes)
    return [serial, Math.max(0, (since * 1000) / spanMs)] as const
  })
}

const sumOf = (rates: Rates): number => rates.reduce((total, [, rate]) => total + rate, 0)
