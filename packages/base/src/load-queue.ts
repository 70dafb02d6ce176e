import { onAbort } from './abort.js'

/** How many keys are remembered that were hurried before their task came. */
const MAX_HURRIED = 1024

/**
 * Runs a few tasks at a time that each need a core, so that the first is done long before the last. Tasks for which somebody waits have
 * places of their own.
 */
export class LoadQueue<Key> {
  readonly #width: number
  readonly #longMs: number
  /** What begins each waiting task, oldest first. */
  readonly #waiting = new Map<() => void, Key>()
  readonly #hurried = new Set<Key>()
  readonly #running = { hurried: 0, other: 0 }

  /**
   * @param width - How many hurried tasks run at a time. The others begin only while fewer than this run in all.
   * @param longMs - A task that takes longer gives up its place, so that it cannot hold up the others.
   */
  constructor(width: number, longMs = 2_000) {
    this.#width = width
    this.#longMs = longMs
  }

  /** @throws `signal.reason` if that aborts before the task has begun. */
  async run<Result>(key: Key, task: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    signal.throwIfAborted()
    const kind = await new Promise<'hurried' | 'other'>((resolve, reject) => {
      const begin = (): void => {
        const given = this.#hurried.has(key) ? 'hurried' : 'other'
        this.#running[given]++
        this.#waiting.delete(begin)
        listener[Symbol.dispose]()
        resolve(given)
      }
      const listener = onAbort(signal, () => this.#waiting.delete(begin) && reject(signal.reason))
      this.#waiting.set(begin, key)
      this.#advance()
    })
    let hasPlace = true
    const leave = (): void => {
      if (hasPlace) this.#running[kind]--
      hasPlace = false
      this.#advance()
    }
    const timer = setTimeout(leave, this.#longMs).unref()
    try {
      return await task()
    } finally {
      clearTimeout(timer)
      this.#hurried.delete(key)
      leave()
    }
  }

  /** Lets the task of this key overtake the others, also if it has yet to come. */
  hurry(key: Key): void {
    if (this.#hurried.has(key)) return
    const [oldest = key] = this.#hurried.add(key)
    if (this.#hurried.size > MAX_HURRIED) this.#hurried.delete(oldest)
    this.#advance()
  }

  #advance(): void {
    const running = this.#running
    for (const [begin, key] of this.#waiting) if (running.hurried < this.#width && this.#hurried.has(key)) begin()
    for (const begin of this.#waiting.keys()) if (running.hurried + running.other < this.#width) begin()
  }
}
