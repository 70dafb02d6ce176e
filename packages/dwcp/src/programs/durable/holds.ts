import { sleepUntilAborted } from '@dwcp/base'
import type { HostedWorkload, WorkloadId } from '@dwcp/interface'
import type { DurableWorkload, LogShipping } from '@dwcp/wasm/durable'
import type { DurableParts } from '../../durable/durable-parts.js'
import { groupStore } from '../../durable/workload-marks.js'
import { HOLD_PREFIX } from '../../workloads/handed-over.js'

interface Held {
  readonly workload: DurableWorkload
  readonly shipping: LogShipping
}

const LOOK_MS = 250

/**
 * Keeps workloads stopped while two clusters settle which of them has one. A hold is a key of the group's store that names a workload's
 * life. A node that takes a workload over reads it afterwards, so it sees each hold that the former owner has relied on.
 */
export class Holds {
  readonly #parts: DurableParts
  readonly #closing: AbortSignal
  readonly #held = new Map<WorkloadId, Held>()

  constructor(parts: DurableParts, closing: AbortSignal) {
    this.#parts = parts
    this.#closing = closing
  }

  has(workload: HostedWorkload): boolean {
    return this.#held.get(workload.id)?.workload === workload
  }

  /** The life that is held. It is empty if only the name is kept, for a workload that another cluster has. */
  async read(id: WorkloadId): Promise<string | undefined> {
    const signal = this.#closing
    const entry = await (await groupStore(this.#parts, signal))?.get(HOLD_PREFIX + id, { signal })
    return entry && Buffer.from(entry.value).toString()
  }

  /** Call this before a workload is started. */
  async stopIfHeld(workload: DurableWorkload): Promise<void> {
    if (!(await this.#isHeld(workload))) return
    const shipping = workload.handOver()
    await shipping.stop()
    this.keep(workload, shipping)
  }

  /** Lets a stopped workload go on as soon as it is not held. */
  keep(workload: DurableWorkload, shipping: LogShipping): void {
    const { clock, onChange } = this.#parts
    const { id } = workload
    const held = { workload, shipping }
    const follow = async (): Promise<void> => {
      while (this.#held.get(id) === held && !this.#closing.aborted) {
        await sleepUntilAborted(clock, LOOK_MS, this.#closing)
        // Without a majority it stays stopped.
        await this.review(id).catch(() => undefined)
      }
    }
    void workload.finished.then(() => this.#held.get(id) === held && this.#held.delete(id))
    this.#held.set(id, held)
    onChange(id)
    void follow()
  }

  shippingOf(id: WorkloadId): LogShipping | undefined {
    return this.#held.get(id)?.shipping
  }

  async review(id: WorkloadId): Promise<void> {
    const held = this.#held.get(id)
    if (held === undefined || (await this.#isHeld(held.workload)) || this.#held.get(id) !== held) return
    this.#held.delete(id)
    await held.shipping.resume()
    await held.workload.start()
    this.#parts.onChange(id)
  }

  async #isHeld({ id, position }: DurableWorkload): Promise<boolean> {
    const life = await this.read(id)
    return life !== undefined && life === position?.life
  }
}
