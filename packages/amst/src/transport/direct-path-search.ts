import { Backoff, LinkedAbort, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import type { TcpSession } from '../session/session.js'
import { type IdleRelease, QUIET_MS } from './idle-release.js'

export interface DirectPathEnvironment {
  readonly clock: Clock
  /** Aborts when the transport closes. */
  readonly signal: AbortSignal
  readonly session: TcpSession
  readonly idle: IdleRelease
  /** Tries the peer's own addresses once, and awaits `makeWay` before the hello. @returns whether a handshake was wasted. */
  readonly dial: (makeWay: () => Promise<void>, signal: AbortSignal) => Promise<boolean>
}

/** The pauses between attempts, for an end that has just tried the addresses and for one that has not. */
const FIRST_PAUSE_MS = { tried: 30_000, untried: 1000 }
const PAUSE_MAX_MS = 600_000

/** Replaces one relayed session with a direct one. It is given up only when it is quiet and the peer has answered at its own address. */
export class DirectPathSearch {
  /** Set while the relayed session makes way. No other dial may begin before it is resolved. */
  moving: PromiseWithResolvers<void> | undefined
  readonly #environment: DirectPathEnvironment
  readonly #backoffs: Readonly<Record<keyof typeof FIRST_PAUSE_MS, Backoff>>

  constructor(environment: DirectPathEnvironment) {
    this.#environment = environment
    const backoff = (firstMs: number): Backoff => new Backoff({ firstMs, maxMs: PAUSE_MAX_MS, clock: environment.clock })
    this.#backoffs = { tried: backoff(FIRST_PAUSE_MS.tried), untried: backoff(FIRST_PAUSE_MS.untried) }
    void this.#search()
  }

  /** Ends the pause before the next attempt. */
  hurry(): void {
    for (const backoff of Object.values(this.#backoffs)) backoff.reset()
  }

  async #search(): Promise<void> {
    const { clock, dial, idle, session, signal } = this.#environment
    using abort = new LinkedAbort(signal)
    void session.closed.then(() => {
      if (this.moving === undefined) abort.abort()
      this.hurry()
    })
    const makeWay = async (): Promise<void> => {
      this.moving ??= Promise.withResolvers<void>()
      await unlessAborted(abort.signal, idle.makeWay())
    }
    const isNeeded = (): boolean => !session.isOver && !abort.signal.aborted
    for (let hasTried = session.origin.isCaller; isNeeded();) {
      await this.#backoffs[hasTried ? 'tried' : 'untried'].pause()
      while (isNeeded() && !idle.isQuiet) await sleepUntilAborted(clock, QUIET_MS, abort.signal)
      const isWasted = isNeeded() && (await dial(makeWay, abort.signal))
      // Another node that answers at the address will still be there in a second.
      if (isWasted && this.moving === undefined) hasTried = true
      this.moving?.resolve()
      this.moving = undefined
    }
  }
}
