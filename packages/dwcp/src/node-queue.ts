import { availableParallelism } from 'node:os'
import { WorkQueue } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'

/** Much of a task's time goes into waiting for a disk or the group, so even one core has room for two. */
const PLACES_MIN = 2

/** The one queue in which a node wakes, resumes, copies, starts and upgrades its workloads. */
export class NodeQueue extends WorkQueue {
  readonly #self: NodeId

  constructor(self: NodeId) {
    super(Math.max(PLACES_MIN, availableParallelism()))
    this.#self = self
  }

  /**
   * Runs a start or an upgrade in its turn.
   *
   * @param options - `isRepeatable` says that a control loop has ordered it. The loop of each version tries again after a retryable error.
   * @throws `ERR_CORE_BUSY` if it is repeatable, and the queue is full.
   */
  async change<Result>(
    workload: WorkloadId,
    work: () => Promise<Result>,
    { isRepeatable, signal }: { readonly isRepeatable: boolean; readonly signal: AbortSignal },
  ): Promise<Result> {
    if (isRepeatable && this.isFull)
      throw new DwcpError('ERR_CORE_BUSY', `${this.#self} has too much work waiting, and takes ${workload} later`, { retryable: true })
    return this.run(workload, work, signal, 'change')
  }
}
