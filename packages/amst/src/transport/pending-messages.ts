/** A message that waits until there is a session with its peer. */
export interface PendingMessage {
  readonly channel: string
  readonly payload: Uint8Array
  readonly expiresAtMs: number
  readonly datagram: boolean
}

/** More than a message costs in the session's queue beyond its bytes, so that everything accepted here fits into that queue. */
const MESSAGE_COST_BYTES = 512

/** The messages to one peer while there is no session with it: in order, and limited in number and size. */
export class PendingMessages {
  readonly #limits: { readonly messages: number; readonly bytes: number }
  #messages: PendingMessage[] = []
  #bytes = 0

  constructor(limits: { readonly messages: number; readonly bytes: number }) {
    this.#limits = limits
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0
  }

  push(message: PendingMessage): boolean {
    const costBytes = message.payload.byteLength + MESSAGE_COST_BYTES
    if (this.#messages.length >= this.#limits.messages || this.#bytes + costBytes > this.#limits.bytes) return false
    this.#messages.push(message)
    this.#bytes += costBytes
    return true
  }

  drain(): readonly PendingMessage[] {
    const messages = this.#messages
    this.#messages = []
    this.#bytes = 0
    return messages
  }
}
