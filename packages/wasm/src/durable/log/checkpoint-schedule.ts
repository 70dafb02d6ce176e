import type { DurableSettings } from '@dwcp/interface'
import type { DurableStats } from './durable-types.js'
import type { CheckpointCost } from './instance.js'

/** A program works at least this many times as long as its checkpoints make it pause. */
const WORK_PER_PAUSE = 19
/** A log that was not replayed here counts as almost due for a checkpoint. One that began at once would hold up the first answers. */
const UNKNOWN_WORK_SHARE = 0.75

/** Decides when a checkpoint is due, from the program's work and the length of its log. It keeps the figures of the last one. */
export class CheckpointSchedule {
  readonly #settings: DurableSettings
  #takenAtMs = performance.now()
  #coveredMs = 0
  /** How long the worker has run slices. */
  busyMs = 0
  count = 0
  cost: CheckpointCost = { pages: 0, pauseMsLongest: 0, pauseMsTotal: 0 }
  /** Why the last checkpoint was not stored. */
  error: unknown

  constructor(settings: DurableSettings) {
    this.#settings = settings
  }

  get stats(): Pick<DurableStats, 'checkpointAgeMs' | 'checkpointPages' | 'checkpointPauseMs' | 'checkpoints'> {
    const { pages: checkpointPages, pauseMsLongest: checkpointPauseMs } = this.cost
    return { checkpointAgeMs: performance.now() - this.#takenAtMs, checkpoints: this.count, checkpointPages, checkpointPauseMs }
  }

  /** Counts for a new worker, whose replay took this long. */
  restart(replayMs: number = UNKNOWN_WORK_SHARE * this.#settings.replayMs): void {
    this.busyMs = 0
    this.#coveredMs = -replayMs
  }

  /** One that has failed is due again, whatever it was taken for, since its error is reported until one succeeds. */
  isDue(logBytes: number): boolean {
    if (this.error !== undefined) return true
    const dueMs = Math.max(this.#settings.replayMs, WORK_PER_PAUSE * this.cost.pauseMsTotal)
    return logBytes >= this.#settings.logBytes || this.busyMs - this.#coveredMs >= dueMs
  }

  async take(write: (cost: CheckpointCost, isRepeated: boolean) => Promise<void>): Promise<void> {
    const cost = { pages: 0, pauseMsLongest: 0, pauseMsTotal: 0 }
    const { busyMs } = this
    try {
      await write(cost, this.error !== undefined)
    } catch (error) {
      this.error = error
      throw error
    }
    this.error = undefined
    this.cost = cost
    this.count++
    this.#coveredMs = busyMs
    this.#takenAtMs = performance.now()
  }
}
