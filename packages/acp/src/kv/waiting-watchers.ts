import { isWithin, type Selection, type Span, spanOf } from './selection.js'

/** @param from - The revision to continue from. Nothing relevant was written before it. */
type Wake = (from: number) => void

/** Watchers that wait for changes, indexed by key. A write takes no time for watchers of other keys. */
export class WaitingWatchers {
  readonly #keys = new Index()
  readonly #prefixes = new Index()
  /** How many watched prefixes there are of each length. */
  readonly #lengths = new Map<number, number>()
  readonly #spans = new Map<Wake, Span>()

  get isEmpty(): boolean {
    return this.#keys.isEmpty && this.#prefixes.isEmpty && this.#spans.size === 0
  }

  /** Resolves with the revision to continue from, or when the signal aborts. */
  wait(selection: Selection, signal: AbortSignal): Promise<number> {
    return new Promise((resolve) => {
      // A woken watcher leaves at once, so that the other writes of this turn take no time for it.
      const wake: Wake = (from) => {
        signal.removeEventListener('abort', abort)
        this.#delete(selection, wake)
        resolve(from)
      }
      const abort = (): void => wake(0)
      signal.addEventListener('abort', abort)
      this.#add(selection, wake)
    })
  }

  wake(key: string, from: number): void {
    this.#keys.wake(key, from)
    for (const length of this.#lengths.keys()) if (length <= key.length) this.#prefixes.wake(key.slice(0, length), from)
    for (const [wake, span] of this.#spans) if (isWithin(key, span)) wake(from)
  }

  wakeAll(from: number): void {
    this.#keys.wakeAll(from)
    this.#prefixes.wakeAll(from)
    for (const wake of this.#spans.keys()) wake(from)
  }

  #add(selection: Selection, wake: Wake): void {
    if (typeof selection === 'string') this.#keys.add(selection, wake)
    else if ('prefix' in selection) {
      this.#prefixes.add(selection.prefix, wake)
      this.#lengths.set(selection.prefix.length, (this.#lengths.get(selection.prefix.length) ?? 0) + 1)
    } else this.#spans.set(wake, spanOf(selection))
  }

  #delete(selection: Selection, wake: Wake): void {
    if (typeof selection === 'string') this.#keys.delete(selection, wake)
    else if ('prefix' in selection) {
      const { length } = selection.prefix
      this.#prefixes.delete(selection.prefix, wake)
      const left = (this.#lengths.get(length) ?? 0) - 1
      if (left > 0) this.#lengths.set(length, left)
      else this.#lengths.delete(length)
    } else this.#spans.delete(wake)
  }
}

class Index {
  readonly #waiting = new Map<string, Set<Wake>>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  add(name: string, wake: Wake): void {
    const others = this.#waiting.get(name) ?? new Set()
    this.#waiting.set(name, others.add(wake))
  }

  delete(name: string, wake: Wake): void {
    const others = this.#waiting.get(name)
    others?.delete(wake)
    if (others?.size === 0) this.#waiting.delete(name)
  }

  wake(name: string, from: number): void {
    for (const wake of this.#waiting.get(name) ?? []) wake(from)
  }

  wakeAll(from: number): void {
    for (const name of this.#waiting.keys()) this.wake(name, from)
  }
}
