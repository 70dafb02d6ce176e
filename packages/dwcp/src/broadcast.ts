import { disposable, Notifier, onAbort } from '@dwcp/base'

const MAX_QUEUED = 1024

/** Sends each value to every open iteration. An iteration that does not keep up loses the oldest values. */
export class Broadcast<T> {
  readonly #queues = new Set<T[]>()
  readonly #followers: ((value: T) => void)[] = []
  readonly #changed = new Notifier()
  #isClosed = false

  /** Calls `follower` with each value at once, before any iteration gets it. */
  follow(follower: (value: T) => void): void {
    this.#followers.push(follower)
  }

  send(value: T): void {
    for (const follower of this.#followers) follower(value)
    for (const queue of this.#queues) if (queue.push(value) > MAX_QUEUED) queue.shift()
    this.#changed.notify()
  }

  /** Ends when the broadcast is closed, or rejects with the signal's reason. */
  async *listen({ signal }: { readonly signal?: AbortSignal } = {}): AsyncIterable<T> {
    const queue: T[] = []
    this.#queues.add(queue)
    using _open = disposable(() => this.#queues.delete(queue))
    using _abort = onAbort(signal, () => this.#changed.notify())
    // Ends when the broadcast closes, with the signal, or when its reader leaves.
    for (;;) {
      signal?.throwIfAborted()
      const value = queue.shift()
      if (value !== undefined) yield value
      else if (this.#isClosed) return
      else await this.#changed.wait()
    }
  }

  close(): void {
    this.#isClosed = true
    this.#changed.notify()
  }
}
