import type { Clock } from '@dwcp/interface'
import type { TcpSession } from '../session/session.js'

/** Transports of former versions ignore this channel, so their sessions stay. */
export const IDLE_CHANNEL = 'amst.idle'

/** How many calls of `look` make a session idle. */
export const IDLE_LOOKS = 4

/** How long neither end must have sent anything before a relayed session makes way for a direct one. */
export const QUIET_MS = 500

const ASK = 0
const AGREE = 1
const KEEP = 2
const ASK_TO_MOVE = 3

export interface IdleReleaseEnvironment {
  readonly session: TcpSession
  readonly clock: Clock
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
  /** When this end has last sent anything on a relayed session. What has waited for the session is sent when it opens. */
  #usedMs: number
  /** Set while this end asks to move. It is resolved if the session stays. */
  #staying: PromiseWithResolvers<void> | undefined

  constructor(environment: IdleReleaseEnvironment) {
    this.#environment = environment
    this.#usedMs = environment.clock.monotonicMs()
  }

  used(): void {
    if (this.isHolding) return
    this.#looks = 0
    if (this.#environment.session.origin.relay !== undefined) this.#usedMs = this.#environment.clock.monotonicMs()
  }

  /** Whether a relayed session could make way now, as far as this end knows. */
  get isQuiet(): boolean {
    const { clock, session } = this.#environment
    return clock.monotonicMs() - this.#usedMs >= QUIET_MS && session.stats().objectsOpen === 0
  }

  /** Closes the session if it is quiet at both ends, although they still need one. Resolves when it is over, or is known to stay. */
  makeWay(): Promise<unknown> {
    this.#staying = Promise.withResolvers<void>()
    this.#send(ASK_TO_MOVE)
    return Promise.race([this.#staying.promise, this.#environment.session.closed])
  }

  /** Looks are counted and not the time, so that a pause of this process closes nothing. */
  look(): void {
    this.#looks += 1
    if (this.#looks % IDLE_LOOKS !== 0) return
    if (this.isHolding) this.#resume()
    else if (this.#isIdle()) this.#send(ASK)
  }

  receive([kind]: Uint8Array): void {
    if (kind === KEEP) {
      this.#stay()
      this.#resume()
    } else if ((kind === ASK && this.#isIdle()) || (kind === ASK_TO_MOVE && this.isQuiet)) {
      this.isHolding = true
      this.#looks = IDLE_LOOKS
      this.#send(AGREE)
    } else if (kind === AGREE && (this.#staying ? this.isQuiet : this.#isIdle())) {
      this.isHolding = this.#isClosing = true
      void this.#environment.session.close()
    } else if (kind === AGREE || kind === ASK_TO_MOVE) {
      if (kind === AGREE) this.#stay()
      this.#send(KEEP)
    }
  }

  #stay(): void {
    if (this.#isClosing) return
    this.#staying?.resolve()
    this.#staying = undefined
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
