import type { TcpSession } from '../session/session.js'

/** Transports of former versions ignore this channel, so their sessions stay. */
export const IDLE_CHANNEL = 'amst.idle'

/** How many calls of `look` make a session idle. */
export const IDLE_LOOKS = 4

const [ASK, AGREE, KEEP] = [0, 1, 2] as const

export interface IdleReleaseEnvironment {
  readonly session: TcpSession
  /** Whether this end can do without the session. */
  readonly mayClose: () => boolean
  /** Called when the session stays after all, and what was held back can be sent. */
  readonly resume: () => void
}

/**
 * Closes one session once both ends have stopped using it. One end asks, the other agrees and holds its messages back, and the first then
 * closes unless it has sent something meanwhile. So no message is on its way when the session ends.
 */
export class IdleRelease {
  /** Whether messages must wait, for the next session or until this one is resumed. */
  isHolding = false
  readonly #environment: IdleReleaseEnvironment
  /** How many calls of `look` there were since this end has sent anything. */
  #looks = 0
  #isClosing = false

  constructor(environment: IdleReleaseEnvironment) {
    this.#environment = environment
  }

  used(): void {
    if (!this.isHolding) this.#looks = 0
  }

  /** Looks are counted and not the time, so that a pause of this process closes nothing. */
  look(): void {
    this.#looks += 1
    if (this.#looks % IDLE_LOOKS !== 0) return
    if (this.isHolding) this.#resume()
    else if (this.#isIdle()) this.#send(ASK)
  }

  receive([kind]: Uint8Array): void {
    if (kind === KEEP) this.#resume()
    else if (kind === ASK && this.#isIdle()) {
      this.isHolding = true
      this.#looks = IDLE_LOOKS
      this.#send(AGREE)
    } else if (kind === AGREE && !this.#isIdle()) this.#send(KEEP)
    else if (kind === AGREE) {
      this.isHolding = this.#isClosing = true
      void this.#environment.session.close()
    }
  }

  #isIdle(): boolean {
    const { mayClose, session } = this.#environment
    return this.#looks >= IDLE_LOOKS && mayClose() && session.stats().objectsOpen === 0
  }

  #resume(): void {
    if (!this.isHolding || this.#isClosing) return
    this.isHolding = false
    this.#environment.resume()
  }

  #send(kind: number): void {
    this.#environment.session.notify(IDLE_CHANNEL, Uint8Array.of(kind))
  }
}
