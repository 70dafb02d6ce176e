import type { WorkloadId } from '@dwcp/interface'
import type { ReplicatorContext } from './context.js'
import type { Replica } from './replica.js'

/** How long the result of a comparison stays valid, for example while the group has yet to confirm another change. */
const VALID_MS = 10_000
/** The pause after a comparison that has failed. Each one may read whole disks. */
const RETRY_MS = { first: 500, longest: 60_000 } as const

/** Keeps a current copy from being dropped until the copies that stay have been found sound. It may be the only one that is not corrupt. */
export class DropCheck {
  readonly #options: ReplicatorContext
  readonly #workload: WorkloadId
  readonly #closing: AbortSignal
  readonly #onPassed: () => void
  /** The links of the copies that took part in the last comparison that has passed, and of those among them that were to stay. */
  #passed: { readonly atMs: number; readonly all: readonly unknown[]; readonly staying: readonly unknown[] } | undefined
  /** When the next comparison may begin. It is infinite during one. */
  #nextMs = Number.NEGATIVE_INFINITY
  #retryMs: number = RETRY_MS.first

  constructor(options: ReplicatorContext, workload: WorkloadId, closing: AbortSignal, onPassed: () => void) {
    this.#options = options
    this.#workload = workload
    this.#closing = closing
    this.#onPassed = onPassed
  }

  /** Whether the `leaving` copies may be given up now. If not, it has them compared. */
  allows(staying: readonly Replica[], leaving: readonly Replica[]): boolean {
    const { clock, compareCopies } = this.#options
    if (leaving.length === 0 || compareCopies === undefined) return true
    const nowMs = clock.monotonicMs()
    const passed = this.#passed
    const isFresh = passed !== undefined && nowMs < passed.atMs + VALID_MS
    if (isFresh && staying.every(({ link }) => passed.staying.includes(link)) && leaving.every(({ link }) => passed.all.includes(link)))
      return true
    if (nowMs >= this.#nextMs && staying.every(({ link }) => link?.isCaughtUp)) void this.#compare(compareCopies, staying, leaving)
    return false
  }

  async #compare(
    compareCopies: NonNullable<ReplicatorContext['compareCopies']>,
    staying: readonly Replica[],
    leaving: readonly Replica[],
  ): Promise<void> {
    const { clock, logger } = this.#options
    const workload = this.#workload
    const links = { all: [...staying, ...leaving].map(({ link }) => link), staying: staying.map(({ link }) => link) }
    const nodes = staying.map(({ node }) => node)
    this.#nextMs = Number.POSITIVE_INFINITY
    try {
      await compareCopies(workload, nodes, this.#closing)
    } catch (error) {
      // The first attempts may only have met a move or a start.
      if (this.#retryMs === 4 * RETRY_MS.first && !this.#closing.aborted)
        logger.warn({ workload, error }, 'a copy of the workload stays until the others are found sound')
      this.#nextMs = clock.monotonicMs() + this.#retryMs
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS.longest)
      return
    }
    this.#nextMs = clock.monotonicMs()
    this.#retryMs = RETRY_MS.first
    this.#passed = { atMs: this.#nextMs, ...links }
    this.#onPassed()
  }
}
