import type { BlockingCalls } from './context.js'
import type { Thread } from './thread.js'

/** Unwinds the code of a thread that has to wait. */
const WAITING = new Error('the thread waits in a system call')

/**
 * Lets synchronous code wait for a sync, although all threads share one stack. The event is cut off at the sync, and runs again from its
 * beginning when that has returned; the calls up to there then give their former results. So a disk can hang, and power can fail, between
 * any two calls. It suits only code that has no state but its files, as that of the threads which DWCP starts from a text.
 */
export class ReplayedCalls implements BlockingCalls {
  /** Whether the present run is cut off. Nothing that it still does may take effect. */
  isWaiting = false
  readonly #thread: Thread
  /** The events that have not ended, of which only the first has begun. */
  readonly #events: (() => void)[] = []
  #results: { readonly value?: unknown; readonly error?: unknown }[] = []
  #next = 0

  constructor(thread: Thread) {
    this.#thread = thread
  }

  run(event: () => void): void {
    if (this.#events.push(event) === 1) this.#attempt()
  }

  call<Result>(run: () => Result): Result {
    if (this.isWaiting) throw WAITING
    if (this.#next === this.#results.length) {
      try {
        this.#results.push({ value: run() })
      } catch (error) {
        this.#results.push({ error })
      }
    }
    const result = Object(this.#results[this.#next++])
    if (result.error) throw result.error
    return result.value
  }

  wait(begin: (done: (error?: Error) => void) => void): void {
    if (this.isWaiting || this.#next < this.#results.length) return this.call(() => undefined)
    begin((error) => {
      this.#results.push({ error })
      this.#thread.post('io', () => {
        this.#thread.references--
        this.#attempt()
      })
    })
    this.#thread.references++
    this.isWaiting = true
    throw WAITING
  }

  #attempt(): void {
    for (let event = this.#events[0]; event !== undefined; event = this.#events[0]) {
      this.isWaiting = false
      this.#next = 0
      try {
        event()
      } catch (error) {
        if (!this.isWaiting) throw error
      }
      if (this.isWaiting) return
      this.#events.shift()
      this.#results = []
    }
  }
}
