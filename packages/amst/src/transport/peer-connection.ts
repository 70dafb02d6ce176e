import { asError, Backoff, Deferred, LinkedAbort, messageOf, unlessAborted } from '@dwcp/base'
import { type Address, type Clock, isDwcpError, type Logger, type NodeId, type Principal } from '@dwcp/interface'
import type { OpenedSession } from '../connect/open-session.js'
import { type AmstError, amstError } from '../errors.js'
import type { TcpSession } from '../session/session.js'
import type { NotifyOptions } from '../session/session-types.js'
import { IdleRelease } from './idle-release.js'
import { destroyWhenSilent } from './silent-peer.js'

export interface PeerConnectionEnvironment {
  readonly self: NodeId
  readonly clock: Clock
  readonly logger: Logger
  /** How much may wait while there is no session. */
  readonly pendingMessages: { readonly messages: number; readonly bytes: number }
  /** How long to keep dialling after a session was lost or a message was sent. */
  readonly redialMs: number
  readonly mayCloseIdle: () => boolean
  readonly addresses: () => readonly Address[]
  readonly dial: (address: Address, previous: Uint8Array, beforeHello: () => void, signal: AbortSignal) => Promise<OpenedSession>
  readonly up: (session: TcpSession) => void
  readonly down: (peer: Principal, reason: string) => void
}

export interface Message extends Required<NotifyOptions> {
  readonly channel: string
  readonly payload: Uint8Array
}

/** More than a message costs in the session's queue beyond its bytes, so that all that wait here fit into that queue. */
const MESSAGE_COST_BYTES = 512
const NO_TAG = new Uint8Array(8)

/**
 * Detects two running processes with the same name and no address. A restarted one replaces its former process once; two running ones
 * replace each other many times a second. After this many replacements within REPLACED_WITHIN_MS a process is refused.
 */
const REPLACED_MAX = 3
const REPLACED_WITHIN_MS = 10_000
/** A connected process that has not fallen silent within this time keeps its name. */
const RIVALRY_MS = 3000

/** Keeps the one session with one peer. Dials when a session is needed and missing, and accepts the peer's own; there are never two. */
export class PeerConnection {
  /** Belongs to the present session. */
  idle: IdleRelease | undefined
  readonly #peer: NodeId
  readonly #environment: PeerConnectionEnvironment
  readonly #backoff: Backoff
  readonly #over = new AbortController()
  #current: OpenedSession | undefined
  #previous: Uint8Array = NO_TAG
  /** How often each process of that name was recently replaced by another one. */
  readonly #replaced = new Map<string, { readonly times: number; readonly atMs: number }>()
  /** The last warning about node names that was logged, to log each only once. */
  #lastWarning = ''
  /** The code of the refusal of a certificate that was logged since the last session. */
  #refusedAs: string | undefined
  #isDialling = false
  /** Whether this end's hello is on its way. The peer applies the same rule as {@link PeerConnection.admit} to it. */
  #isHelloSent = false
  #wantedUntilMs = 0
  #waiting: Deferred<TcpSession>[] = []
  readonly #pending: Message[] = []
  #pendingBytes = 0

  constructor(peer: NodeId, environment: PeerConnectionEnvironment) {
    this.#peer = peer
    this.#environment = environment
    this.#backoff = new Backoff({ firstMs: 25, maxMs: 1000, clock: environment.clock })
  }

  get session(): TcpSession | undefined {
    return this.#current?.session
  }

  send(message: Message): boolean {
    const session = this.#use()
    if (session) return session.notify(message.channel, message.payload, message)
    const { messages, bytes } = this.#environment.pendingMessages
    const costBytes = message.payload.byteLength + MESSAGE_COST_BYTES
    if (!this.#requestSession() || this.#pending.length >= messages || this.#pendingBytes + costBytes > bytes) return false
    this.#pending.push(message)
    this.#pendingBytes += costBytes
    return true
  }

  /**
   * Resolves to the session as soon as there is one. Rejects with `ERR_AMST_UNREACHABLE` after `timeoutMs`, or with the signal's reason.
   */
  async open(timeoutMs: number, signal: AbortSignal | undefined): Promise<TcpSession> {
    const session = this.#use()
    if (session) return session
    if (!this.#requestSession()) throw this.#unreachable('it has no address in the directory and has not connected')
    using limit = new LinkedAbort(signal).abortAfter(this.#environment.clock, timeoutMs, () =>
      this.#unreachable(`no session within ${timeoutMs} ms`),
    )
    const waiter = new Deferred<TcpSession>()
    this.#waiting.push(waiter)
    try {
      return await unlessAborted(limit.signal, waiter.promise)
    } finally {
      this.#waiting = this.#waiting.filter((other) => other !== waiter)
    }
  }

  /**
   * Decides whether to accept a session that the peer has dialled. If both dial at once, the session of the node with the smaller name is
   * kept.
   *
   * @returns why the session is refused; undefined if it is accepted.
   */
  admit(instance: string, previous: Uint8Array): AmstError | undefined {
    const current = this.#current
    if (current) {
      if (current.instance !== instance && this.#timesReplaced(instance) >= REPLACED_MAX) return this.#refuseNamesake(instance)
      // The node has restarted, or it has lost this session and this end has not noticed yet.
      if (current.instance !== instance || Buffer.compare(current.tag, previous) === 0) return undefined
      return amstError('ERR_AMST_REFUSED', 'both nodes already have a session, which is kept', { retryable: true })
    }
    if (!this.#isHelloSent || this.#peer < this.#environment.self) return undefined
    return amstError('ERR_AMST_REFUSED', 'both nodes dialled at once; the other connection is kept', { retryable: true })
  }

  /** Whether another process of this name is connected. The messages of a rival are dropped. */
  isRival(instance: string): boolean {
    return this.#current !== undefined && this.#current.instance !== instance
  }

  adopt(opened: OpenedSession): void {
    const former = this.#current
    const { session } = opened
    if (this.#over.signal.aborted) return session.destroy()
    // A clone of a node must not push the original out. A client has no address and no state, so its newest process wins.
    if (former && this.isRival(opened.instance) && this.#environment.addresses().length > 0) return this.#settleRivalry(former, opened)
    this.#current = opened
    if (former && former.instance !== opened.instance) this.#countReplaced(former.instance)
    if (former) this.#retire(former, 'the peer came back with a new session')
    this.#previous = opened.tag
    this.#refusedAs = undefined
    this.#backoff.reset()
    const idle = new IdleRelease({ session, mayClose: this.#environment.mayCloseIdle, resume: () => this.#sendWaiting(session) })
    this.idle = idle
    this.#environment.up(session)
    this.#sendWaiting(session)
    void session.closed.then((reason) => {
      if (this.#current?.session !== session) return
      this.#current = this.idle = undefined
      this.#retire(opened, idle.isHolding ? 'idle' : (reason?.message ?? 'closed'))
      if (!idle.isHolding || this.#waiting.length > 0 || this.#pending.length > 0) this.#requestSession()
      else this.#wantedUntilMs = 0
    })
  }

  /** Returns the session for something to be sent, unless there is none or it is about to close. */
  #use(): TcpSession | undefined {
    this.idle?.used()
    return this.idle?.isHolding ? undefined : this.session
  }

  #takePending(): readonly Message[] {
    this.#pendingBytes = 0
    return this.#pending.splice(0)
  }

  #sendWaiting(session: TcpSession): void {
    for (const message of this.#takePending()) session.notify(message.channel, message.payload, message)
    for (const { resolve } of this.#waiting.splice(0)) resolve(session)
  }

  /**
   * Finds out whether the connected process still lives. If it does not, the rival can dial again. If it does, the rival is refused from
   * then on. Until then its session stays open, because a peer may have dialled only to learn this node's name.
   */
  #settleRivalry(holder: OpenedSession, rival: OpenedSession): void {
    const { clock } = this.#environment
    const silence = destroyWhenSilent(holder.session, clock)
    const verdict = clock.after(RIVALRY_MS, () => rival.session.destroy(this.#refuseNamesake(rival.instance)))
    void Promise.race([holder.session.closed, rival.session.closed]).then(() => {
      silence[Symbol.dispose]()
      verdict[Symbol.dispose]()
      rival.session.destroy()
    })
  }

  #timesReplaced(instance: string): number {
    const replaced = this.#replaced.get(instance)
    return replaced && this.#environment.clock.monotonicMs() - replaced.atMs < REPLACED_WITHIN_MS ? replaced.times : 0
  }

  #countReplaced(instance: string): void {
    const atMs = this.#environment.clock.monotonicMs()
    const times = this.#timesReplaced(instance) + 1
    for (const [other, replaced] of this.#replaced) if (atMs - replaced.atMs >= REPLACED_WITHIN_MS) this.#replaced.delete(other)
    this.#replaced.set(instance, { times, atMs })
  }

  /** Keeps the process that is connected, so that the connection stops breaking, and tells the other one why it is refused. */
  #refuseNamesake(instance: string): AmstError {
    const { clock, self } = this.#environment
    this.#replaced.set(instance, { times: REPLACED_MAX, atMs: clock.monotonicMs() })
    const error = amstError(
      'ERR_AMST_IDENTITY',
      `another node called "${this.#peer}" is linked to "${self}": two nodes have the same name, give each one of its own`,
    )
    this.#warnOnce(error, 'a node was refused')
    return error
  }

  #warnOnce(error: Error, what: string): void {
    if (error.message === this.#lastWarning) return
    this.#lastWarning = error.message
    this.#environment.logger.warn({ peer: this.#peer, error }, what)
  }

  /** Dials at once if a session is needed: the directory has reported a change of this peer's addresses. */
  addressesChanged(): void {
    this.#backoff.reset()
    if (!this.#current && this.#environment.clock.monotonicMs() < this.#wantedUntilMs) this.#startDialling()
  }

  async close(): Promise<void> {
    const reason = amstError('ERR_AMST_CLOSED', 'the transport is closed')
    this.#over.abort(reason)
    this.#backoff.reset()
    for (const { reject } of this.#waiting.splice(0)) reject(reason)
    const session = this.session
    if (session === undefined) return
    using _silence = destroyWhenSilent(session, this.#environment.clock)
    await session.close()
  }

  #retire({ session }: OpenedSession, reason: string): void {
    session.destroy(
      amstError('ERR_AMST_PEER_LOST', `"${this.#peer}" was lost: ${reason}`, { retryable: true, details: { peer: this.#peer } }),
    )
    this.#environment.down(session.peer, reason)
  }

  /** Notes that a session is needed, and dials if nobody does yet. @returns false if the peer has no address. */
  #requestSession(): boolean {
    if (this.#over.signal.aborted) return false
    this.#wantedUntilMs = this.#environment.clock.monotonicMs() + this.#environment.redialMs
    if (this.#isDialling) return true
    if (this.#environment.addresses().length === 0) return false
    this.#startDialling()
    return true
  }

  #startDialling(): void {
    if (this.#isDialling) return
    this.#isDialling = true
    this.#dialUntilDone().catch((error: unknown) =>
      this.#environment.logger.error({ peer: this.#peer, error: messageOf(error) }, 'dialling stopped'),
    )
  }

  async #dialUntilDone(): Promise<void> {
    try {
      while (!this.#current && !this.#over.signal.aborted && this.#environment.clock.monotonicMs() < this.#wantedUntilMs) {
        for (const address of this.#environment.addresses()) {
          if (this.#current || this.#over.signal.aborted) break
          await this.#dialOnce(address)
        }
        if (!this.#current && !this.#over.signal.aborted) await this.#backoff.pause()
      }
    } finally {
      this.#isDialling = false
      if (!this.#current) {
        this.#takePending()
        for (const { reject } of this.#waiting.splice(0)) reject(this.#unreachable('it did not answer'))
      }
    }
  }

  async #dialOnce(address: Address): Promise<void> {
    try {
      const beforeHello = (): void => {
        if (this.#current) throw amstError('ERR_AMST_REFUSED', 'the peer has opened a session first')
        this.#isHelloSent = true
      }
      const opened = await this.#environment.dial(address, this.#previous, beforeHello, this.#over.signal)
      if (this.#current) opened.session.destroy()
      else this.adopt(opened)
    } catch (error) {
      const code = isDwcpError(error) ? error.code : undefined
      this.#environment.logger.debug(
        { peer: this.#peer, host: address.host, port: address.port, code, error: asError(error).message },
        'could not connect to a peer',
      )
      if (code === 'ERR_AMST_IDENTITY') this.#warnOnce(asError(error), 'could not connect to a peer: the names of the nodes are wrong')
      if (code === 'ERR_AMST_SECURITY_MISMATCH') this.#warnOnce(asError(error), 'could not connect to a peer: it is secured in another way')
      // These messages contain the time, so the code decides whether one is new.
      if ((code === 'ERR_AMST_TLS' || code === 'ERR_AMST_UNTRUSTED') && code !== this.#refusedAs) {
        this.#refusedAs = code
        this.#environment.logger.warn({ peer: this.#peer, error }, 'could not connect to a peer: a certificate was refused')
      }
    } finally {
      this.#isHelloSent = false
    }
  }

  #unreachable(why: string): AmstError {
    return amstError('ERR_AMST_UNREACHABLE', `"${this.#peer}" cannot be reached: ${why}`, {
      retryable: true,
      details: { peer: this.#peer },
    })
  }
}
