import { setTimeout } from 'node:timers/promises'
import { disposable } from '@dwcp/base'
import type { Session } from '../session/session-types.js'

/** The transfer that stores a file at the moment. */
interface Lock {
  readonly session: Session
  readonly stop: () => void
  readonly over: PromiseWithResolvers<void>
}

/** How often to check that the transfer that others wait for still has a connection. */
const LOOK_MS = 500

/** If several transfers send the same file at once, the later ones wait for the first. They then find the file complete. */
export class FileLocks {
  readonly #locks = new Map<string, Lock>()
  readonly #waiting = new Map<string, number>()

  isLocked(file: string): boolean {
    return this.#locks.has(file)
  }

  isAwaited(file: string): boolean {
    return this.#waiting.has(file)
  }

  /**
   * Waits until no other transfer stores the file. One that has lost its connection is stopped: it may be this same transfer, before it
   * came back. Even that one is waited for, since it may still delete the journal entry or move the file. Dispose of the result when the
   * file is stored.
   */
  async acquire(file: string, session: Session, stop: () => void = () => undefined): Promise<Disposable> {
    this.#waiting.set(file, (this.#waiting.get(file) ?? 0) + 1)
    // This ends, because each transfer ends or loses its connection.
    for (let former = this.#locks.get(file); former; former = this.#locks.get(file)) {
      if (!isConnected(former.session)) former.stop()
      await Promise.race([former.over.promise, setTimeout(LOOK_MS, undefined, { ref: false })])
    }
    const left = (this.#waiting.get(file) ?? 1) - 1
    if (left > 0) this.#waiting.set(file, left)
    else this.#waiting.delete(file)
    const over = Promise.withResolvers<void>()
    this.#locks.set(file, { session, stop, over })
    return disposable(() => {
      this.#locks.delete(file)
      over.resolve()
    })
  }
}

const isConnected = (session: Session): boolean => session.stats().streams.length > 0
