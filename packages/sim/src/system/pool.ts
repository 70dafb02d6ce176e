import type { Thread } from './thread.js'

const THREADS = 4

/** Work on a thread of the pool. It calls `done` once, or never if it hangs, and keeps that thread until then. */
type Job<Result> = (done: (settle: () => Result) => void) => void

/** The thread pool of libuv, of which each process has one. */
export class Pool {
  #free = THREADS
  readonly #queue: (() => void)[] = []

  /** Runs a job after `costMs` of processor time. `settle` runs at once, and `thread` gets what it returns or throws. */
  run<Result>(thread: Thread, costMs: number, job: Job<Result>): Promise<Result> {
    const { host, simulation } = thread
    thread.references++
    return new Promise((resolve, reject) => {
      const deliver = (settle: () => void): void =>
        thread.post('io', () => {
          thread.references--
          settle()
        })
      const done = (settle: () => Result): void => {
        try {
          const result = thread.isDead ? undefined : { value: settle() }
          if (result) deliver(() => resolve(result.value))
        } catch (error) {
          deliver(() => reject(error))
        }
        this.#free++
        this.#queue.shift()?.()
      }
      const begin = (): void => {
        const work = { freeAtMs: 0 }
        // The times vary, so that calls which run side by side end in any order.
        const tookMs = thread.owedMs + costMs * host.takeCore(work) * (0.5 + host.random.unit())
        work.freeAtMs = simulation.nowMs + tookMs
        host.processorMs += costMs
        this.#free--
        simulation.after(tookMs, () => job(done))
      }
      if (this.#free > 0) begin()
      else this.#queue.push(begin)
    })
  }

  compute<Result>(thread: Thread, costMs: number, compute: () => Result): Promise<Result> {
    return this.run(thread, costMs, (done) => done(compute))
  }
}
