import { every, onAbort, type Pause, Wakeups } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import { Broadcast } from './broadcast.js'

/** Some things change without an event, such as a file or the rate of a link. A resting node looks at those this often. */
export const REST_MS = 30_000
/** What follows from a change is over by then, such as the verdict that a member cannot be reached. */
const SETTLE_MS = 12_000

/** Says whether a node rests, and lets its periodic work rest with it. It does while all its workloads sleep and nothing stirs it. */
export class Activity {
  readonly stirs: Broadcast<void> = new Broadcast()
  /** Whether a workload is awake or on its way. The runtime sets it. */
  isWorking = (): boolean => true
  readonly #clock: Clock
  readonly #wakeups = new Wakeups()
  #stirredMs: number
  /** Only a change ends a rest, so the workloads are not asked again until then. */
  #isResting = false

  constructor(clock: Clock, closing: AbortSignal) {
    this.#clock = clock
    this.#stirredMs = clock.monotonicMs()
    const timer = every(clock, REST_MS, () => this.#wakeups.wake())
    onAbort(closing, () => timer[Symbol.dispose]())
  }

  get isResting(): boolean {
    this.#isResting ||= this.#clock.monotonicMs() - this.#stirredMs >= SETTLE_MS && !this.isWorking()
    return this.#isResting
  }

  /** Tells of a change that may concern this node's workloads, its health or its links. */
  stir(): void {
    this.#stirredMs = this.#clock.monotonicMs()
    this.#isResting = false
    this.#wakeups.wake()
    this.stirs.send()
  }

  /** Lets each of these changes stir it. Their source reports its own failure. */
  follow(changes: AsyncIterable<unknown>): void {
    const run = async (): Promise<void> => {
      for await (const _ of changes) this.stir()
    }
    run().catch(() => undefined)
  }

  /** The pauses of work that is due each `intervalMs` while it is busy or the node does not rest, and otherwise each {@link REST_MS}. */
  pauses(intervalMs: number, signal: AbortSignal): Pause {
    const pause = this.#wakeups.pauses(this.#clock, intervalMs, signal)
    return (isBusy) => pause(isBusy || !this.isResting)
  }
}
