import { ByteWriter, disposable } from '@dwcp/base'
import type { Clock, MessageTransport, NodeId, Principal } from '@dwcp/interface'
import { wireReader } from '../../wire/wire-reader.js'
import { scheduleAfterTurns } from './turns.js'

export type Receiver = (from: Principal, bytes: Uint8Array) => void

/** The length fields of a message: 2 bytes for its address, 4 for its content. */
const MESSAGE_HEAD_BYTES = 6
const CHANNEL = 'acp'
/** Messages that are not urgent go to a member on their own at most once in this time. */
const INTERVAL_MS = 25
const OPTIONS = { class: 'consensus' } as const
const batchers = new WeakMap<MessageTransport, MessageBatcher>()

interface Batch {
  readonly messages: { readonly address: string; readonly bytes: Uint8Array }[]
  lengthBytes: number
  timer?: Disposable
}

/** Collects what all groups on one transport send in one turn, and sends it to each member in as few transport messages as possible. */
export class MessageBatcher {
  readonly #transport: MessageTransport
  readonly #receivers = new Map<string, Receiver>()
  readonly #batches = new Map<NodeId, Batch>()
  /** The members whose batches go out after this turn. */
  readonly #due = new Set<NodeId>()
  /** When each member was last sent a batch without an urgent message. */
  readonly #unhurriedMs = new Map<NodeId, number>()
  readonly #linkDownListeners = new Set<(member: NodeId) => void>()
  #receiving: Disposable | undefined
  #linkWatch: AbortController | undefined

  private constructor(transport: MessageTransport) {
    this.#transport = transport
  }

  static of(transport: MessageTransport): MessageBatcher {
    const batcher = batchers.get(transport) ?? new MessageBatcher(transport)
    batchers.set(transport, batcher)
    return batcher
  }

  /** Passes messages for an address to `on`. @throws RangeError if the address is in use. */
  receive(address: string, on: Receiver): Disposable {
    if (this.#receivers.has(address)) throw new RangeError(`"${address}" is taken: give each group of a transport a name of its own`)
    this.#receivers.set(address, on)
    this.#receiving ??= this.#transport.receive(CHANNEL, (from, bytes) => this.#receive(from, bytes))
    return disposable(() => {
      this.#receivers.delete(address)
      if (this.#receivers.size > 0) return
      this.#receiving?.[Symbol.dispose]()
      this.#receiving = undefined
    })
  }

  watch(onLinkDown: (member: NodeId) => void): Disposable {
    this.#linkDownListeners.add(onLinkDown)
    if (!this.#linkWatch) {
      this.#linkWatch = new AbortController()
      void this.#follow(this.#linkWatch.signal)
    }
    return disposable(() => {
      this.#linkDownListeners.delete(onLinkDown)
      if (this.#linkDownListeners.size > 0) return
      this.#linkWatch?.abort()
      this.#linkWatch = undefined
    })
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const { kind, peer } of this.#transport.peers({ signal }))
      if (kind === 'down') for (const onLinkDown of this.#linkDownListeners) onLinkDown(peer.nodeId)
  }

  /** Sends with the current or next turn. Messages may be lost; the protocol repeats them. */
  send(to: NodeId, address: string, bytes: Uint8Array): void {
    this.#add(to, address, bytes)
    this.#due.add(to)
    scheduleAfterTurns(this.#sendDue)
  }

  /** Sends with the next message to this member, or else on its own: the first after a pause at once, and further ones in intervals. */
  sendLater(to: NodeId, address: string, bytes: Uint8Array, clock: Clock): void {
    const dueMs = (this.#unhurriedMs.get(to) ?? Number.NEGATIVE_INFINITY) + INTERVAL_MS
    this.#add(to, address, bytes).timer ??= clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      this.#unhurriedMs.set(to, clock.monotonicMs())
      this.#sendBatch(to)
    })
  }

  /** Sends at once and on its own. The transport dials only until `expiresAtMs`, and not for a minute. */
  sendBriefly(to: NodeId, address: string, bytes: Uint8Array, expiresAtMs: number): void {
    this.#transport.send(to, CHANNEL, encodeBatch([{ address, bytes }]), { ...OPTIONS, expiresAtMs })
  }

  #add(to: NodeId, address: string, bytes: Uint8Array): Batch {
    const lengthBytes = MESSAGE_HEAD_BYTES + Buffer.byteLength(address) + bytes.byteLength
    if ((this.#batches.get(to)?.lengthBytes ?? 0) + lengthBytes > this.#transport.maxMessageBytes) this.#sendBatch(to)
    const batch = this.#batches.get(to) ?? { messages: [], lengthBytes: 0 }
    batch.messages.push({ address, bytes })
    batch.lengthBytes += lengthBytes
    this.#batches.set(to, batch)
    return batch
  }

  readonly #sendDue = (): void => {
    for (const to of this.#due) this.#sendBatch(to)
    this.#due.clear()
  }

  #sendBatch(to: NodeId): void {
    const batch = this.#batches.get(to)
    if (batch === undefined) return
    this.#batches.delete(to)
    batch.timer?.[Symbol.dispose]()
    this.#transport.send(to, CHANNEL, encodeBatch(batch.messages), OPTIONS)
  }

  #receive(from: Principal, bytes: Uint8Array): void {
    const reader = wireReader(bytes)
    while (!reader.isAtEnd) {
      const address = reader.text16()
      const letter = reader.take(reader.u32())
      // Messages for groups that this node does not belong to are ignored.
      this.#receivers.get(address)?.(from, letter)
    }
  }
}

function encodeBatch(messages: Batch['messages']): Uint8Array {
  const batch = new ByteWriter()
  for (const { address, bytes } of messages) batch.text16(address).u32(bytes.length).raw(bytes)
  return batch.finishPooled()
}
