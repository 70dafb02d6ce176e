import type { Socket } from 'node:net'
import type { Clock } from '@dwcp/interface'
import type { TcpSession } from '../session/session.js'
import { isFar, isWide, roundTripMs, type SessionMode } from '../streams/path-mode.js'
import type { ConnectOptions, StreamCount } from './connect-options.js'
import { StreamCountTuner } from './stream-count-tuner.js'

/** The initial number of streams. It includes the control stream, which carries no objects if there are others. */
const STREAMS_AUTO = { near: 4, wideArea: 17 } as const
/** The path counts as longer only if its round trip has grown by this factor. */
const RTT_GROWTH_MIN = 1.5
/** How often the wanted number of streams is determined again. */
const ADJUST_MS = 1000
/** A session that may rest should not wake its node while there is nothing to measure. Setting its mode ends this wait, and so does an object. */
const RESTING_ADJUST_MS = 10_000

/** Decides how many streams a session should have: as the application says, or as many as deliver most. */
export class WantedStreams {
  mode: SessionMode
  readonly #streams: StreamCount | (() => StreamCount)
  readonly #most: number
  readonly #near: StreamCountTuner
  readonly #wideArea: StreamCountTuner
  #isFar = false
  #stepIfResting: (() => void) | undefined

  /** @param most - How many streams this end allows. */
  constructor({ mode = 'auto', streams = 'auto' }: ConnectOptions, most: number) {
    this.mode = mode
    this.#streams = streams
    this.#most = most
    this.#near = new StreamCountTuner(STREAMS_AUTO.near, most)
    this.#wideArea = new StreamCountTuner(STREAMS_AUTO.wideArea, most, STREAMS_AUTO.wideArea)
  }

  get count(): number {
    const count = countOf(this.#streams)
    return Math.min(count === 'auto' ? (this.#isWideArea ? this.#wideArea : this.#near).count : count, this.#most)
  }

  get #isWideArea(): boolean {
    return isWide(this.mode, this.#isFar)
  }

  /** Measures the path on a new connection. @returns whether it is a wide-area path whose round trip has clearly grown. */
  measure(socket: Socket, formerRttMs: number = 0): boolean {
    this.#isFar = isFar(socket)
    return this.#isWideArea && roundTripMs(socket) > formerRttMs * RTT_GROWTH_MIN
  }

  /** Calls `adjust` now, and again each second if the number can change, until the session is over. */
  follow(session: TcpSession, { clock, mayRest }: { readonly clock: Clock; readonly mayRest: boolean }, adjust: () => void): void {
    if (typeof this.#streams === 'number') return adjust()
    let delivered: (() => number | undefined) | undefined
    let awaitsObject = false
    const step = (): void => {
      if (session.isOver) return
      delivered = countOf(this.#streams) === 'auto' ? (delivered ?? deliveryMeter(session, clock)) : undefined
      if (delivered) this.#observe(session, delivered())
      adjust()
      const rests = mayRest && (delivered === undefined ? this.count <= 2 : session.stats().objectsOpen === 0)
      if (rests && delivered && !awaitsObject) {
        awaitsObject = true
        void session.hasObjects().then(() => {
          awaitsObject = false
          this.wake()
        })
      }
      const timer = clock.after(rests ? RESTING_ADJUST_MS : ADJUST_MS, step)
      const stepNow = (): void => {
        timer[Symbol.dispose]()
        step()
      }
      this.#stepIfResting = rests ? stepNow : undefined
    }
    step()
  }

  /** Determines the number now, if that is otherwise done only rarely. */
  wake(): void {
    this.#stepIfResting?.()
  }

  #observe(session: TcpSession, bytesPerSecond: number | undefined): void {
    if (!this.#isWideArea) this.#near.observe(bytesPerSecond)
    // Without BBR, random loss limits the rate of each stream, and only more streams help.
    else if (isWithoutBbr(session)) this.#wideArea.observe(bytesPerSecond)
  }
}

/** Whether no stream uses BBR. Streams that are still joining do not count, because nothing is known of them yet. */
function isWithoutBbr(session: TcpSession): boolean {
  const known = session.stats().streams.filter(({ rttSource }) => rttSource !== undefined)
  return known.length > 0 && known.every(({ congestionControl }) => congestionControl !== 'bbr')
}

function countOf(streams: NonNullable<ConnectOptions['streams']>): StreamCount {
  const count = typeof streams === 'function' ? streams() : streams
  if (count === 'auto' || (Number.isInteger(count) && count >= 1)) return count
  throw new RangeError(`streams must be a positive integer, not ${count}`)
}

/**
 * Measures how much the session delivers, to compare numbers of streams.
 *
 * @returns a function that gives the bytes per second, in both directions, since its last call. It gives undefined if a rate limit
 * applied, or if objects began or ended meanwhile, because the figure would then say more about the sender than about the path.
 */
function deliveryMeter(session: TcpSession, clock: Clock): () => number | undefined {
  const look = () => {
    const { objectsOpen, objectsReceived, objectsSent, rateHeldMs, receivedBytes, sentBytes } = session.stats()
    return { atMs: clock.monotonicMs(), bytes: sentBytes + receivedBytes, rateHeldMs, objectsOpen, over: objectsSent + objectsReceived }
  }
  let last = look()
  return () => {
    const before = last
    const now = look()
    last = now
    const isWhole =
      before.objectsOpen > 0 &&
      now.objectsOpen >= before.objectsOpen &&
      now.over === before.over &&
      now.rateHeldMs === before.rateHeldMs &&
      now.atMs > before.atMs
    return isWhole ? ((now.bytes - before.bytes) * 1000) / (now.atMs - before.atMs) : undefined
  }
}
