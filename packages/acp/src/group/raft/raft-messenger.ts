import { asError, ByteWriter, SharedAbort } from '@dwcp/base'
import { isDwcpError, type NodeId, type ObjectProgress, type Principal } from '@dwcp/interface'
import { isFromFeeder, type Message } from '../../raft/message.js'
import type { StoredState } from '../../wal/wal.js'
import { FrameReader, frame } from '../../wire/frames.js'
import { decodeMessage, encodeMessage } from '../../wire/message-codec.js'
import { malformed, wireReader } from '../../wire/wire-reader.js'
import { MessageBatcher } from '../messages/message-batcher.js'
import type { StoredSnapshot } from '../state/member-log.js'
import { type DiskReport, decodeReport, encodeReport } from './disk-marks.js'
import { encodeForwardedRequest, type ForwardedRequest } from './forwarded-request.js'
import type { RaftHost } from './raft-host.js'
import { SnapshotReceiver } from './snapshot-receiver.js'

export interface RaftMessengerEvents {
  readonly message: (message: Message) => void
  readonly request: (from: Principal, bytes: Uint8Array) => void
  readonly report: (from: NodeId, report: DiskReport) => void
  /** The snapshot that this message names is stored, and was offered to the host. */
  readonly snapshot: (message: Message) => void
  /** A message of an untrusted node was ignored. */
  readonly untrusted: (from: NodeId) => void
  readonly linkDown: (member: NodeId) => void
}

/** Added to a group's name for the address of requests to its leader. */
const ASK = '?'
/** Added to it for reports about disks. Older software does not listen there. */
const REPORT = '#marks'
/** Added to it for the messages of feeders and their answers. Software that knows no feeders does not listen there. */
export const FEED = '#feed'

/** Sends and receives the messages of one group over any transport. Messages from outside the trusted domain are ignored. */
export class RaftMessenger implements Disposable {
  readonly #host: RaftHost
  readonly #batcher: MessageBatcher
  readonly #channel: string
  readonly #receiving: readonly Disposable[]
  #incoming: SnapshotReceiver | undefined
  readonly #leaving = new SharedAbort()
  /** The last message, if it was an append. Other members often get the same one. */
  #lastAppend: { readonly message: Message; readonly bytes: Uint8Array } | undefined

  constructor(host: RaftHost, events: RaftMessengerEvents) {
    const { envelope, logger, name, transport } = host
    this.#host = host
    this.#batcher = MessageBatcher.of(transport)
    this.#channel = `acp.${name}`
    const guarded =
      (take: (from: Principal, bytes: Uint8Array) => void) =>
      (from: Principal, bytes: Uint8Array): void => {
        try {
          if (from.domain === 'trusted') take(from, bytes)
          else events.untrusted(from.nodeId)
        } catch (error) {
          if (!('code' in asError(error))) throw error
          logger.warn({ from: from.nodeId, error: asError(error).message }, 'a message was refused')
        }
      }
    const messages = guarded((from, bytes) => events.message(this.#decode(from, bytes)))
    const reports = guarded((from, bytes) => {
      const report = decodeReport(envelope.cluster, bytes)
      if (report !== undefined) events.report(from.nodeId, report)
    })
    this.#receiving = [
      this.#batcher.watch(events.linkDown),
      this.#batcher.receive(name, messages),
      this.#batcher.receive(`${name}${FEED}`, messages),
      this.#batcher.receive(`${name}${ASK}`, guarded(events.request)),
      this.#batcher.receive(`${name}${REPORT}`, (from, bytes) => {
        if (from.domain === 'trusted') reports(from, bytes)
      }),
      transport.receiveObject(this.#channel, async (from, object) => {
        if (from.domain !== 'trusted') throw malformed('its sender is not trusted')
        const frames = new FrameReader(object.stream)
        const message = this.#decode(from, await frames.next())
        if (!('snapshot' in message)) throw malformed('a snapshot without its mark')
        const fromBytes = wireReader(await frames.next()).u64()
        const incoming = this.#receiverFor(`${message.snapshot.index} of ${from.nodeId}`, fromBytes)
        host.offer({ mark: message.snapshot, state: await incoming.take(fromBytes, frames.rest()) })
        events.snapshot(message)
      }),
    ]
  }

  /** @throws `ERR_ACP_MALFORMED` for an invalid message, and for one of another cluster or epoch. */
  #decode(from: Principal, bytes: Uint8Array): Message {
    const { envelope, message } = decodeMessage(bytes, from.nodeId, this.#host.transport.self)
    const { cluster, epoch } = this.#host.envelope
    if (envelope.epoch !== epoch || cluster.some((byte, at) => byte !== envelope.cluster[at]))
      throw malformed('it is of another cluster or epoch')
    return message
  }

  /** Sends a message. It may be lost; the protocol repeats it. */
  send(message: Message): void {
    this.#batcher.send(message.to, this.#addressOf(message), this.#encode(message))
  }

  /** Sends a message to a member that may be dead. Dialling a thousand of those for long would keep this one busy. */
  call(message: Message): void {
    const { clock, retryMs } = this.#host
    this.#batcher.sendBriefly(message.to, this.#addressOf(message), this.#encode(message), clock.nowMs() + retryMs)
  }

  #addressOf(message: Message): string {
    const { name } = this.#host
    return isFromFeeder(message) || message.kind === 'follow' ? `${name}${FEED}` : name
  }

  sendRequest(to: NodeId, request: ForwardedRequest): void {
    this.#batcher.send(to, `${this.#host.name}${ASK}`, encodeForwardedRequest(request))
  }

  sendReport(to: NodeId, report: DiskReport): void {
    this.#batcher.send(to, `${this.#host.name}${REPORT}`, encodeReport(this.#host.envelope.cluster, report))
  }

  /** Encodes a message. Members that keep up get the same entries, which are encoded once. */
  #encode(message: Message): Uint8Array {
    const last = this.#lastAppend
    const bytes = last && isSameAppend(last.message, message) ? last.bytes : encodeMessage(this.#host.envelope, message)
    this.#lastAppend = message.kind === 'append' ? { message, bytes } : undefined
    return bytes
  }

  /** Sends a snapshot. After a broken link it continues where it stopped, as long as each attempt makes progress. */
  async sendSnapshot(message: Message, { state }: StoredSnapshot): Promise<void> {
    const { envelope, transport } = this.#host
    let takenBytes = 0
    for (let fromBytes = -1; takenBytes > fromBytes;) {
      fromBytes = takenBytes
      const place = new ByteWriter().u64(fromBytes).finish()
      const head = Buffer.concat([...frame(encodeMessage(envelope, message)), ...frame(place)])
      const object = { lengthBytes: head.length + state.lengthBytes - fromBytes, stream: after(head, state, fromBytes) }
      const onProgress = ({ ackedBytes }: ObjectProgress): void => {
        takenBytes = Math.max(takenBytes, fromBytes + ackedBytes - head.length)
      }
      try {
        await transport.sendObject(message.to, this.#channel, object, { class: 'sync', onProgress, signal: this.#leaving.signal })
        return
      } catch (error) {
        if (takenBytes === fromBytes || isDwcpError(error, 'ERR_AMST_REJECTED')) throw error
      }
    }
  }

  /** The receiver for a snapshot. There is one at a time, although a new leader and a deposed one may both send theirs. */
  #receiverFor(name: string, fromBytes: number): SnapshotReceiver {
    if (fromBytes > 0) {
      if (this.#incoming?.name === name) return this.#incoming
      throw malformed(`a snapshot continues from byte ${fromBytes}, and its beginning is not here`)
    }
    this.#incoming?.drop(malformed('another snapshot has replaced it'))
    this.#incoming = new SnapshotReceiver(name, this.#host.snapshots)
    return this.#incoming
  }

  [Symbol.dispose](): void {
    this.#leaving.abort()
    this.#incoming?.drop(malformed('this member has stopped'))
    for (const one of this.#receiving) one[Symbol.dispose]()
  }
}

/** Yields `head`, then the snapshot from byte `fromBytes` on. */
async function* after(head: Uint8Array, state: StoredState, fromBytes: number): AsyncGenerator<Uint8Array, void, undefined> {
  yield head
  let knownBytes = fromBytes
  for await (const piece of state.read()) {
    if (piece.length > knownBytes) yield piece.subarray(knownBytes)
    knownBytes = Math.max(0, knownBytes - piece.length)
  }
}

/** Whether two appends differ only in their receiver. */
function isSameAppend(one: Message, other: Message): boolean {
  return (
    one.kind === 'append' &&
    other.kind === 'append' &&
    one.term === other.term &&
    one.previousIndex === other.previousIndex &&
    one.previousTerm === other.previousTerm &&
    one.commitIndex === other.commitIndex &&
    one.entries.length === other.entries.length &&
    one.entries.every((entry, at) => entry === other.entries[at])
  )
}
