import { Semaphore } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import type { Connection } from './downloads.js'

/** How often the bodies that hold a turn are looked at, while an effect waits for one. */
const LOOK_MS = 500
/** How many unread bodies may be open without a turn. Each has a connection and one piece in memory. */
const MAX_UNREAD_BODIES = 1024

interface TurnParts {
  readonly maxOpen: number
  readonly clock: Pick<Clock, 'after'>
  /** Whether the program has yet to take a result. It may then be too busy to ask for a body that it does read. */
  readonly isBehind: () => boolean
}

/**
 * Limits how many effects of a program are under way. A body keeps the turn of its `fetch` while it is read, so that a program which
 * fetches many has few in its heap. One that is not read gives its turn up, since the program may be waiting for the next effect first.
 */
export class EffectTurns {
  readonly #parts: TurnParts
  readonly #permits: Semaphore
  /** The bodies that hold a turn, each with that turn. */
  readonly #bodies = new Map<Connection, object>()
  #unreadCount = 0
  #nextLook: Disposable | undefined

  constructor(parts: TurnParts) {
    this.#parts = parts
    this.#permits = new Semaphore(parts.maxOpen)
  }

  /** Waits for a turn, which the caller gives to `end` later. */
  async take(): Promise<object> {
    const turn = {}
    const granted = this.#permits.acquire(turn)
    this.#planLook()
    await granted
    return turn
  }

  /** Ends the turn of an effect that has its result, as soon as its body allows that. */
  async end(turn: object, body: Connection | undefined): Promise<void> {
    if (body === undefined) return this.#permits.release(turn)
    this.#bodies.set(body, turn)
    this.#planLook()
    await body.disconnected.promise
    if (this.#bodies.delete(body)) this.#permits.release(turn)
    else this.#unreadCount--
    this.#planLook()
  }

  #planLook(): void {
    if (this.#permits.waitingCount > 0 && this.#bodies.size > 0) this.#nextLook ??= this.#parts.clock.after(LOOK_MS, () => this.#look())
    else {
      this.#nextLook?.[Symbol.dispose]()
      this.#nextLook = undefined
    }
  }

  #look(): void {
    this.#nextLook = undefined
    for (const [body, turn] of this.#parts.isBehind() ? [] : this.#bodies) {
      if (body.takeIsWanted() || this.#permits.waitingCount === 0 || this.#unreadCount >= MAX_UNREAD_BODIES) continue
      this.#bodies.delete(body)
      this.#unreadCount++
      this.#permits.release(turn)
    }
    this.#planLook()
  }
}
