import type { Clock } from '@dwcp/interface'
import { immediates } from './substitutes.ts'

/** Simulated time in whole milliseconds. It advances only when no promise and no turn of a group has anything left to do. */
export class Timeline {
  nowMs = 0
  readonly #due = new Map<number, (() => void)[]>()

  after(delayMs: number, callback: () => void): void {
    const atMs = this.nowMs + Math.max(0, Math.ceil(delayMs))
    const callbacks = this.#due.get(atMs)
    if (callbacks) callbacks.push(callback)
    else this.#due.set(atMs, [callback])
  }

  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve))
  }

  async runUntil(isOver: () => boolean): Promise<void> {
    for (;;) {
      // A tick that a promise asks for comes after all other promises.
      await new Promise((resolve) => process.nextTick(resolve))
      if (immediates.length > 0) {
        for (const callback of immediates.splice(0)) callback()
        continue
      }
      if (isOver()) return
      while (!this.#due.has(this.nowMs)) this.nowMs += 1
      const callbacks = this.#due.get(this.nowMs) ?? []
      this.#due.delete(this.nowMs)
      for (const callback of callbacks) callback()
    }
  }
}

/** The clock of one process. */
export class JumpingClock implements Clock {
  readonly #timeline: Timeline
  #wallMs = 1_800_000_000_000
  #monotonicMs = 1000
  isStopped = false

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  nowMs(): number {
    return this.#timeline.nowMs + this.#wallMs
  }

  monotonicMs(): number {
    return this.#timeline.nowMs + this.#monotonicMs
  }

  after(delayMs: number, callback: () => void): Disposable {
    let isDisposed = false
    this.#timeline.after(delayMs, () => isDisposed || this.isStopped || callback())
    return { [Symbol.dispose]: () => void (isDisposed = true) }
  }

  /** The monotonic clock jumps only forward. */
  jump(byMs: number): void {
    this.#wallMs += byMs
    this.#monotonicMs += Math.max(0, byMs)
  }
}

/** How often each thing happened in a life. */
export type Course = Record<string, number>
