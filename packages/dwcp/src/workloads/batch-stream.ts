import { ByteReader, ByteWriter } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

/** The longest request or answer that can be sent, whatever a node allows. */
export const MAX_PAYLOAD_BYTES: number = 16 << 20
/** A batch is sent without waiting for more once it has this many bytes. */
export const BATCH_BYTES: number = 64 << 10

const MAX_MESSAGE_BYTES = MAX_PAYLOAD_BYTES + 2 * BATCH_BYTES
const PART_BYTES = 512 << 10
/** The first byte of a part. */
const PART = 1
const RETRY_MS = 2

interface Wire {
  /** @returns false if the message was not taken. */
  send(message: Uint8Array): boolean
  isOpen(): boolean
}

/** Carries batches over a session: it cuts those that are too long for one message, and holds them back while the session is full. */
export class BatchStream {
  readonly #wire: Wire
  readonly #clock: Clock
  readonly #backlog: Uint8Array[] = []
  backlogBytes = 0
  #cutMessages = 0
  #arriving: { readonly number: number; readonly parts: Uint8Array[]; lengthBytes: number } | undefined

  constructor(wire: Wire, clock: Clock) {
    this.#wire = wire
    this.#clock = clock
  }

  send(message: Uint8Array): void {
    if (message.length <= PART_BYTES) return this.#send(message)
    const number = ++this.#cutMessages
    for (let offset = 0; offset < message.length; offset += PART_BYTES) {
      const part = new ByteWriter().u8(PART).varint(number).varint(message.length).varint(offset)
      this.#send(part.raw(message.subarray(offset, offset + PART_BYTES)).finish())
    }
  }

  /** @returns the message that `bytes` complete. @throws RangeError */
  receive(bytes: Uint8Array): Uint8Array | undefined {
    if (bytes[0] !== PART) return bytes
    const from = new ByteReader(bytes, (reason) => new RangeError(`a part of a batch cannot be read: ${reason}`), 1)
    const number = from.varint()
    const totalBytes = from.varint()
    const offset = from.varint()
    const part = from.rest()
    if (totalBytes > MAX_MESSAGE_BYTES) throw from.error(`the whole has ${totalBytes} bytes, and ${MAX_MESSAGE_BYTES} are allowed`)
    if (part.length !== Math.min(PART_BYTES, totalBytes - offset)) throw from.error('it has the wrong length')
    if (offset === 0) this.#arriving = { number, parts: [], lengthBytes: 0 }
    const arriving = this.#arriving
    // The parts before this one were lost with an earlier session, and the client sends its requests again.
    if (arriving?.number !== number || arriving.lengthBytes !== offset) return undefined
    arriving.parts.push(part)
    arriving.lengthBytes += part.length
    if (arriving.lengthBytes < totalBytes) return undefined
    this.#arriving = undefined
    return Buffer.concat(arriving.parts)
  }

  #send(message: Uint8Array): void {
    if (this.#backlog.length === 0 && this.#wire.send(message)) return
    this.backlogBytes += message.length
    if (this.#backlog.push(message) === 1) this.#clock.after(RETRY_MS, this.#retry)
  }

  readonly #retry = (): void => {
    const isOpen = this.#wire.isOpen()
    const refused = isOpen ? this.#backlog.findIndex((message) => !this.#wire.send(message)) : -1
    for (const { length } of this.#backlog.splice(0, refused < 0 ? this.#backlog.length : refused)) this.backlogBytes -= length
    if (refused >= 0) this.#clock.after(RETRY_MS, this.#retry)
  }
}
