import { KeyedSerialQueue } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'

/** The work that is in progress with each peer. */
export class PeerTasks {
  readonly #running = new Map<NodeId, Set<Promise<unknown>>>()
  readonly #queue = new KeyedSerialQueue<NodeId>()

  /** Notes that `work` is in progress with `peer`. */
  add<T>(peer: NodeId, work: Promise<T>): Promise<T> {
    const running = this.#running.get(peer) ?? new Set<Promise<unknown>>()
    const ended = work
      .catch(() => undefined)
      .finally(() => {
        running.delete(ended)
        if (running.size === 0) this.#running.delete(peer)
      })
    this.#running.set(peer, running.add(ended))
    return work
  }

  /**
   * Runs the tasks of one peer one after the other. So no more than one of its objects is in memory, and a peer that is slow on purpose
   * delays nobody else.
   */
  enqueue<T>(peer: NodeId, task: () => Promise<T>): Promise<T> {
    return this.add(peer, this.#queue.run(peer, task))
  }

  /** Resolves when nothing is in progress with a peer any more. */
  async idle(peer: NodeId): Promise<void> {
    // Work may lead to more work. The loop ends when the peer sends and asks no more.
    for (let running = this.#running.get(peer); running !== undefined; running = this.#running.get(peer)) await Promise.all(running)
  }

  /** Resolves when what is in progress now has ended, with all peers. */
  async ended(): Promise<void> {
    await Promise.all([...this.#running.values()].flatMap((running) => [...running]))
  }
}
