import type { WorkloadState } from '../plan/plan-types.js'

/** What follows a move: the target loads the workload, and finds its replicas. */
const AFTER_MOVE: readonly WorkloadState[] = ['starting', 'degraded']

/**
 * Tells the workloads that move after they have run as declared. The loop may spread a large fleet for minutes, during which one of them
 * always moves, and that is no part of what was applied.
 */
export class LaterMoves {
  /** The workloads that have run as declared, each with whether it has moved since. */
  readonly #hasMoved = new Map<string, boolean>()

  /** Must hear of each workload at each look. @returns whether only such a move keeps it from running as declared. */
  excuses(workload: string, state: WorkloadState): boolean {
    const hasMoved = this.#hasMoved.get(workload)
    const isExcused = hasMoved !== undefined && (state === 'moving' || (hasMoved && AFTER_MOVE.includes(state)))
    if (isExcused || state === 'running') this.#hasMoved.set(workload, isExcused)
    else this.#hasMoved.delete(workload)
    return isExcused
  }
}
