import { onAbort } from '@dwcp/base'

/** Sends each value to every open iteration. An iteration that does not keep up loses the oldest values. */
export interface Broadcast<T> {
  send(value: T): void
  /** Ends when the broadcast is closed, or rejects with the signal's reason. */
  listen(options?: { readonly signal?: AbortSignal }): AsyncIterable<T>
  /** Calls `follower` with each value at once, before any iteration gets it. */
  follow(follower: (value: T) => void): void
  close(): void
}

const MAX_QUEUED = 1024

export function createBroadcast<T>(): Broadcast<T> {
  const listeners = new Set<{ readonly queue: T[]; wake: () => void }>()
  const followers: ((value: T) => void)[] = []
  let closed = false
  return {
    follow: (follower) => void followers.push(follower),
    send(value) {
      for (const follower of followers) follower(value)
      for (const listener of listeners) {
        listener.queue.push(value)
        if (listener.queue.length > MAX_QUEUED) listener.queue.shift()
        listener.wake()
      }
    },
    async *listen({ signal } = {}) {
      const queue: T[] = []
      const listener = { queue, wake: (): void => undefined }
      listeners.add(listener)
      using _abort = onAbort(signal, () => listener.wake())
      try {
        // Ends when the broadcast closes, with the signal, or when its reader leaves.
        for (;;) {
          signal?.throwIfAborted()
          const value = queue.shift()
          if (value !== undefined) yield value
          else if (closed) return
          else await new Promise<void>((resolve) => (listener.wake = resolve))
        }
      } finally {
        listeners.delete(listener)
      }
    },
    close() {
      closed = true
      for (const listener of listeners) listener.wake()
    },
  }
}
