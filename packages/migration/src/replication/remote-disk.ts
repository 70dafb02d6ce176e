import { Deferred, LinkedAbort } from '@dwcp/base'
import type { DiskContent, LogRecord } from '@dwcp/interface'
import { DwcpError, type NodeId } from '@dwcp/interface'
import { openPeerPipe, type PeerPipe } from '../engine/pages/peer-pipe.js'
import { frameHeader } from '../engine/pages/state-framing.js'
import { HEARTBEAT_MS, type KeepersContext } from './context.js'
import { lanesOf } from './copy-lanes.js'
import { CHANNEL, encodeMessage, type LinkId, type Message, post } from './messages.js'
import type { StateDisk } from './state-disk.js'

type LinkOptions = Pick<KeepersContext, 'clock' | 'heartbeats' | 'logger' | 'transport' | 'usesPipe'>

/** Longer appends travel as objects, which have flow control and need not be repeated. */
const MESSAGE_BYTES = 64 * 1024
const PIECE_BYTES = 2 ** 20
/** A keeper that answers heartbeats but makes no progress with an append for this long has a disk that hangs. */
const APPEND_TIMEOUT_MS = 10_000
const CHECKPOINT_TIMEOUT_MS = 60_000
/** A keeper ignores a new owner until it has heard of it from the group. That happens within a migration's pause, so this is short. */
const FIRST_OPEN_RETRY_MS = 2

/** The disk of a keeper, as the owner writes to it over one link. After its first failure it is closed for good. */
export class RemoteDisk implements StateDisk {
  /** Whether the keeper has asked to be replaced. */
  isDraining = false
  /** Empty while the link is open. */
  whyClosed = ''
  readonly #options: LinkOptions
  readonly #to: NodeId
  readonly #id: LinkId
  readonly #closing = new AbortController()
  readonly #opened = new Deferred<DiskContent | undefined>()
  #openTimer: Disposable | undefined
  #token: number | undefined
  #sequence = 0
  /** The appends that went as messages, the oldest first. Only a machine has more than one. */
  readonly #pending: { readonly sequence: number; readonly bytes: Uint8Array; readonly synced: Deferred; waitedMs: number }[] = []
  /** This counts heartbeats and not time, so that a pause of this process does not make the keeper look silent. */
  #silentMs = 0
  #isCaughtUp = false

  constructor(options: LinkOptions, to: NodeId, id: LinkId) {
    this.#options = options
    this.#to = to
    this.#id = id
  }

  /** Aborts with the reason when the link has failed or was closed. */
  get closed(): AbortSignal {
    return this.#closing.signal
  }

  /** For how long the keeper has not answered. */
  get silentMs(): number {
    return this.#silentMs
  }

  /** Ends all earlier links to the keeper, and returns what its disk has. */
  open(): Promise<DiskContent | undefined> {
    const ask = (waitMs: number): void => {
      post(this.#options.transport, this.#to, this.#id, { kind: 'open' })
      this.#openTimer = this.#options.clock.after(waitMs, () => ask(Math.min(1.5 * waitMs, HEARTBEAT_MS)))
    }
    ask(FIRST_OPEN_RETRY_MS)
    return this.#opened.promise
  }

  /** Tells the keeper that it has every answer. It takes the first heartbeat for that word, so none is sent before. */
  caughtUp(): void {
    this.#isCaughtUp = true
    post(this.#options.transport, this.#to, this.#id, { kind: 'heartbeat' })
  }

  async append(records: readonly LogRecord[]): Promise<void> {
    this.closed.throwIfAborted()
    const { transport } = this.#options
    const sequence = ++this.#sequence
    const bytes = encodeMessage(this.#id, { kind: 'append', token: this.#token ?? 0, sequence, records })
    if (bytes.length > Math.min(MESSAGE_BYTES, transport.maxMessageBytes))
      return this.#sendObject(framed(bytes, []), 'sync', APPEND_TIMEOUT_MS)
    const synced = new Deferred()
    this.#pending.push({ sequence, bytes, synced, waitedMs: 0 })
    transport.send(this.#to, CHANNEL, bytes, { class: 'sync' })
    return synced.promise
  }

  /** A keeper without the addon refuses the lanes, so that is no reason for a warning. */
  openPipe(): Promise<PeerPipe | undefined> {
    const { workload } = this.#id
    return openPeerPipe(this.#options, this.#to, { name: lanesOf(this.#token ?? 0), class: 'bulk', workload, level: 'debug' })
  }

  checkpoint(bytes: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void> {
    const head = encodeMessage(this.#id, { kind: 'checkpoint', token: this.#token ?? 0, sequence: ++this.#sequence })
    return this.#sendObject(framed(head, bytes), 'bulk', CHECKPOINT_TIMEOUT_MS, signal)
  }

  receive(message: Message): void {
    if (message.epoch !== this.#id.epoch || message.link !== this.#id.link) return
    this.#silentMs = 0
    if (message.kind === 'synced') {
      const count = this.#pending.findIndex(({ sequence }) => sequence === message.sequence) + 1
      for (const { synced } of this.#pending.splice(0, count)) synced.resolve()
    } else if (message.kind === 'opened') {
      this.#token ??= message.token
      this.#openTimer?.[Symbol.dispose]()
      this.#opened.resolve(message.content)
    } else if (message.kind === 'closed') this.close(message.reason)
    else if (message.kind === 'draining' || message.kind === 'alive') this.isDraining = message.kind === 'draining'
  }

  /** Sends a sign of life, and repeats an append that may have been lost. */
  tick(silenceLimitMs: number): void {
    const { transport } = this.#options
    if (this.#silentMs >= silenceLimitMs) return this.close(`it has been silent for ${this.#silentMs} ms`)
    this.#silentMs += HEARTBEAT_MS
    if (this.#isCaughtUp) this.#options.heartbeats.send(this.#to, this.#id, 'heartbeat')
    else post(transport, this.#to, this.#id, { kind: 'open' })
    const [oldest] = this.#pending
    if (oldest === undefined) return
    if (oldest.waitedMs >= APPEND_TIMEOUT_MS) return this.close(`it has not synced a record within ${APPEND_TIMEOUT_MS} ms`)
    if (oldest.waitedMs > 0) for (const { bytes } of this.#pending) transport.send(this.#to, CHANNEL, bytes, { class: 'sync' })
    oldest.waitedMs += HEARTBEAT_MS
  }

  close(reason: string): void {
    const error = this.#errorOf(reason)
    this.whyClosed ||= reason
    this.#openTimer?.[Symbol.dispose]()
    this.#opened.reject(error)
    for (const { synced } of this.#pending) synced.reject(error)
    this.#closing.abort(error)
  }

  async #sendObject(stream: AsyncIterable<Uint8Array>, traffic: 'sync' | 'bulk', timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { clock, transport } = this.#options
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
