import { setTimeout as sleep } from 'node:timers/promises'
import { unlessEnded } from '@dwcp/sim/process'
import type { Measurement } from '../../../harness/suite.js'

const REPORT_MS = 15_000

/** One part of a run, which is given up if it takes too long. */
export class Step {
  readonly #lookMs: number
  readonly #over = new AbortController()
  readonly #givenUp = Promise.withResolvers<string>()
  #whyNot = 'a process had not answered'

  /** @param lookMs - The pause between two looks at a condition. */
  constructor(lookMs: number) {
    this.#lookMs = lookMs
  }

  /** @returns the figures, or why the step was given up. @throws if a result is wrong */
  async run(limitMs: number, work: (step: Step) => Promise<Measurement>): Promise<Measurement | string> {
    using _limit = setTimeout(() => this.giveUp(`after ${Math.round(limitMs / 1000)} s, ${this.#whyNot}`), limitMs)
    using _reports = setInterval(() => process.stderr.write(`  so far, ${this.#whyNot}\n`), REPORT_MS)
    try {
      return await Promise.race([unlessEnded(work(this), 'a process has ended'), this.#givenUp.promise])
    } finally {
      this.#over.abort()
    }
  }

  giveUp(why: string): void {
    this.#givenUp.resolve(why)
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(durationMs, undefined, { signal: this.#over.signal })
  }

  /** Waits until `whyNot` gives no reason. A refusal of a node counts as one, since a group without a leader refuses for a moment. */
  async until(whyNot: () => Promise<string | undefined | void>, lookMs: number = this.#lookMs): Promise<void> {
    const look = (): Promise<string | undefined | void> =>
      whyNot().catch((error: Error & { readonly code?: string }) => (error.code ? error.message : Promise.reject(error)))
    const { signal } = this.#over
    for (let why = await look(); why !== undefined; why = await look()) {
      this.#whyNot = why
      await this.sleep(lookMs)
    }
    signal.throwIfAborted()
  }
}
