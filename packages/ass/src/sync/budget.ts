import type { NodeId } from '@dwcp/interface'
import type { SyncHost } from './sync-host.js'

/** What work costs, in bytes of a budget. */
export const COSTS = { message: 256, signature: 4096, write: 32, comparedItem: 8 } as const
const BURST_MS = 4000

/** A token bucket for each node. Work is charged after it is done, so a record larger than the bucket still gets through. */
export class Budget {
  readonly #host: SyncHost
  readonly #bytesPerMs: number
  /** When each node's bucket will be full again. */
  readonly #fullAtMs = new Map<NodeId, number>()

  constructor(host: SyncHost, bytesPerSecond: number) {
    this.#host = host
    this.#bytesPerMs = bytesPerSecond / 1000
  }

  isSpent(node: NodeId): boolean {
    return (this.#fullAtMs.get(node) ?? -Infinity) > this.#host.monotonicMs() + BURST_MS
  }

  charge(node: NodeId, bytes: number): void {
    this.#fullAtMs.set(node, Math.max(this.#fullAtMs.get(node) ?? -Infinity, this.#host.monotonicMs()) + bytes / this.#bytesPerMs)
  }

  expire(): void {
    const nowMs = this.#host.monotonicMs()
    for (const [node, atMs] of this.#fullAtMs) if (atMs <= nowMs) this.#fullAtMs.delete(node)
  }
}
