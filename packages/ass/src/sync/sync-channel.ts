import { SharedAbort } from '@dwcp/base'
import { DwcpError, type IncomingObject, type MessageTransport, type NodeId } from '@dwcp/interface'
import { MAX_MESSAGE_BYTES } from './messages.js'
import type { SyncCore } from './sync-core.js'

export const SYNC_CHANNEL = 'ass.sync'
/** The objects that may be on their way to or from one peer. The core repeats what is dropped. */
const MAX_OBJECTS = 2

/** Carries the core's messages. One that is too long for the transport travels as an object. */
export class SyncChannel implements Disposable {
  readonly #transport: MessageTransport
  readonly #receivers: readonly Disposable[]
  readonly #closed = new SharedAbort()
  readonly #objectCounts = new Map<string, number>()

  constructor(transport: MessageTransport, core: Pick<SyncCore, 'hears' | 'receive'>) {
    this.#transport = transport
    this.#receivers = [
      transport.receive(SYNC_CHANNEL, ({ nodeId }, bytes) => core.receive(nodeId, bytes)),
      transport.receiveObject(SYNC_CHANNEL, ({ nodeId }, object) =>
        this.#limited(`from ${nodeId}`, async () => {
          if (!core.hears(nodeId)) throw refusal('its sender is no member')
          const bytes = await readObject(object)
          if (!this.#closed.signal.aborted) core.receive(nodeId, bytes)
        }),
      ),
    ]
  }

  async send(to: NodeId, bytes: Uint8Array): Promise<void> {
    if (bytes.length <= this.#transport.maxMessageBytes) return void this.#transport.send(to, SYNC_CHANNEL, bytes, { class: 'sync' })
    await this.#limited(`to ${to}`, () =>
      this.#transport.sendObject(to, SYNC_CHANNEL, bytes, { class: 'sync', signal: this.#closed.signal }),
    )
  }

  [Symbol.dispose](): void {
    this.#closed.abort()
    for (const receiver of this.#receivers) receiver[Symbol.dispose]()
  }

  async #limited(direction: string, transfer: () => Promise<unknown>): Promise<void> {
    const count = this.#objectCounts.get(direction) ?? 0
    if (count === MAX_OBJECTS) throw refusal(`${MAX_OBJECTS} others are on their way ${direction}`)
    this.#objectCounts.set(direction, count + 1)
    try {
      await transfer()
    } finally {
      const left = (this.#objectCounts.get(direction) ?? 1) - 1
      if (left === 0) this.#objectCounts.delete(direction)
      else this.#objectCounts.set(direction, left)
    }
  }
}

async function readObject({ stream }: IncomingObject): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let lengthBytes = 0
  for await (const chunk of stream) {
    lengthBytes += chunk.length
    if (lengthBytes > MAX_MESSAGE_BYTES) throw refusal(`it is longer than ${MAX_MESSAGE_BYTES} bytes`)
    chunks.push(new Uint8Array(chunk))
  }
  return Buffer.concat(chunks)
}

const refusal = (reason: string): Error =>
  new DwcpError('ERR_ASS_TOO_LARGE', `A long message of state synchronization is refused: ${reason}`)
