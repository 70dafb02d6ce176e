import type { Clock } from '@dwcp/interface'
import { onAbort, unlessAborted } from './abort.js'
import { disposable } from './disposable.js'
import { Notifier } from './notifier.js'

/** Resolves after `delayMs`, or rejects with the reason of `signal`. */
export async function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  await sleepUntilAborted(clock, delayMs, signal)
  signal?.throwIfAborted()
}

/** Resolves after `delayMs`, or earlier when `signal` aborts. It never rejects. */
export function sleepUntilAborted(clock: Clock, delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(delayMs, () => {
      listener[Symbol.dispose]()
      resolve()
    })
    const listener = onAbort(signal, () => {
      timer[Symbol.dispose]()
      resolve()
    })
  })
}

/** Calls `task` every `intervalMs`, for the first time after one interval, until the result is disposed of. */
export function every(clock: Clock, intervalMs: number, task: () => void): Disposable {
  const run = (): void => {
    timer = clock.after(intervalMs, run)
    task()
  }
  let timer = clock.after(intervalMs, run)
  return disposable(() => timer[Symbol.dispose]())
}

/** A repeated task that sleeps while it has nothing to do. */
export interface Repetition extends Disposable {
  /** Has the task run again after one interval, unless it is due anyway. */
  wake(): void
}

/** Like {@link every}, but sleeps once `task` returns false, so that an idle process is not woken. */
export function everyWhile(clock: Clock, intervalMs: number, task: () => boolean): Repetition {
  let timer: Disposable | undefined
  let isDisposed = false
  const wake = (): void => {
    if (!isDisposed) timer ??= clock.after(intervalMs, run)
  }
  const run = (): void => {
    timer = undefined
    if (task()) wake()
  }
  wake()
  return {
    wake,
    [Symbol.dispose]() {
      isDisposed = true
      timer?.[Symbol.dispose]()
    },
  }
}

/** How much longer a round waits that goes through so many workloads. Otherwise a crowded node would spend its time on rounds. */
export const crowdDelayMs = (workloads: number): number => Math.min(Math.max(0, 20 * (workloads - 10)), 800)

/** Waits until the next round of some work is due, or the work is aborted. With `isBusy` it is due even if nothing has changed. */
export type Pause = (isBusy: boolean) => Promise<void>

/** Lets rounds of work rest until something changes that they look at. A resting one has no timer. */
export class Wakeups {
  readonly #changed = new Notifier()
  #count = 0

  wake(): void {
    this.#count++
    this.#changed.notify()
  }

  /** Resolves at the next change. */
  next(): Promise<void> {
    return this.#changed.wait()
  }

  /** The pauses of one kind of work. Each waits for a change since the last one, and then `intervalMs`, so that changes share a round. */
  pauses(clock: Clock, intervalMs: number, signal: AbortSignal): Pause {
    let seen = -1
    return async (isBusy) => {
      if (!isBusy && seen === this.#count) await unlessAborted(signal, this.next()).catch(() => undefined)
      await sleepUntilAborted(clock, intervalMs, signal)
      seen = this.#count
    }
  }
}
