import type { ElectionTimer } from './election-timer.js'
import { ALL_LEARNERS, Feeder } from './feeder.js'
import type { MemberState } from './member-state.js'
import type { CoreOptions } from './options.js'
import { isLarge, Pace } from './pace.js'

/** A newcomer that still asks after so many election timeouts has missed the entry that admits it, and gets another one. */
const READMIT_TIMEOUTS = 10

/** The leader's feeder. It sets the pace of all others, and hears from them which newcomers wait. */
export class RootFeeder extends Feeder {
  readonly #state: MemberState
  readonly #timer: ElectionTimer
  readonly #options: CoreOptions
  readonly #pace = new Pace()
  /** When each number was last admitted, the earliest first. */
  readonly #admittedMs = new Map<number, number>()

  constructor(state: MemberState, timer: ElectionTimer, options: CoreOptions) {
    super(state, options)
    this.#state = state
    this.#timer = timer
    this.#options = options
    this.assign(ALL_LEARNERS)
  }

  /** Call this at each heartbeat of the voters. @returns whether it is time for a beat. */
  tick(): boolean {
    this.#pace.tick(this.#timer.nowMs, this.#options)
    const { due } = this.#pace
    this.#pace.due = 'nothing'
    if (due === 'batch') this.dueIndex = this.#state.commitIndex
    if (due !== 'nothing') this.beat()
    return due !== 'nothing'
  }

  /** Returns the numbers that the next entries must admit. */
  takeAdmissions(): readonly number[] {
    const { nowMs } = this.#timer
    for (const [number, timeMs] of this.#admittedMs)
      if (nowMs >= timeMs + READMIT_TIMEOUTS * this.#options.electionTimeoutMs) this.#admittedMs.delete(number)
    const numbers = [...new Set(this.admissionNumbers)].filter((number) => !this.#admittedMs.has(number))
    for (const number of numbers) this.#admittedMs.set(number, nowMs)
    return numbers
  }

  override send(): void {
    const { commitIndex, id, log } = this.#state
    // A feeder finds its share in the configuration, so a new one waits for no batch.
    const isChanged = this.dueIndex < log.configurationIndex && log.configurationIndex <= commitIndex
    if (isChanged || !isLarge(log.configuration)) this.dueIndex = commitIndex
    super.send(id)
  }
}
