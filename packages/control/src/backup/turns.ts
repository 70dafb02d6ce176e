import { disposable, Semaphore } from '@dwcp/base'
import type { OperationCall, ReportedProblem } from '@dwcp/core'
import type { Clock } from '@dwcp/interface'

/** One backup, restore or other use of a place. */
export interface Job extends Pick<OperationCall, 'emit' | 'signal'> {
  /** The subject of a sentence, such as `the backup schedule hourly`. */
  readonly title: string
  /** Present if the loop has begun it: what tells its schedule from others, and from other versions of itself. */
  readonly scheduleKey?: string
}

/** After this time, the caller is told what its job waits for. */
const NOTICE_MS = 5000
/** When a wait becomes a problem. A place lists its backups or takes a piece of a file within seconds, while a transfer takes as long as its size needs. */
const PROBLEM_MS = { answer: 30_000, transfer: 3_600_000 } as const

export type WaitKind = keyof typeof PROBLEM_MS

interface User {
  readonly job: Job
  readonly done: PromiseWithResolvers<void>
}

/** Lets jobs take turns only for what they share, and says what each one waits for. */
export class Turns {
  readonly #clock: Clock
  /** Has an entry for each thing that a job uses. */
  readonly #locks = new Map<string, Semaphore<User>>()
  readonly #overdue = new Map<ReportedProblem, Job>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  isTaken(what: string): boolean {
    return this.#locks.has(what)
  }

  /** Runs `work` when no other job uses `what`. */
  async run<T>(job: Job, what: string, work: () => Promise<T>): Promise<T> {
    const lock = this.#locks.get(what) ?? new Semaphore<User>(1)
    this.#locks.set(what, lock)
    const user: User = { job, done: Promise.withResolvers() }
    const granted = lock.acquire(user, job.signal)
    try {
      // The iterator also yields each later holder, so that a notice names the job that is in the way now.
      for (const holder of lock.holders) {
        if (holder === user) break
        using _waiting = this.wait(job, `${holder.job.title}, which uses ${what}`, 'transfer')
        await Promise.race([granted, holder.done.promise])
      }
      await granted
      return await work()
    } finally {
      lock.release(user)
      if (lock.holders.size === 0 && this.#locks.get(what) === lock) this.#locks.delete(what)
      user.done.resolve()
    }
  }

  /** Notes that a job waits, until the result is disposed of. */
  wait(job: Job, waitsFor: string, kind: WaitKind): Disposable {
    const problem = { kind: 'backup', message: `${job.title} waits for ${waitsFor}` }
    const timers = [
      // Commands of older versions print the `part` of any event.
      this.#clock.after(NOTICE_MS, () => job.emit({ event: 'waiting', part: `waiting for ${waitsFor}` })),
      this.#clock.after(PROBLEM_MS[kind], () => this.#overdue.set(problem, job)),
    ]
    return disposable(() => {
      for (const timer of timers) timer[Symbol.dispose]()
      this.#overdue.delete(problem)
    })
  }

  /** The waits that have lasted too long. */
  problems(): readonly ReportedProblem[] {
    return [...this.#overdue.keys()]
  }

  /** Whether the job of a schedule has such a wait. */
  isOverdue(scheduleKey: string): boolean {
    return [...this.#overdue.values()].some((job) => job.scheduleKey === scheduleKey)
  }

  /** Resolves when no job has a turn. */
  async idle(): Promise<void> {
    for (const { holders } of this.#locks.values()) for (const { done } of holders) await done.promise
  }
}
