import { onAbort } from './abort.js'

/** The kinds of costly work, the most urgent first. A `change` is a start or an upgrade. */
const KINDS = ['call', 'timer', 'healing', 'change'] as const
type Kind = (typeof KINDS)[number]

/** How many keys are remembered that were hurried before their task came. */
const MAX_HURRIED = 1024
/** The queue is full when so many tasks wait for each of its places. */
const WAITING_PER_PLACE = 4
/** A task that has waited so many times `longMs` gets one place for its kind, so that urgent work slows the rest and never stops it. */
const PATIENCE_RATIO = 5

interface Task {
  readonly key: string
  kind: Kind
  readonly sinceMs: number
  readonly begin: () => void
}

/**
 * Runs the costly work of a node a few tasks at a time, so that the first is done long before the last. A task waits only for those that
 * are at least as urgent. It holds its place for a limited time, so tasks that hang or wait for each other cannot block the queue.
 */
export class WorkQueue {
  readonly #width: number
  readonly #longMs: number
  /** Oldest first. */
  readonly #waiting = new Set<Task>()
  readonly #running = new Set<Task>()
  readonly #hurried = new Set<string>()

  /**
   * @param width - A task begins while fewer than this run that are at least as urgent.
   * @param longMs - A task that takes longer gives up its place, and goes on without one.
   */
  constructor(width: number, longMs = 2_000) {
    this.#width = width
    this.#longMs = longMs
  }

  /** Whether work that its sender will offer again should be refused. Other work waits even then, since refusing would lose it. */
  get isFull(): boolean {
    return this.#waiting.size >= WAITING_PER_PLACE * this.#width
  }

  /**
   * A task shares the place that another of its key holds, which may be waiting for it, as an upgrade does for a waking.
   * @throws `signal.reason` if that aborts before the task has begun.
   */
  async run<Result>(key: string, work: () => Promise<Result>, signal: AbortSignal, kind: Kind = 'timer'): Promise<Result> {
    signal.throwIfAborted()
    const isShared = [...this.#running].some((task) => task.key === key)
    const task = isShared ? undefined : await this.#enter(key, kind, signal)
    const leave = (): void => {
      if (task !== undefined && this.#running.delete(task)) this.#advance()
    }
    const timer = task && setTimeout(leave, this.#longMs).unref()
    try {
      return await work()
    } finally {
      clearTimeout(timer)
      this.#hurried.delete(key)
      leave()
    }
  }

  /** Says that a call waits for the task of this key, also if that has yet to come. No call waits for a change that has not begun. */
  hurry(key: string): void {
    if (this.#hurried.has(key)) return
    const [oldest = key] = this.#hurried.add(key)
    if (this.#hurried.size > MAX_HURRIED) this.#hurried.delete(oldest)
    this.#advance()
  }

  #enter(key: string, kind: Kind, signal: AbortSignal): Promise<Task> {
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        this.#waiting.delete(task)
        this.#running.add(task)
        listener[Symbol.dispose]()
        resolve(task)
      }
      const task: Task = { key, kind, sinceMs: performance.now(), begin }
      const listener = onAbort(signal, () => this.#waiting.delete(task) && reject(signal.reason))
      this.#waiting.add(task)
      this.#advance()
    })
  }

  #advance(): void {
    const overdueMs = performance.now() - PATIENCE_RATIO * this.#longMs
    for (const task of this.#waiting) if (task.kind !== 'change' && this.#hurried.has(task.key)) task.kind = 'call'
    let taken = 0
    for (const kind of KINDS) {
      let own = [...this.#running].filter((task) => task.kind === kind).length
      for (const task of this.#waiting) {
        if (task.kind !== kind) continue
        if (taken + own >= this.#width && (own > 0 || task.sinceMs > overdueMs)) break
        task.begin()
        own++
      }
      taken += own
    }
  }
}
