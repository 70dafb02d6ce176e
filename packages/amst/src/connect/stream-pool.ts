import type { Socket } from 'node:net'
import { asError, Backoff, SharedAbort } from '@dwcp/base'
import { type Address, type Clock, isDwcpError, type Logger } from '@dwcp/interface'
import { amstError } from '../errors.js'
import type { TcpSession } from '../session/session.js'
import { answerLimit, dial } from './dial.js'
import { type JoinableSession, joinStream } from './join-stream.js'

export interface StreamPoolEnvironment {
  readonly clock: Clock
  readonly logger: Logger
  /** How long one attempt to join may take. */
  readonly timeoutMs: number
  /** The peer's addresses: first the one that was dialled, then the others that the peer announced. */
  readonly addresses: readonly Address[]
  /** How many streams the listener allows. */
  readonly most: number
  /** How many streams there should be now to the first address. Each other address gets one less, because it has no control stream. */
  readonly wanted: () => number
  /** Connections to the first address that are open or connecting, and that no stream uses yet. */
  readonly dialled: Promise<Socket>[]
  /** Measures the path again. @returns whether it is a wide-area path whose round trip has clearly grown beyond `minRttMs`. */
  readonly measure: (socket: Socket, minRttMs: number) => boolean
}

const FIRST_PAUSE_MS = 20
const PAUSE_MAX_MS = 5000
/** How long an additional address that failed is left alone. */
const RETRY_MS = 10_000
/** The place of the dialled address in the list. The session needs its streams; those to other addresses are optional. */
const CALLED = 0

/** Opens the streams of a session at the dialling end, and replaces those that die. The first one is open already. */
export class StreamPool {
  readonly #session: TcpSession
  readonly #joinable: JoinableSession
  readonly #environment: StreamPoolEnvironment
  /** The streams that should exist: the place of each one's address, by stream index. */
  readonly #kept = new Map<number, number>([[0, CALLED]])
  #isReplacing = false
  /** The streams that are joining, until the peer has answered on them. */
  readonly #joining = new Map<number, Backoff>()
  /** Additional addresses that are being tried now. */
  readonly #trying = new Set<number>()
  /** Additional addresses that failed, and are not tried again before RETRY_MS. */
  readonly #waiting = new Set<number>()
  readonly #over = new SharedAbort()

  constructor(session: TcpSession, joinable: JoinableSession, environment: StreamPoolEnvironment) {
    this.#session = session
    this.#joinable = joinable
    this.#environment = environment
    void session.closed.then(() => {
      this.#over.abort(amstError('ERR_AMST_CLOSED', 'the session is over'))
      this.#retryNow()
      closeUnused(environment.dialled)
    })
  }

  /** Opens or closes streams until there are as many as wanted. Data on streams that close still arrives, or is sent again on others. */
  adjust(): void {
    // While streams are being replaced there are more than wanted, on purpose.
    if (this.#isReplacing) return
    for (const at of this.#environment.addresses.keys()) {
      if (at === CALLED) while (this.#missing(at) > 0 && this.#keepNext(at)) continue
      else void this.#openPath(at)
      const surplus = [...this.#kept].filter(([, to]) => to === at).map(([index]) => index)
      for (const index of surplus.toSorted((a, b) => b - a).slice(0, Math.max(0, -this.#missing(at)))) this.#retire(index)
    }
  }

  died(index: number): void {
    const at = this.#kept.get(index)
    // A retired stream has ended: there may be room for another now.
    if (at === undefined) return this.adjust()
    if (at !== CALLED) this.#giveUp(index, at)
    else if (this.#missing(at) < 0) this.#kept.delete(index)
    else if (!this.#joining.has(index)) void this.#keep(index, at)
  }

  /**
   * Replaces all streams on the path of the given one. An old stream is closed for each new one that has joined, and the rest at the end.
   */
  async replace(stream: number): Promise<void> {
    const at = this.#kept.get(stream)
    const { addresses, clock, dialled, measure, timeoutMs } = this.#environment
    const address = at === undefined ? undefined : addresses[at]
    if (at === undefined || address === undefined || this.#isReplacing || this.#joinable.throughRelay) return
    this.#isReplacing = true
    try {
      const former = [...this.#kept].filter(([index, to]) => index > 0 && to === at).map(([index]) => index)
      const known = this.#session.stats().streams.filter(({ index }) => this.#kept.get(index) === at)
      const minRttMs = Math.min(...known.flatMap((one) => one.minRttMs ?? []))
      const socket = await this.#attempt(address, (signal) => dial(address, {}, signal))
      if (!measure(socket, minRttMs)) return void socket.destroy()
      dialled.push(Promise.resolve(socket))
      const joinAndRetire = async (index: number): Promise<void> => {
        if (!(await this.#keep(index, at))) return
        const next = former.shift()
        if (next !== undefined) this.#retire(next)
      }
      const joins = new Map<number, Promise<void>>()
      const count = this.#environment.wanted() - 1
      for (let index = this.#free(); joins.size < count && index !== undefined; index = this.#free()) joins.set(index, joinAndRetire(index))
      const late = clock.after(timeoutMs, () => {
        for (const index of joins.keys()) if (this.#joining.has(index)) this.#kept.delete(index)
      })
      await Promise.all(joins.values())
      late[Symbol.dispose]()
      if (joins.size === count) for (const index of former) this.#retire(index)
    } catch (error) {
      this.#environment.logger.debug(
        { peer: this.#session.peer.nodeId, error: asError(error).message },
        'the streams could not be replaced; the old ones stay',
      )
    } finally {
      closeUnused(dialled)
      this.#isReplacing = false
      this.adjust()
    }
  }

  /** Opens the streams to an additional address. The first one shows whether it can be reached. */
  async #openPath(at: number): Promise<void> {
    if (this.#trying.has(at) || this.#waiting.has(at) || this.#missing(at) <= 0) return
    this.#trying.add(at)
    const isReached = await this.#keepNext(at)
    this.#trying.delete(at)
    if (isReached) while (this.#missing(at) > 0 && this.#keepNext(at)) continue
  }

  /** How many streams to an address are missing; negative if there are too many. */
  #missing(at: number): number {
    const wanted = this.#environment.wanted() - (at === CALLED ? 0 : 1)
    return wanted - [...this.#kept.values()].filter((to) => to === at).length
  }

  #retire(index: number): void {
    this.#kept.delete(index)
    this.#session.streams.retire(index)
  }

  /** Gives up a stream to an additional address, and tries that address again later. The session works without it. */
  #giveUp(index: number, at: number): void {
    this.#kept.delete(index)
    if (this.#waiting.has(at)) return
    this.#waiting.add(at)
    this.#environment.clock.after(RETRY_MS, () => {
      this.#waiting.delete(at)
      if (!this.#session.isOver) void this.#openPath(at)
    })
  }

  /** The smallest index that no stream uses, undefined if the session has as many streams as the listener allows. */
  #free(): number | undefined {
    for (let index = 1; index < this.#environment.most; index += 1)
      if (!this.#kept.has(index) && !this.#joining.has(index) && !this.#session.streams.has(index)) return index
    return undefined
  }

  /** Opens another stream. @returns undefined if no more are allowed; otherwise a promise of whether it has joined. */
  #keepNext(at: number): Promise<boolean> | undefined {
    const index = this.#free()
    return index === undefined ? undefined : this.#keep(index, at)
  }

  /** Opens the stream of that index. Resolves to whether it has joined, once it has or is given up. */
  #keep(index: number, at: number): Promise<boolean> {
    this.#kept.set(index, at)
    const { clock } = this.#environment
    this.#joining.set(index, new Backoff({ firstMs: FIRST_PAUSE_MS, maxMs: PAUSE_MAX_MS, clock }))
    return this.#join(index, at).finally(() => this.#joining.delete(index))
  }

  async #join(index: number, at: number): Promise<boolean> {
    const { addresses, dialled, logger } = this.#environment
    const address = addresses[at]
    while (address && !this.#session.isOver && this.#kept.has(index)) {
      try {
        const joined = await this.#attempt(address, (signal) =>
          joinStream(this.#joinable, index, address, signal, index > 0 && at === CALLED ? dialled.shift() : undefined),
        )
        // Fewer streams may be wanted by now.
        if (!this.#kept.has(index)) {
          joined.socket.destroy()
          return false
        }
        if (await this.#session.streams.add(index, joined)?.settled) {
          // The peer can be reached again, so the other streams need not wait any longer.
          if (at === CALLED) this.#retryNow()
          return true
        }
      } catch (error) {
        const reason = asError(error)
        logger.debug({ peer: this.#session.peer.nodeId, stream: index, error: reason.message }, 'a stream could not join')
        if (at === CALLED && this.#session.streams.isEmpty && !isTemporary(reason)) this.#session.lose(reason)
      }
      if (at !== CALLED) this.#giveUp(index, at)
      else if (!this.#session.isOver) await this.#joining.get(index)?.pause()
    }
    return false
  }

  /** Makes one attempt to reach an address, which ends with the session or after the time limit. */
  async #attempt<T>(address: Address, reach: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, timeoutMs } = this.#environment
    using limit = answerLimit(address, clock, timeoutMs, this.#over.signal)
    return await reach(limit.signal)
  }

  #retryNow(): void {
    for (const backoff of this.#joining.values()) backoff.reset()
  }
}

const isTemporary = (error: Error): boolean =>
  isDwcpError(error) &&
  ['ERR_AMST_UNREACHABLE', 'ERR_AMST_RELAY', 'ERR_AMST_TIMEOUT', 'ERR_AMST_HANDSHAKE', 'ERR_AMST_LIMIT'].includes(error.code)

export function closeUnused(dialled: Promise<Socket>[]): void {
  for (const other of dialled.splice(0))
    void other.then(
      (socket) => socket.destroy(),
      () => undefined,
    )
}
