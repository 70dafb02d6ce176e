import type { SuiteContext } from '../../harness/suite.js'
import type { WanLab, WanStats } from '../../wanlab/lab.js'

const LATE_US_MOST = 1_000

/** Throws if this machine was too busy to emulate the link. In the short form, whose times mean nothing, it only adds a note. */
export async function rejectLate(lab: Pick<WanLab, 'stats'>, context: SuiteContext): Promise<void> {
  const { ab, ba } = await lab.stats()
  const lateUs = Math.max(ab.lateUsMean, ba.lateUsMean)
  if (lateUs <= LATE_US_MOST) return
  const text = `the emulator delivered packets ${lateUs.toFixed(0)} µs late on average (${LATE_US_MOST} are allowed): this machine was too busy`
  if (!context.short) throw new Error(`${text}; run it again when less else runs`)
  context.note(text)
}

/** Judges the emulators of a case whose runs have labs of their own. Only what is measured counts, and not how a run is set up. */
export class LateWatch implements AsyncDisposable {
  readonly #context: SuiteContext
  readonly #seen: WanStats[] = []

  constructor(context: SuiteContext) {
    this.#context = context
  }

  /** Resets the lab's counters first. */
  async during<Result>(lab: WanLab, measure: () => Promise<Result>): Promise<Result> {
    await lab.resetStats()
    const result = await measure()
    this.#seen.push(await lab.stats())
    return result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const stats of this.#seen) await rejectLate({ stats: async () => stats }, this.#context)
  }
}
