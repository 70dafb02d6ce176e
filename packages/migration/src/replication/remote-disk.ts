import { APPEND_TIMEOUT_MS, CHECKPOINT_TIMEOUT_MS, HEARTBEAT_MS, LinkedAbort, patientClock } from '@dwcp/base'
import { frameHeader } from '@dwcp/base/moves'
import { type DiskContent, DwcpError, type LogRecord, type NodeId, type PeerPipe, type StateDisk } from '@dwcp/interface'
import { openPeerPipe } from '../engine/peer-pipe.js'
import type { ReplicatorContext, Stopwatch } from './context.js'
import { lanesOf } from './copy-lanes.js'
import { CHANNEL, encodeMessage, type LinkId, type Message, post } from './messages.js'

type LinkOptions = Pick<ReplicatorContext, 'clock' | 'heartbeats' | 'logger' | 'tickSoon' | 'time' | 'transport' | 'usesPipe'>

/** Longer appends travel as objects, which have flow control and need not be repeated. */
const MESSAGE_BYTES = 64 * 1024
const PIECE_BYTES = 2 ** 20
/**
 * How soon `open` is first repeated. A replica ignores a new owner until it has heard of it from the group, which happens within a
 * migration's pause.
 */
const FIRST_OPEN_RETRY_MS = 2

/**
 * How far a link has come.
 * - `opening`: the replica has not said yet what it has.
 * - `copying`: it is catching up.
 * - `current`: it has every answer, and gets heartbeats.
 * - `idle`: the same, but the workload sleeps, and the replica has agreed to do without heartbeats.
 */
type Phase = 'opening' | 'copying' | 'current' | 'idle'

/** The disk of a replica, as the owner writes to it over one link. After its first failure it is closed for good. */
export class RemoteDisk implements StateDisk {
  /** Whether the replica has asked to be replaced. */
  isDraining = false
  /** Why the link was closed. It is empty while the link is open. */
  whyClosed = ''
  /** Whether the replica is overdue, and its link stays only for the grace period. */
  isSilent = false
  readonly #options: LinkOptions
  readonly #to: NodeId
  readonly #id: LinkId
  readonly #closing = new AbortController()
  readonly #opened = Promise.withResolvers<DiskContent | undefined>()
  #openTimer: Disposable | undefined
  #token: number | undefined
  #sequence = 0
  /** The appends that went as messages, the oldest first. Only a machine has more than one. */
  readonly #pending: {
    readonly sequence: number
    readonly bytes: Uint8Array
    readonly synced: PromiseWithResolvers<void>
    waited?: Stopwatch
  }[] = []
  /** Runs since the first sign of life that the replica has not answered. */
  #silence: Stopwatch | undefined
  #phase: Phase = 'opening'

  constructor(options: LinkOptions, to: NodeId, id: LinkId) {
    this.#options = options
    this.#to = to
    this.#id = id
  }

  /** Aborts with the reason when the link has failed or was closed. */
  get closed(): AbortSignal {
    return this.#closing.signal
  }

  get phase(): Phase {
    return this.#phase
  }

  readonly findsModules = true

  get isCaughtUp(): boolean {
    return this.#phase === 'current' || this.#phase === 'idle'
  }

  /** Ends all earlier links to the replica, and returns what its disk has. */
  open(): Promise<DiskContent | undefined> {
    const ask = (waitMs: number): void => {
      post(this.#options.transport, this.#to, this.#id, { kind: 'open' })
      this.#openTimer = this.#options.clock.after(waitMs, () => ask(Math.min(1.5 * waitMs, HEARTBEAT_MS)))
    }
    ask(FIRST_OPEN_RETRY_MS)
    return this.#opened.promise
  }

  /** Tells the replica that it has every answer. The first heartbeat says that, so none is sent before. */
  caughtUp(): void {
    this.#phase = 'current'
    post(this.#options.transport, this.#to, this.#id, { kind: 'heartbeat' })
  }

  async append(records: readonly LogRecord[]): Promise<void> {
    this.closed.throwIfAborted()
    this.#endIdling()
    const { transport } = this.#options
    const sequence = ++this.#sequence
    const bytes = encodeMessage(this.#id, { kind: 'append', token: this.#token ?? 0, sequence, records })
    if (bytes.length > Math.min(MESSAGE_BYTES, transport.maxMessageBytes))
      return this.#sendObject(framed(bytes, []), 'sync', APPEND_TIMEOUT_MS)
    const synced = Promise.withResolvers<void>()
    this.#pending.push({ sequence, bytes, synced })
    transport.send(this.#to, CHANNEL, bytes, { class: 'sync' })
    return synced.promise
  }

  /** A replica without the addon refuses the lanes, so that is no reason for a warning. */
  openPipe(): Promise<PeerPipe | undefined> {
    const { workload } = this.#id
    return openPeerPipe(this.#options, this.#to, { name: lanesOf(this.#token ?? 0), class: 'bulk', workload, level: 'debug' })
  }

  checkpoint(bytes: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void> {
    const head = encodeMessage(this.#id, { kind: 'checkpoint', token: this.#token ?? 0, sequence: ++this.#sequence })
    return this.#sendObject(framed(head, bytes), 'bulk', CHECKPOINT_TIMEOUT_MS, signal)
  }

  receive(message: Message): void {
    if (message.epoch !== this.#id.epoch) return
    // A replica that says anything else is waiting for heartbeats. It asks for them without a link.
    if (message.kind !== 'resting') this.#endIdling()
    if (message.link !== this.#id.link) return
    this.#silence = undefined
    this.isSilent = false
    if (message.kind === 'resting' && this.isCaughtUp) this.#phase = 'idle'
    else if (message.kind === 'synced') {
      const count = this.#pending.findIndex(({ sequence }) => sequence === message.sequence) + 1
      for (const { synced } of this.#pending.splice(0, count)) synced.resolve()
    } else if (message.kind === 'opened') {
      if (this.#phase === 'opening') this.#phase = 'copying'
      this.#token ??= message.token
      this.#openTimer?.[Symbol.dispose]()
      this.#opened.resolve(message.content)
    } else if (message.kind === 'closed') this.close(message.reason)
    else if (message.kind === 'draining' || message.kind === 'alive') this.isDraining = message.kind === 'draining'
  }

  /**
   * Sends a sign of life, and repeats an append that may have been lost.
   *
   * @param limit - After `silenceMs` the replica is silent, and after `graceMs` more the link fails.
   * @param wakesInMs - Present if the link may become idle.
   */
  tick({ graceMs, silenceMs }: { readonly silenceMs: number; readonly graceMs: number }, wakesInMs: number | undefined): void {
    const { heartbeats, time, transport } = this.#options
    const [oldest] = this.#pending
    const mayIdle = wakesInMs !== undefined && oldest === undefined && this.#silence === undefined && !this.isDraining
    if (this.#phase === 'idle' && mayIdle) return
    if (this.#phase === 'idle') this.#phase = 'current'
    this.isSilent ||= this.#silence?.hasReached(silenceMs) === true
    if (this.#silence?.hasReached(silenceMs + graceMs)) return this.close(`it has been silent for ${Math.round(silenceMs + graceMs)} ms`)
    this.#silence ??= time.stopwatch()
    if (!this.isCaughtUp) post(transport, this.#to, this.#id, { kind: 'open' })
    else if (mayIdle) post(transport, this.#to, this.#id, { kind: 'rest', wakesInMs })
    else heartbeats.send(this.#to, this.#id, 'heartbeat')
    if (oldest === undefined) return
    if (oldest.waited?.hasReached(APPEND_TIMEOUT_MS)) return this.close(`it has not synced a record within ${APPEND_TIMEOUT_MS} ms`)
    if (oldest.waited !== undefined) for (const { bytes } of this.#pending) transport.send(this.#to, CHANNEL, bytes, { class: 'sync' })
    oldest.waited ??= time.stopwatch()
  }

  close(reason: string): void {
    const error = this.#errorOf(reason)
    this.whyClosed ||= reason
    this.#openTimer?.[Symbol.dispose]()
    this.#opened.reject(error)
    for (const { synced } of this.#pending) synced.reject(error)
    this.#closing.abort(error)
  }

  #endIdling(): void {
    if (this.#phase !== 'idle') return
    this.#phase = 'current'
    this.#options.tickSoon()
  }

  async #sendObject(stream: AsyncIterable<Uint8Array>, traffic: 'sync' | 'bulk', timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { transport } = this.#options
    const clock = patientClock(this.#options.clock)
    using ending = new LinkedAbort(this.closed, signal)
    const onProgress = (): void => void ending.abortAfter(clock, timeoutMs, () => this.#errorOf(`it has read nothing for ${timeoutMs} ms`))
    onProgress()
    await transport.sendObject(this.#to, CHANNEL, { stream }, { class: traffic, signal: ending.signal, onProgress })
  }

  #errorOf(reason: string): DwcpError {
    return new DwcpError('ERR_MIGRATION_UNANSWERED', `"${this.#to}" cannot keep ${this.#id.workload}: ${reason}`, { retryable: true })
  }
}

async function* framed(head: Uint8Array, rest: AsyncIterable<Uint8Array> | readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* [frameHeader(head), head]
  for await (const bytes of rest) {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES)
      yield* [frameHeader(piece), piece]
    }
  }
}
